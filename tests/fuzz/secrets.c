/*
 * secrets: bytes as a command line in a report.  A password before them is
 * always masked, and a line without a mask is unchanged.
 *
 * Words:   cmd/lincheck/show/mask_secrets.c lib/cli/command_escape.c
 */

#include <stdio.h>
#include <string.h>

#include "fuzz.h"
#include "cmd/lincheck/show/mask_secrets.h"
#include "lib/cli/command_escape.h"

#define SETTING		"PASSWORD=pw "
#define MASKED_SETTING	"PASSWORD=" SECRETS_MASK " "

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *line, *masked;
	const char *rest;

	must(asprintf(&line, SETTING "%.*s", (int)size,
	    size > 0 ? (const char *)data : "") != -1);
	(void)command_unescape(line + strlen(SETTING));
	masked = secrets_mask(line);
	must(strncmp(masked, MASKED_SETTING, strlen(MASKED_SETTING)) == 0);
	rest = masked + strlen(MASKED_SETTING);
	if (strstr(rest, SECRETS_MASK) == NULL)
		must(strcmp(rest, line + strlen(SETTING)) == 0);
	free(masked);
	free(line);
	return 0;
}
