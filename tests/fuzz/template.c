/*
 * template: bytes as a word of qpop -e, a NUL, and a message.  The word stays
 * one word, a refused message adds nothing, and a batch fits into its room.
 *
 * Words:   cmd/qpop/command lib/field
 */

#include <string.h>

#include "fuzz.h"
#include "cmd/qpop/command/argv_template.h"

#define ROOM		4096U
#define BATCH_MAX	200U

static void
check_one_message(struct template *template, const char *word,
    const uint8_t *message, size_t len)
{
	const char *problem;
	char **argv;

	template_begin_job(template, 1, 1);
	problem = template_add_message(template, message, len);
	argv = template_build_argv(template);
	if (problem != NULL) {
		must(argv[0] == NULL && problem[0] != '\0');
		return;
	}
	must(argv[1] != NULL);
	if (template_first_placeholder(template, 1) != NULL) {
		must(argv[2] == NULL);
		return;
	}
	must(strchr(word, '\\') != NULL || strcmp(argv[1], word) == 0);
	must(strlen(argv[2]) == len && memcmp(argv[2], message, len) == 0);
	must(argv[3] == NULL);
}

static void
check_batch(struct template *template, const uint8_t *message, size_t len)
{
	uint64_t messages = BATCH_MAX, bytes = UINT64_MAX;
	size_t size = 0, cnt = 0;

	template_limit_batch(template, ROOM, &messages, &bytes);
	template_begin_job(template, UINT64_MAX, 1024);
	for (; messages > 0 && len <= bytes; messages--, bytes -= len)
		(void)template_add_message(template, message, len);
	for (char **argv = template_build_argv(template); argv[cnt] != NULL;
	    cnt++)
		size += strlen(argv[cnt]) + 1 + sizeof(char *);
	/* A single message is tried whatever its size. */
	must(size <= ROOM || cnt <= 3);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *nul = size == 0 ? NULL : memchr(data, '\0', size);
	char name[] = "echo", *command[] = { name, NULL, NULL };
	struct template *template;
	size_t len;

	if (nul == NULL)
		return 0;
	len = size - (size_t)(nul + 1 - data);
	command[1] = strdup((const char *)data);
	must(command[1] != NULL);
	template = template_open(command, true);
	check_one_message(template, command[1], nul + 1, len);
	check_batch(template, nul + 1, len);
	template_close(template);
	free(command[1]);
	return 0;
}
