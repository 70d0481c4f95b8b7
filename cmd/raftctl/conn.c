/*
 * conn: one connection at a time, to any node that answers.  A write carries
 * the client's name and a number, so that trying again is safe; what is not
 * known at the end is told by the exit status.
 */

#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/num.h"
#include "lib/raft/hello.h"
#include "lib/raft/password.h"
#include "lib/sock.h"
#include "raftctl.h"

#define NAP_NS		INT64_C(20000000)
#define FAIR_NS		(NUM_NS_PER_S / 2)
#define GREET_NS	NUM_NS_PER_S	/* on other machines */
#define REPEAT_NS	(NUM_NS_PER_S * 60 * 55)	/* a session lasts an hour */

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

void
ctl_nap(void)
{
	struct timespec ts = { .tv_nsec = NAP_NS };

	(void)nanosleep(&ts, NULL);
}

/* --- the connection ------------------------------------------------------ */

void
ctl_drop(struct ctl *c)
{
	if (c->ctx != NULL)
		redisFree(c->ctx);
	c->ctx = NULL;
}

void
ctl_rotate(struct ctl *c)
{
	ctl_drop(c);
	c->next_door = (c->next_door + 1) % c->doors_cnt;
	c->doors_tried++;
}

static void
set_timeout(redisContext *ctx, int64_t ns)
{
	struct timeval tv;

	if (ns < NUM_NS_PER_MS)
		ns = NUM_NS_PER_MS;
	tv.tv_sec = ns / NUM_NS_PER_S;
	tv.tv_usec = (ns % NUM_NS_PER_S) / 1000;
	(void)redisSetTimeout(ctx, tv);
}

/* Another node may take us: with a new password they start one by one. */
__attribute__((format(printf, 3, 4))) static void
refuse(struct ctl *c, int status, const char *fmt, ...)
{
	va_list args;

	c->refused = status;
	va_start(args, fmt);
	(void)vsnprintf(c->refusal, sizeof(c->refusal), fmt, args);
	va_end(args);
}

static void
refuse_user(struct ctl *c)
{
	refuse(c, EX_NOPERM, "%s: these nodes belong to another user", c->dir);
}

void
ctl_refused(const struct ctl *c)
{
	if (c->refused != 0)
		errx(c->refused, "%s", c->refusal);
}

/* What hiredis has not read, because it could not write: an error, or NULL. */
static redisReply *
last_words(const struct ctl *c)
{
	char said[64];
	ssize_t len = recv(c->ctx->fd, said, sizeof(said), MSG_DONTWAIT);
	redisReader *reader;
	void *r = NULL;

	if (len <= 0 || said[0] != '-' || (reader = redisReaderCreate()) == NULL)
		return NULL;
	if (redisReaderFeed(reader, said, (size_t)len) == REDIS_OK)
		(void)redisReaderGetReply(reader, &r);
	redisReaderFree(reader);
	return r;
}

bool
ctl_is_crowded(const redisReply *r)
{
	return r != NULL && ctl_error_is(r, "BUSY too many connections");
}

/*
 * The answer to what has just been sent, or NULL.  A node that does not serve
 * us says so and hangs up, perhaps before we have written anything.
 */
redisReply *
ctl_heard(struct ctl *c, redisReply *r)
{
	redisReply *said = r != NULL ? r : last_words(c);

	if (said == NULL)
		return NULL;
	if (ctl_error_is(said, "NOPERM"))
		refuse_user(c);
	if (ctl_is_crowded(said))	/* perhaps in answer to a greeting */
		(void)strlcpy(c->error, said->str, sizeof(c->error));
	if (said == r || ctl_is_crowded(said))
		return said;
	freeReplyObject(said);
	return NULL;
}

static bool
set_consistency(struct ctl *c)
{
	redisReply *r;
	bool good;

	if (c->consistency == NULL)
		return true;
	r = ctl_heard(c, redisCommand(c->ctx, "READCONSISTENCY %s",
	    c->consistency));
	good = r != NULL && r->type == REDIS_REPLY_STATUS;
	freeReplyObject(r);
	return good;
}

