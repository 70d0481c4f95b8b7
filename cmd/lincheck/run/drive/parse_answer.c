/* parse_answer: parse a client's answer into an outcome and a result. */

#include "parse_answer.h"

#include <string.h>

static bool
is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static bool
parse_outcome(const char *word, size_t len, enum op_class *outcome)
{
	for (*outcome = OP_OK; *outcome <= OP_FAIL; (*outcome)++) {
		const char *name = op_outcome_name(*outcome);

		if (strlen(name) == len && memcmp(word, name, len) == 0)
			return true;
	}
	return false;
}

/*
 * Replace the semicolons between a transaction's lists by newlines, as a
 * history requires.  Return false unless there are wanted_cnt lists.
 */
static bool
split_txn_result_into_lines(char *result, const char *end, size_t wanted_cnt)
{
	size_t lists_cnt = 1;

	for (const char *p = result; p < end; p++)
		if (*p == ';')
			lists_cnt++;
	if (lists_cnt != wanted_cnt)
		return false;
	for (char *p = result; p < end; p++)
		if (*p == ';')
			*p = '\n';
	return true;
}

const char *
answer_parse(char *text, size_t len, const struct request *request,
    struct answer *answer)
{
	char *result = text, *end = memchr(text, '\n', len);

	if (end == NULL || end + 1 != text + len)
		return "the answer is not exactly one line";
	if (memchr(text, '\0', len) != NULL)
		return "the answer contains a NUL";
	while (!is_blank(*result))
		result++;
	if (!parse_outcome(text, (size_t)(result - text), &answer->outcome))
		return "the answer does not begin with ok, fail or info";
	answer->result = "";
	if (answer->outcome != OP_OK || request->reads_cnt == 0)
		return NULL;
	while (result < end && is_blank(*result))
		result++;
	while (result < end && is_blank(end[-1]))
		end--;
	if (request->is_transaction &&
	    !split_txn_result_into_lines(result, end, request->reads_cnt))
		return "the answer does not have one list for each read";
	*end = '\0';
	/* A history splits a list at tabs or at blanks, but not at both. */
	for (char *p = result; p < end; p++)
		if (*p == '\t')
			*p = ' ';
	if (strcmp(result, "-") != 0)
		answer->result = result;
	return NULL;
}
