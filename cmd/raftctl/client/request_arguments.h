/* request_arguments: the list of strings that make up a request to a node. */
#ifndef CMD_RAFTCTL_CLIENT_REQUEST_ARGUMENTS_H
#define CMD_RAFTCTL_CLIENT_REQUEST_ARGUMENTS_H

#include <stddef.h>
#include <stdint.h>

#define CTL_ARGS_MAX	1000
#define INT_TEXT_SIZE	24	/* Room for a 64-bit number as text. */

struct arguments {
	const char *values[CTL_ARGS_MAX];
	size_t len[CTL_ARGS_MAX];
	int cnt;
};

/* Append an argument.  It is not copied, so it must outlive the request. */
void	arguments_add(struct arguments *request, const char *text);
void	arguments_add_bytes(struct arguments *request, const void *data,
    size_t len);

/* Format a number into the caller's buffer, and append that text. */
void	arguments_add_int(struct arguments *request, char *buffer,
    size_t buffer_size, int64_t number);

#endif /* CMD_RAFTCTL_CLIENT_REQUEST_ARGUMENTS_H */
