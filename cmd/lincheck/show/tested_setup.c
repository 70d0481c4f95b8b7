/* tested_setup: the part of the web page that says what was tested. */

#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "mask_secrets.h"
#include "cmd/lincheck/common/out_of_memory.h"
#include "lib/cli/command_escape.h"

static void
write_command(const char *label, const char *command, FILE *out)
{
	char *restored = need_memory(strdup(command));
	bool is_cut = command_unescape(restored);
	char *masked = secrets_mask(restored);

	fputs("<tr><th>", out);
	xml_write_text(out, label);
	fputs("</th><td><code>", out);
	xml_write_text(out, masked);
	fputs("</code>", out);
	if (is_cut)
		fputs("<em>" COMMAND_CUT_MARK "</em>", out);
	fputs("</td></tr>\n", out);
	free(masked);
	free(restored);
}

static void
write_servers(const struct faults *faults, FILE *out)
{
	const struct fault_events *servers = &faults->servers;

	for (size_t i = 0; i < servers->cnt; i++)
		write_command(servers->list[i].subject, servers->list[i].text,
		    out);
	if (faults->has_more_servers)
		fputs("<tr><th>...</th><td>The log of partsim has more "
		    "commands.</td></tr>\n", out);
	if (servers->cnt == 0)
		fputs("<tr><th>servers</th><td>Unknown; only those of "
		    "<code>partsim start</code> are recorded.</td></tr>\n",
		    out);
}

static void
write_strict_disks(const struct buf *nodes, FILE *out)
{
	char *names;

	if (nodes->len == 0)
		return;
	names = need_memory(strndup((const char *)nodes->data, nodes->len));
	fputs("<tr><th>disks</th><td><code>--strict</code> on ", out);
	xml_write_text(out, names);
	fputs(": a power cut can also undo the creation, renaming or removal "
	    "of a file if its directory was not synced</td></tr>\n", out);
	free(names);
}

void
tested_setup_write_html(const struct report *report, FILE *out)
{
	fputs("<h2>What was tested</h2>\n<table>\n", out);
	write_servers(report->faults, out);
	write_strict_disks(&report->faults->strict_nodes, out);
	if (report->experiment != NULL)
		write_command("client", report->experiment->client, out);
	write_command("lincheck", report->command, out);
	if (report->faults->has_seed)
		fprintf(out, "<tr><th>partsim</th><td>with the seed "
		    "<code>-s %ju</code></td></tr>\n",
		    (uintmax_t)report->faults->seed);
	fputs("<tr><th>version</th><td>dsutils " VERSION "</td></tr>\n"
	    "</table>\n", out);
}
