/* column_escape: no user's bytes make a line or a column of their own. */

#include "lib/cli/column_escape.h"

#include <string.h>

#include "tap.h"

static void
shown(const char *data, size_t len, bool last, const char *want)
{
	struct buf b = { 0 };

	ok(column_put_escaped(&b, data, len, last) == 0 &&
	    b.len == strlen(want) &&
	    memcmp(b.data, want, b.len) == 0, "%s%s", want,
	    last ? ", last" : "");
	buf_release(&b);
}

int
main(void)
{
	shown("a\nb", 3, false, "a\\nb");
	shown("a\nb", 3, true, "a\\nb");
	shown("a\tb", 3, false, "a\\tb");
	shown("a\tb", 3, true, "a\tb");
	shown("a\\nb", 4, false, "a\\nb");
	shown("gr\xc3\xbc\xc3\x9f" "e", 7, false, "gr\xc3\xbc\xc3\x9f" "e");
	return tap_end();
}
