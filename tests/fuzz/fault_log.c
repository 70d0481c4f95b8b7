/*
 * fault_log: bytes as the events in a log of partsim, one a line, and as its
 * status.  No span ends before it begins, and exactly the open spans own a link
 * or a node.
 *
 * Words:   cmd/lincheck/history/faults/faults.c
 * Words:   cmd/lincheck/run/drive/net_status.c
 */

#include <sys/mman.h>

#include <stdio.h>
#include <string.h>

#include "fuzz.h"
#include "cmd/lincheck/history/faults/faults.h"
#include "cmd/lincheck/run/drive/net_status.h"

static void
read_as_log(char *events)
{
	struct op op = { 0 };
	const struct op_history h = { .ops = &op, .cnt = 1, .timed = true };
	FILE *log = fdopen(memfd_create("log", MFD_CLOEXEC), "w");
	struct faults faults = { 0 };
	char path[32];

	must(log != NULL);
	for (int second = 0; events != NULL; second++)
		fprintf(log, "at %d %s\n", second, strsep(&events, "\n"));
	fputs("at 0 partsim 0 clock=1\n", log);
	must(fflush(log) == 0);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fileno(log));
	faults_read_log(path, &h, &faults);
	for (size_t i = 0; i < faults.spans.cnt; i++) {
		const struct span *span = &faults.spans.list[i];

		must(span->from <= span->until);
		must((span->until == SPAN_OPEN) == (span->owned_cnt > 0));
	}
	faults_release(&faults);
	(void)fclose(log);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct net_status status = { 0 };
	char *text;

	if (size == 0)
		return 0;
	text = strndup((const char *)data, size);
	must(text != NULL);
	net_parse_status(&status, text);
	for (size_t i = 0; i < status.nodes_cnt; i++)
		must(netctl_is_node_name(status.nodes[i].name));
	read_as_log(text);
	free(text);
	return 0;
}
