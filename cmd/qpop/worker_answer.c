/* worker_answer: parse the line with which a worker answers a message. */

#include "worker_answer.h"

#include <string.h>

#include "lib/base/num.h"
#include "lib/base/utf8.h"

static int
parse_number(char **rest, uint64_t min, uint64_t max, uint64_t *value)
{
	return *rest == NULL ? -1 : num_u64(strsep(rest, " "), min, max, value);
}

int
answer_decode(struct answer *answer, char *line, size_t len, bool numbered)
{
	size_t step;
	uint64_t value, message = 0;

	line[--len] = '\0';
	/* The reason becomes a column of listings, and a string in JSON. */
	for (size_t i = 0; i < len; i += step == 0 ? 1 : step) {
		step = utf8_char_len(line + i, len - i);
		if (line[i] == '\t' || line[i] == '\r')
			line[i] = ' ';
		else if (step == 0 || (unsigned char)line[i] < ' ')
			line[i] = '?';
	}
	if ((numbered && parse_number(&line, 0, UINT64_MAX, &message) == -1) ||
	    parse_number(&line, 0, UINT8_MAX, &value) == -1)
		return -1;
	*answer = (struct answer){ .number = message, .status = (int)value,
	    .text = line == NULL ? "" : line };
	len = strnlen(answer->text, sizeof(answer->reason) - 1);
	while ((answer->text[len] & 0xc0) == 0x80)
		len--;	/* Do not cut a UTF-8 character in two. */
	memcpy(answer->reason, answer->text, len);
	return 0;
}
