/* conn: one connection at a time, to any node that answers. */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/num.h"
#include "lib/raft/hello.h"
#include "lib/raft/password.h"
#include "lib/sock.h"
#include "inside.h"

#define GREET_NS	NUM_NS_PER_S	/* on other machines */
#define LEARN_NS	(2 * NUM_NS_PER_S)

void
client_drop(struct client *c)
{
	link_close(c->link);
	c->link = NULL;
}

void
client_rotate(struct client *c)
{
	client_drop(c);
	door_rescan(c);
	c->next_door = (c->next_door + 1) % c->doors_cnt;
	c->doors_tried++;
}

/* Another node may take us: with a new password they start one by one. */
__attribute__((format(printf, 3, 4))) static void
refuse(struct client *c, int status, const char *fmt, ...)
{
	va_list args;

	c->refused = status;
	va_start(args, fmt);
	(void)vsnprintf(c->refusal, sizeof(c->refusal), fmt, args);
	va_end(args);
}

static void
refuse_user(struct client *c)
{
	refuse(c, EX_NOPERM, "%s: these nodes belong to another user", c->dir);
}

void
client_refused(const struct client *c)
{
	if (c->refused != 0)
		errx(c->refused, "%s", c->refusal);
}

/*
 * The answer to what has just been sent, or NULL.  A node that does not serve
 * us says so and hangs up, perhaps before we have written anything.
 */
redisReply *
client_heard(struct client *c, redisReply *r)
{
	redisReply *said = r != NULL ? r : link_last_words(c->link);

	if (said == NULL)
		return NULL;
	if (reply_is(said, "NOPERM user"))
		refuse(c, EX_NOPERM, "%s: %s", c->at, said->str);
	else if (reply_is(said, "NOPERM"))
		refuse_user(c);
	if (reply_is(said, "DENIED"))
		refuse(c, EX_NOPERM, "%s: %s; use tls:HOST:PORT", c->at, said->str);
	if (reply_is_crowded(said))	/* perhaps in answer to a greeting */
		(void)strlcpy(c->error, said->str, sizeof(c->error));
	if (said == r || reply_is_crowded(said))
		return said;
	freeReplyObject(said);
	return NULL;
}

