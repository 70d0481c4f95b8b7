/*
 * snooze_ticket: format and check the ticket with which a job can postpone
 * itself.
 */

#include "snooze_ticket.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "parent_qpop_socket.h"
#include "lib/base/crc.h"

_Static_assert(sizeof(struct snooze_request) == 24, "the packet is fixed");

static const char *const checked_prefixes[] = { "Q_QUEUE=", "Q_SLOT=", "Q_SEQ=",
    "Q_TIMESTAMP=", "Q_COUNT=", "Q_ANSWER=", (PARENT_VARIABLE "="), NULL };

static uint32_t
checksum_variable(const char *assignment)
{
	const char *const *prefix;

	for (prefix = checked_prefixes; *prefix != NULL; prefix++)
		if (strncmp(assignment, *prefix, strlen(*prefix)) == 0)
			return crc32c_extend(0, assignment, strlen(assignment));
	return 0;
}

void
snooze_name_socket(char name[PIPE_SOCKET_NAME_MAX], uint64_t endpoint)
{
	(void)snprintf(name, PIPE_SOCKET_NAME_MAX, "dsqueue-snooze-1/%" PRIx64,
	    endpoint);
}

void
snooze_format_ticket(char assignment[SNOOZE_ASSIGNMENT_MAX],
    const struct snooze_ticket *ticket, char *const *variables)
{
	uint32_t sum = 0;

	/* A shell changes the order of the variables, but not this sum. */
	for (; *variables != NULL; variables++)
		sum += checksum_variable(*variables);
	(void)snprintf(assignment, SNOOZE_ASSIGNMENT_MAX,
	    SNOOZE_VARIABLE "=%" PRIx64 "/%" PRIx64 "/%" PRIx32,
	    ticket->endpoint, ticket->job, sum);
}

/* Writing the ticket again checks both its syntax and its checksum. */
int
snooze_read_ticket(struct snooze_ticket *ticket)
{
	const char *text = getenv(SNOOZE_VARIABLE);
	char expected[SNOOZE_ASSIGNMENT_MAX], *end;

	if (text == NULL) {
		errno = ENOENT;
		return -1;
	}
	ticket->endpoint = strtoull(text, &end, 16);
	ticket->job = 0;
	if (*end == '/')
		ticket->job = strtoull(end + 1, NULL, 16);
	snooze_format_ticket(expected, ticket, environ);
	if (strcmp(expected + strlen(SNOOZE_VARIABLE "="), text) != 0) {
		errno = ESTALE;
		return -1;
	}
	return 0;
}
