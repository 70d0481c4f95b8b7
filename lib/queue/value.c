/* value: see value.h. */

#include "value.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/num.h"

int
value_parse(enum value_kind kind, const char *text, uint64_t *v)
{
	int64_t ns;

	switch (kind) {
	case VALUE_COUNT:
		return num_u64(text, 0, INT64_MAX, v);
	case VALUE_SIZE:
		return num_size(text, v);
	case VALUE_DURATION:
		if (num_duration(text, &ns) == -1)
			return -1;
		*v = (uint64_t)ns;
		return 0;
	default:
		*v = strcmp(text, "yes") == 0;
		return *v == 1 || strcmp(text, "no") == 0 ? 0 : -1;
	}
}

void
value_format(enum value_kind kind, uint64_t v, char *text, size_t len)
{
	if (kind == VALUE_COUNT)
		snprintf(text, len, "%" PRIu64, v);
	else if (kind == VALUE_SIZE)
		num_format_size(v, text, len);
	else if (kind == VALUE_DURATION)
		num_format_duration((int64_t)v, text, len);
	else
		snprintf(text, len, "%s", v != 0 ? "yes" : "no");
}