static bool
is_regular(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

/*
 * Nodes that listen for clients by TCP may want to know a password.  A regular file
 * may get a new one while we run.  Anything else is read only once: a second read
 * may wait for ever, and in a guardian /dev/fd/N may be a pipe of its own.
 */
static bool
authenticate(struct ctl *c, const struct door *d)
{
	static char password[PASSWORD_MAX];
	char newest[PASSWORD_MAX];
	redisReply *r;
	bool wrong;

	if ((password[0] == '\0' || is_regular(c->password_file)) &&
	    password_read(c->password_file, newest) == 0) {
		(void)strlcpy(password, newest, sizeof(password));
	} else if (password[0] == '\0') {
		refuse(c, errno == EBADMSG ? EX_DATAERR : exit_status(errno),
		    "%s: %s", c->password_file, password_error(errno));
		return false;
	}
	r = ctl_heard(c, redisCommand(c->ctx, "AUTH %s", password));
	wrong = r != NULL && ctl_error_is(r, "WRONGPASS");
	if (wrong)
		refuse(c, EX_NOPERM, "%s: the password in %s is wrong",
		    d->address, c->password_file);
	freeReplyObject(r);		/* or it wants none */
	return !wrong;
}

/* Say who calls, and make sure that somebody is there: TCP tells it late. */
static bool
greet(struct ctl *c, const struct door *d)
{
	struct hello h = { c->home.name, c->home.id, d->id, HELLO_CLIENT };
	unsigned char hello[HELLO_LEN];
	redisReply *r;
	bool good;

	if (d->inner) {
		hello_write(&h, hello);
		if (write(c->ctx->fd, hello, sizeof(hello)) != sizeof(hello))
			return false;
	}
	if (!d->inner && c->password_file != NULL && !authenticate(c, d))
		return false;
	r = ctl_heard(c, redisCommand(c->ctx, "PING"));
	if (r != NULL && ctl_error_is(r, "NOAUTH"))
		refuse(c, EX_NOPERM, "%s: this node asks for a password; "
		    "see --password-file", d->address);
	good = r != NULL && r->type == REDIS_REPLY_STATUS;
	freeReplyObject(r);
	return good;
}

/* Of a node that is known by its address only: is it the one of -i? */
static bool
is_asked(struct ctl *c, const struct door *d)
{
	char id[32];
	redisReply *r;
	bool is;

	if (c->id == 0 || d->id != 0)
		return true;
	(void)snprintf(id, sizeof(id), "\nid:n%" PRIu64 "\r", c->id);
	r = redisCommand(c->ctx, "INFO");
	is = r != NULL && r->type == REDIS_REPLY_STRING &&
	    strstr(r->str, id) != NULL;
	freeReplyObject(r);
	return is;
}

static int
open_socket(const struct ctl *c, const struct door *d)
{
	char path[PATH_MAX];

	if (d->address[0] != '\0')
		return sock_tcp_connect(d->address);
	if (ctl_is_away(c)) {
		errno = ENOENT;
		return -1;
	}
	if (snprintf(path, sizeof(path), "%s/n%" PRIu64 "/client", c->dir,
	    d->id) >= (int)sizeof(path))
		errc(EX_CANTCREAT, ENAMETOOLONG, "%s", c->dir);
	return sock_connect(path);
}

bool
ctl_connect(struct ctl *c, const struct door *d, int64_t timeout_ns)
{
	int fd, flags;

	ctl_drop(c);
	if ((fd = open_socket(c, d)) == -1) {
		if (errno == EACCES)
			refuse_user(c);
		return false;
	}
	/* hiredis waits by itself. */
	if ((flags = fcntl(fd, F_GETFL)) == -1 ||
	    fcntl(fd, F_SETFL, flags & ~O_NONBLOCK) == -1 ||
	    (c->ctx = redisConnectFd(fd)) == NULL) {
		(void)close(fd);
		return false;
	}
	set_timeout(c->ctx, d->address[0] != '\0' && timeout_ns > GREET_NS ?
	    GREET_NS : timeout_ns);
	if (d->address[0] != '\0')
		(void)strlcpy(c->at, d->address, sizeof(c->at));
	else
		(void)snprintf(c->at, sizeof(c->at), "n%" PRIu64, d->id);
	if (c->verbose)
		warnx("asking %s", c->at);
	if ((d->address[0] != '\0' && !greet(c, d)) || !is_asked(c, d) ||
	    !set_consistency(c)) {
		ctl_drop(c);
		return false;
	}
	set_timeout(c->ctx, timeout_ns);
	c->refused = 0;
	c->fresh = true;
	return true;
}

bool
ctl_connect_here(struct ctl *c, uint64_t id, int64_t timeout_ns)
{
	struct door d = { .id = id };

	c->consistency = NULL;		/* so only connect(2) can fail */
	return ctl_connect(c, &d, timeout_ns);
}

/* --- requests ------------------------------------------------------------ */

const char *
ctl_nobody(const struct ctl *c)
{
	static char text[48] = "no node answers";

	if (c->id != 0)
		(void)snprintf(text, sizeof(text), "n%" PRIu64
		    " does not answer", c->id);
	return text;
}

void
ctl_begin(struct ctl *c)
{
	c->doors_tried = 0;
	c->error[0] = '\0';
}

const char *
ctl_reason(const struct ctl *c)
{
	static char text[sizeof(c->refusal)];

	if (c->error[0] != '\0')
		(void)strlcpy(text, c->error, sizeof(text));
	else if (c->refused != 0)
		(void)strlcpy(text, c->refusal, sizeof(text));
	else if (c->id != 0 || c->doors_tried >= c->doors_cnt)
		return ctl_nobody(c);
	else
		(void)snprintf(text, sizeof(text), "%s does not answer, and not "
		    "every node was asked (see -W)", c->at);
	return text;
}

/* Not when the end, which says the same, is near. */
void
ctl_tell_retry(const struct ctl *c, struct mono *due, struct mono deadline)
{
	if (mono_passed(*due) && mono_left_ns(deadline) > CTL_SOON_NS) {
		warnx("%s; trying again", ctl_reason(c));
		*due = MONO_NEVER;
	}
}

bool
ctl_error_is(const redisReply *r, const char *code)
{
	size_t len = strlen(code);

	return r->type == REDIS_REPLY_ERROR && r->len >= len &&
	    strncmp(r->str, code, len) == 0 &&
	    (r->str[len] == ' ' || r->str[len] == '\0');
}

redisReply *
ctl_try(struct ctl *c, const struct words *w, struct mono deadline,
    int64_t timeout_ns, bool *maybe)
{
	int64_t left = mono_left_ns(deadline);
	int64_t fair = c->wait_ns < FAIR_NS ? c->wait_ns : FAIR_NS;
	struct words copy;
	redisReply *r = NULL;
	size_t i;

	/* A last try without time for its answer would turn "no" into "perhaps". */
	if (!*maybe && left < fair)
		left = fair;
	if (left < timeout_ns)
		timeout_ns = left;
	c->refused = 0;
	for (i = 0; c->ctx == NULL && i < c->doors_cnt; i++)
		if (!ctl_connect(c, &c->doors[c->next_door], timeout_ns))
			ctl_rotate(c);
	if (c->ctx != NULL) {
		set_timeout(c->ctx, timeout_ns);
		copy = *w;
		r = ctl_heard(c, redisCommandArgv(c->ctx, copy.cnt, copy.v,
		    copy.len));
	}
	if (!*maybe && !c->begun)
		ctl_refused(c);
	if (r != NULL && r->type == REDIS_REPLY_ERROR && c->refused == 0)
		(void)strlcpy(c->error, r->str, sizeof(c->error));
	if (c->ctx == NULL || (r != NULL && c->refused == 0))
		return r;
	*maybe = *maybe || c->refused == 0;
	freeReplyObject(r);
	ctl_rotate(c);
	return NULL;
}

static _Noreturn void
give_up(struct ctl *c, bool maybe)
{
	const char *why = ctl_reason(c);

	maybe = maybe || c->begun;
	if (!maybe && c->undo != NULL)
		c->undo(c);
	if (maybe)
		errx(EX_UNKNOWN, "%s; it may or may not have happened", why);
	errx(EX_UNAVAILABLE, "%s", why);
}

/* Is this not the last word? */
static bool
passing(const redisReply *r, bool maybe)
{
	return ctl_error_is(r, "CLUSTERDOWN") || ctl_error_is(r, "BUSY") ||
	    ctl_error_is(r, "UNKNOWN") ||
	    /* There is no room to do it now, but it may be done. */
	    (maybe && ctl_error_is(r, "NOSPACE"));
}

/* longer_ns: for what may be done by then, and can be asked for again. */
static redisReply *
ask(struct ctl *c, const struct words *w, bool write, int64_t longer_ns)
{
	struct mono deadline = mono_after(c->wait_ns);
	struct mono tell = c->quiet ? MONO_NEVER : mono_after(NUM_NS_PER_S);
	redisReply *r;
	int64_t first_ns = 0;		/* the first try that may have arrived */
	bool maybe = false;

	ctl_stop_if_caught();
	ctl_begin(c);
	for (;;) {
		int64_t limit = c->wait_ns == 0 ? c->try_ns : mono_left_ns(
		    deadline);

		if (!maybe)
			first_ns = boot_now_ns();
		else if (boot_now_ns() - first_ns > REPEAT_NS)
			give_up(c, maybe);
		r = ctl_try(c, w, mono_after(limit), c->try_ns, &maybe);
		maybe = write && (maybe || (r != NULL &&
		    ctl_error_is(r, "UNKNOWN")));
		if (r != NULL && !passing(r, maybe)) {
			c->again = maybe;
			return r;
		}
		if (r != NULL) {
			if (c->verbose)
				warnx("%s: %s", c->at, r->str);
			freeReplyObject(r);
			ctl_rotate(c);
		}
		if (maybe && longer_ns > 0 && mono_passed(deadline)) {
			deadline = mono_after(longer_ns);
			longer_ns = 0;
		}
		if (c->wait_ns == 0 || mono_passed(deadline) || ctl_caught() != 0)
			give_up(c, maybe);
		ctl_tell_retry(c, &tell, deadline);
		ctl_nap();
	}
}

redisReply *
ctl_read(struct ctl *c, const struct words *w)
{
	return ask(c, w, false, 0);
}

/* A change that is not part of a session: sent again, it is another one. */
redisReply *
ctl_change(struct ctl *c, const struct words *w)
{
	return ask(c, w, true, 0);
}

void
ctl_once(struct ctl *c, const struct words *w, struct words *once,
    char seq[24])
{
	uint64_t bytes;
	int i;

	if (c->client[0] == '\0') {
		if (getrandom(&bytes, sizeof(bytes), 0) != sizeof(bytes))
			err(EX_OSERR, "getrandom");
		(void)snprintf(c->client, sizeof(c->client),
		    "raftctl-%016" PRIx64, bytes);
	}
	words_add(once, "REQ");
	words_add(once, c->client);
	words_add_int(once, seq, 24, (int64_t)++c->seq);
	for (i = 0; i < w->cnt; i++)
		words_add_bytes(once, w->v[i], w->len[i]);
}

redisReply *
ctl_write(struct ctl *c, const struct words *w)
{
	struct words once = { 0 };
	char seq[24];

	ctl_once(c, w, &once, seq);
	return ask(c, &once, true, c->sure_ns);
}

void
ctl_check(const redisReply *r)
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
		if (ctl_error_is(r, map[i].code))
			errx(map[i].status, "%s", r->str);
	errx(EX_DATAERR, "%s", r->str);
}

void
ctl_expect(const redisReply *r, int type, size_t elements)
{
	ctl_check(r);
	if (r->type != type || r->elements < elements)
		errx(EX_SOFTWARE, "unexpected answer");
}

bool
ctl_some(const redisReply *r, int type, size_t elements)
{
	if (r->type == REDIS_REPLY_NIL)
		return false;
	ctl_expect(r, type, elements);
	return true;
}
