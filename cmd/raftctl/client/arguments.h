/* arguments: the list of strings that make up a request to a node. */
#ifndef CMD_RAFTCTL_CLIENT_ARGUMENTS_H
#define CMD_RAFTCTL_CLIENT_ARGUMENTS_H

#include <stddef.h>
#include <stdint.h>

#define CTL_ARGS_MAX	1000

struct words {
	const char *v[CTL_ARGS_MAX];
	size_t len[CTL_ARGS_MAX];
	int cnt;
};

void	words_add(struct words *w, const char *text);
void	words_add_bytes(struct words *w, const void *data, size_t len);
void	words_add_int(struct words *w, char *room, size_t room_len, int64_t v);

#endif /* CMD_RAFTCTL_CLIENT_ARGUMENTS_H */
