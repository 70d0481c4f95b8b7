/* message: see message.h. */

#include "message.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/raft/cluster_file.h"

void
words_add_bytes(struct words *w, const void *data, size_t len)
{
	if (w->cnt == CTL_ARGS_MAX)
		errx(EX_USAGE, "too many operands");
	w->v[w->cnt] = data;
	w->len[w->cnt++] = len;
}

void
words_add(struct words *w, const char *text)
{
	words_add_bytes(w, text, strlen(text));
}

void
words_add_int(struct words *w, char *room, size_t room_len, int64_t v)
{
	(void)snprintf(room, room_len, "%" PRId64, v);
	words_add(w, room);
}

bool
reply_is(const redisReply *r, const char *code)
{
	size_t len = strlen(code);

	return r->type == REDIS_REPLY_ERROR && r->len >= len &&
	    strncmp(r->str, code, len) == 0 &&
	    (r->str[len] == ' ' || r->str[len] == '\0');
}

bool
reply_is_crowded(const redisReply *r)
{
	return r != NULL && reply_is(r, "BUSY too many connections");
}

void
reply_check(const redisReply *r)
{
	static const struct {
		const char *code;
		int status;
	} map[] = {
		{ "NOSPACE", EX_TEMPFAIL }, { "TOOBIG", EX_DATAERR },
		{ "FENCED", EX_NO }, { "COMPACTED", EX_NO },
		{ "NOPERM", EX_NOPERM }, { "BUSY", EX_TEMPFAIL },
		{ "CLUSTERDOWN", EX_UNAVAILABLE }, { "UNKNOWN", EX_UNKNOWN },
	};
	size_t i;

	if (r->type != REDIS_REPLY_ERROR)
		return;
	for (i = 0; i < sizeof(map) / sizeof(map[0]); i++)
		if (reply_is(r, map[i].code))
			errx(map[i].status, "%s", r->str);
	errx(EX_DATAERR, "%s", r->str);
}

void
reply_expect(const redisReply *r, int type, size_t elements)
{
	reply_check(r);
	if (r->type != type || r->elements < elements)
		errx(EX_SOFTWARE, "the node sent an unexpected answer");
}

bool
reply_some(const redisReply *r, int type, size_t elements)
{
	if (r->type == REDIS_REPLY_NIL)
		return false;
	reply_expect(r, type, elements);
	return true;
}

/* --- the text of INFO ---------------------------------------------------- */

const char *
info_field(const char *info, const char *name, char *room, size_t room_len)
{
	size_t len = strlen(name), n;
	const char *p = info;

	room[0] = '\0';
	while (p != NULL && *p != '\0') {
		if (strncmp(p, name, len) == 0 && p[len] == ':') {
			p += len + 1;
			n = strcspn(p, "\r\n");
			if (n >= room_len)
				n = room_len - 1;
			memcpy(room, p, n);
			room[n] = '\0';
			return room;
		}
		if ((p = strchr(p, '\n')) != NULL)
			p++;
	}
	return room;
}

uint64_t
info_number(const char *info, const char *name)
{
	char room[32];
	uint64_t n;

	return num_u64(info_field(info, name, room, sizeof(room)), 0,
	    UINT64_MAX, &n) == 0 ? n : 0;
}

bool
info_is(const char *info, const char *name, const char *value)
{
	char room[128];

	return strcmp(info_field(info, name, room, sizeof(room)), value) == 0;
}

size_t
info_members(const char *info, uint64_t ids[], size_t cnt, size_t max)
{
	char list[1024], *rest = list, *one;
	uint64_t id;
	size_t i;

	(void)info_field(info, "members", list, sizeof(list));
	while ((one = strsep(&rest, ",")) != NULL) {
		one[strcspn(one, "=")] = '\0';
		if (cluster_parse_id(one, &id) == -1)
			continue;
		for (i = 0; i < cnt && ids[i] != id; i++)
			;
		if (i == cnt && cnt < max)
			ids[cnt++] = id;
	}
	return cnt;
}
