/*
 * run_answer: bytes as what a client of lincheck run wrote.  The first byte
 * chooses the request.  A refused answer is unchanged, and the result of a
 * transaction has a line for each read.
 *
 * Words:   cmd/lincheck/run/drive/parse_answer.c
 * Words:   cmd/lincheck/history/op_and_values.c
 */

#include <string.h>

#include "fuzz.h"
#include "cmd/lincheck/run/drive/parse_answer.h"

static size_t
count_lines(const char *text)
{
	size_t cnt = 1;

	for (; *text != '\0'; text++)
		if (*text == '\n')
			cnt++;
	return cnt;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct request request = { .function = "read", .reads_cnt = 1 };
	struct answer answer;
	char *text;

	if (size < 2)
		return 0;
	if (data[0] != 'r')
		request = (struct request){ .function = "txn",
		    .is_transaction = true, .reads_cnt = data[0] % 4 };
	text = malloc(size - 1);
	must(text != NULL);
	memcpy(text, data + 1, size - 1);
	if (answer_parse(text, size - 1, &request, &answer) != NULL)
		must(memcmp(text, data + 1, size - 1) == 0);
	else if (answer.outcome == OP_OK && request.reads_cnt > 0)
		must(count_lines(answer.result) == request.reads_cnt);
	else
		must(answer.result[0] == '\0');
	free(text);
	return 0;
}
