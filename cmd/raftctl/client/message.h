/* message: the words of a request, and what a reply means. */
#ifndef CMD_RAFTCTL_CLIENT_MESSAGE_H
#define CMD_RAFTCTL_CLIENT_MESSAGE_H

#include <hiredis.h>
#include <stdbool.h>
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

/* End the program if this is an error, with the status it stands for. */
void	reply_check(const redisReply *r);

/*
 * The same if it is not of this type, or has too few elements: what we do not
 * understand does not mean no.  reply_some() is false if there is none (nil).
 */
void	reply_expect(const redisReply *r, int type, size_t elements);
bool	reply_some(const redisReply *r, int type, size_t elements);
bool	reply_is(const redisReply *r, const char *code);

/* Has the node hung up because it has too many clients?  r may be NULL. */
bool	reply_is_crowded(const redisReply *r);

/* The value of "name:" in the text of INFO; "" if it is not there. */
const char	*info_field(const char *info, const char *name, char *room,
		    size_t room_len);
uint64_t info_number(const char *info, const char *name);	/* or 0 */
bool	info_is(const char *info, const char *name, const char *value);

/* Add the members that this text names to ids; how many there are now. */
size_t	info_members(const char *info, uint64_t ids[], size_t cnt, size_t max);

#endif /* CMD_RAFTCTL_CLIENT_MESSAGE_H */
