/* arguments: the list of strings that make up a request to a node. */
#ifndef CMD_RAFTCTL_CLIENT_ARGUMENTS_H
#define CMD_RAFTCTL_CLIENT_ARGUMENTS_H

#include <stddef.h>
#include <stdint.h>

#define CTL_ARGS_MAX	1000

struct arguments {
	const char *values[CTL_ARGS_MAX];
	size_t len[CTL_ARGS_MAX];
	int cnt;
};

void	arguments_add(struct arguments *request, const char *text);
void	arguments_add_bytes(struct arguments *request, const void *data,
    size_t len);
void	arguments_add_int(struct arguments *request, char *buffer,
    size_t buffer_size, int64_t values);

#endif /* CMD_RAFTCTL_CLIENT_ARGUMENTS_H */