static bool
set_consistency(struct client *c)
{
	redisReply *r;
	bool good;

	if (c->consistency == NULL)
		return true;
	r = client_heard(c, link_ask(c->link, "READCONSISTENCY %s",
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
authenticate(struct client *c, const struct door *d)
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
	if (c->user != NULL)
		r = link_ask(c->link, "AUTH %s %s", c->user, password);
	else
		r = link_ask(c->link, "AUTH %s", password);
	r = client_heard(c, r);
	wrong = r != NULL && reply_is(r, "WRONGPASS");
	if (wrong)
		refuse(c, EX_NOPERM, "%s: the password in %s is wrong for the "
		    "user %s", d->address, c->password_file,
		    c->user != NULL ? c->user : "default");
	freeReplyObject(r);		/* or it wants none */
	return !wrong;
}

/* Say who calls, and make sure that somebody is there: TCP tells it late. */
static bool
greet(struct client *c, const struct door *d)
{
	struct hello h = { c->home.name, c->home.id, d->id, HELLO_CLIENT };
	unsigned char hello[HELLO_LEN];
	redisReply *r;
	bool good;

	if (d->inner) {
		hello_write(&h, hello);
		if (!link_write(c->link, hello, sizeof(hello)))
			return false;
	}
	if (!d->inner && c->password_file != NULL && !authenticate(c, d))
		return false;
	r = client_heard(c, link_ask(c->link, "PING"));
	if (r != NULL && reply_is(r, "NOAUTH"))
		refuse(c, EX_NOPERM, "%s: this node asks for a password; "
		    "see --password-file", d->address);
	good = r != NULL && r->type == REDIS_REPLY_STATUS;
	freeReplyObject(r);
	return good;
}

/* Of a node that is known by its address only: is it the one of -i? */
static bool
is_asked(struct client *c, const struct door *d)
{
	char id[32];
	redisReply *r;
	bool is;

	if (c->id == 0 || d->id != 0)
		return true;
	(void)snprintf(id, sizeof(id), "\nid:n%" PRIu64 "\r", c->id);
	r = link_ask(c->link, "INFO");
	is = r != NULL && r->type == REDIS_REPLY_STRING &&
	    strstr(r->str, id) != NULL;
	freeReplyObject(r);
	return is;
}

/* Are there files, and are all of them regular? */
static bool
can_read_again(const struct tls_files *files)
{
	const char *paths[] = { files->cert, files->key, files->ca };

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
		if (paths[i] != NULL && !is_regular(paths[i]))
			return false;
	return files->cert != NULL || files->ca != NULL;
}

/* Certificate and authority may be renewed while we run; see authenticate(). */
static bool
load_certificates(struct client *c)
{
	const struct tls_files *f = &c->tls;
	static bool loaded;

	if (!loaded || can_read_again(f))
		loaded = tls_load(f, false) == 0 || loaded;
	if (!loaded)
		refuse(c, EX_CONFIG, "%s", tls_error());
	return loaded;
}

static bool
open_tcp(struct client *c, const struct door *d, int64_t timeout_ns)
{
	char address[CLUSTER_ADDRESS_MAX], host[SOCK_ADDRESS_MAX];
	bool tls = door_tcp(d->address, address);
	struct name_answer name;
	struct mono deadline;
	const char *why;

	if (tls && !load_certificates(c))
		return false;
	if (d->inner && !door_read_keys(c)) {
		refuse(c, errno == EACCES ? EX_NOPERM : EX_CONFIG, "%s/n%" PRIu64 "/data/"
		    CLUSTER_KEYS ": %s", c->dir, c->home.id, keys_error(errno));
		return false;
	}
	deadline = mono_after(timeout_ns);
	/* A result that left no time to connect would be wasted. */
	link_resolve(address, timeout_ns / 4 * 3, &name);
	c->unresolved |= name.unanswered;
	why = name.why;
	c->link = link_dial(&name.places, d->place, deadline);
	if (c->link != NULL) {
		link_set_timeout(c->link, timeout_ns);
		(void)sock_tcp_split(address, host);
		if (tls)
			link_secure(c->link, tls_call_host(host));
		else if (d->inner && keys_first(&c->keys) != NULL)
			link_secure(c->link, tls_call_peer(keys_first(&c->keys)));
		if (greet(c, d))
			return true;
		if (c->link->state == LINK_BAD_TLS)
			refuse(c, EX_NOPERM, "%s: %s", d->address, tls_error());
		if (c->link->state == LINK_CLOSED && d->inner)
			why = "it hangs up; only one side may have a key, or it is of "
			    "another cluster";
	}
	if (why != NULL)
		(void)snprintf(c->hint, sizeof(c->hint), " (%s: %s)", d->address, why);
	return false;
}

static int
open_socket(const struct client *c, const struct door *d)
{
	char path[PATH_MAX];

	if (c->away) {
		errno = ENOENT;
		return -1;
	}
	if (snprintf(path, sizeof(path), "%s/n%" PRIu64 "/client", c->dir,
	    d->id) >= (int)sizeof(path))
		errc(EX_CANTCREAT, ENAMETOOLONG, "%s", c->dir);
	return sock_connect(path);
}

bool
client_connect(struct client *c, const struct door *d, int64_t timeout_ns)
{
	bool tcp = d->address[0] != '\0';

	client_drop(c);
	if (!tcp && (c->link = link_open(open_socket(c, d))) == NULL) {
		if (errno == EACCES)
			refuse_user(c);
		return false;
	}
	if (!tcp)
		link_set_timeout(c->link, timeout_ns);
	if (tcp)
		(void)strlcpy(c->at, d->address, sizeof(c->at));
	else
		(void)snprintf(c->at, sizeof(c->at), "n%" PRIu64, d->id);
	if (c->verbose)
		warnx("asking %s", c->at);
	if ((tcp && !open_tcp(c, d, timeout_ns < GREET_NS ? timeout_ns : GREET_NS)) ||
	    !is_asked(c, d) || !set_consistency(c)) {
		client_drop(c);
		return false;
	}
	link_set_timeout(c->link, timeout_ns);
	c->refused = 0;
	c->fresh = true;
	return true;
}

bool
client_connect_here(struct client *c, uint64_t id, int64_t timeout_ns)
{
	struct door d = { .id = id };

	c->consistency = NULL;		/* so only connect(2) can fail */
	return client_connect(c, &d, timeout_ns);
}

void
client_learn(struct client *c, int64_t timeout_ns)
{
	redisReply *r;

	client_keep_names(c);
	if (!c->spread || c->link == NULL || !mono_passed(c->learn))
		return;
	c->learn = mono_after(LEARN_NS);
	link_set_timeout(c->link, timeout_ns);
	if ((r = link_ask(c->link, "MEMBER LIST")) == NULL)
		client_rotate(c);
	else if (r->type == REDIS_REPLY_ARRAY && r->elements > 0)
		door_set_members(c, r);
	freeReplyObject(r);
}

bool
client_node_is_alive(const struct client *c, int64_t timeout_ns)
{
	struct client second = *c;
	redisReply *r = NULL;
	bool alive;

	second.link = NULL;
	second.verbose = false;
	if (client_connect(&second, &c->doors[c->next_door], timeout_ns))
		r = link_ask(second.link, "PING");
	alive = r != NULL;
	freeReplyObject(r);
	client_drop(&second);
	return alive;
}
