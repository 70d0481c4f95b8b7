/* arguments: add strings to a request, without copying them. */

#include "arguments.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/exits.h"

void
words_add_bytes(struct words *w, const void *data, size_t len)
{
	if (w->cnt == CTL_ARGS_MAX)
		errx(EX_USAGE, "too many operands");
	w->v[w->cnt] = data;
	w->len[w->cnt++] = len;
}

void
words_add(struct words *w, const char *text)
{
	words_add_bytes(w, text, strlen(text));
}

void
words_add_int(struct words *w, char *room, size_t room_len, int64_t v)
{
	(void)snprintf(room, room_len, "%" PRId64, v);
	words_add(w, room);
}
