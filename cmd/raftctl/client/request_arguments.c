/* request_arguments: add strings to a request, without copying them. */

#include "request_arguments.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/exits.h"

void
arguments_add_bytes(struct arguments *request, const void *data, size_t len)
{
	if (request->cnt == CTL_ARGS_MAX)
		errx(EX_USAGE, "too many operands");
	request->values[request->cnt] = data;
	request->len[request->cnt++] = len;
}

void
arguments_add(struct arguments *request, const char *text)
{
	arguments_add_bytes(request, text, strlen(text));
}

void
arguments_add_int(struct arguments *request, char *buffer, size_t buffer_size,
    int64_t number)
{
	(void)snprintf(buffer, buffer_size, "%" PRId64, number);
	arguments_add(request, buffer);
}
