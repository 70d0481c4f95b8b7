/* greeting: each step sends something, and ends when the node has answered. */

#include "greeting.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/quote.h"
#include "lib/os/sock.h"
#include "lib/raft/hello.h"
#include "lib/raft/password.h"

#define TCP_STEP_NS	NUM_NS_PER_S

/* --- secrets ------------------------------------------------------------- */

static bool
is_regular(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

/*
 * Returns NULL if there is none.  A regular file may get a new password while
 * we run.  Anything else is read only once: a second read may wait for ever,
 * and in a guardian /dev/fd/N may be a pipe of its own.
 */
static const char *
read_password(struct client *c)
{
	static char password[PASSWORD_MAX];
	char newest[PASSWORD_MAX];

	if ((password[0] == '\0' || is_regular(c->password_file)) &&
	    password_read(c->password_file, newest) == 0) {
		(void)strlcpy(password, newest, sizeof(password));
	} else if (password[0] == '\0') {
		int status = errno == EBADMSG ? EX_DATAERR : exit_status(errno);

		refusal_note(c, status, "%s: %s", c->password_file,
		    password_strerror(errno));
		return NULL;
	}
	return password;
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

/* Certificates may be renewed while we run; see read_password(). */
static bool
load_certificates(struct client *c)
{
	const struct tls_files *f = &c->tls;
	static bool loaded;

	if (!loaded || can_read_again(f))
		loaded = tls_load_certificates(f, false) == 0 || loaded;
	if (!loaded)
		refusal_note(c, EX_CONFIG, "%s", tls_last_error());
	return loaded;
}

static bool
load_peer_keys(struct client *c)
{
	if (door_read_keys(c))
		return true;
	refusal_note(c, errno == EACCES ? EX_NOPERM : EX_CONFIG,
	    "%s/n%" PRIu64 "/data/" CLUSTER_KEYS ": %s", c->dir, c->home.id,
	    keys_strerror(errno));
	return false;
}

/* --- what each step sends ------------------------------------------------ */

static bool
is_tcp(const struct greeting *g)
{
	return g->door.address[0] != '\0';
}

static bool
is_step_needed(const struct client *c, const struct greeting *g)
{
	switch (g->step) {
	case GREETING_TLS:
		return g->link->tls != NULL;
	case GREETING_PASSWORD:
		return is_tcp(g) && !g->door.inner && c->password_file != NULL;
	case GREETING_PING:	/* TCP tells late that nobody is there. */
		return is_tcp(g) || g->must_ping;
	case GREETING_IDENTITY:	/* An address may not be that of -i. */
		return c->id != 0 && g->door.id == 0;
	case GREETING_CONSISTENCY:
		return c->consistency != NULL;
	default:
		return true;
	}
}

static bool
send_password(struct client *c, struct greeting *g)
{
	const char *password = read_password(c);

	if (password == NULL)
		return false;
	if (c->user != NULL)
		link_tell(g->link, "AUTH %s %s", c->user, password);
	else
		link_tell(g->link, "AUTH %s", password);
	return true;
}

/* On its port for other nodes, a node must first be told who calls. */
static void
send_ping(const struct client *c, struct greeting *g)
{
	struct hello h = { c->home.name, c->home.id, g->door.id, HELLO_CLIENT };
	unsigned char hello[HELLO_LEN];

	if (g->door.inner) {
		hello_write(&h, hello);
		(void)link_write(g->link, hello, sizeof(hello));
	}
	link_tell(g->link, "PING");
}

/* A write that fails shows in the state of the link. */
static void
begin_next_step(struct client *c, struct greeting *g)
{
	do
		g->step++;
	while (!is_step_needed(c, g));
	g->event = (struct pollfd){ .fd = g->link->fd, .events = POLLIN };
	g->due = mono_after(g->step_ns);
	if (g->step == GREETING_PASSWORD && !send_password(c, g))
		g->step = GREETING_FAILED;
	else if (g->step == GREETING_PING)
		send_ping(c, g);
	else if (g->step == GREETING_IDENTITY)
		link_tell(g->link, "INFO");
	else if (g->step == GREETING_CONSISTENCY)
		link_tell(g->link, "READCONSISTENCY %s", c->consistency);
}

/* --- what ends a step ---------------------------------------------------- */

static void
note_hint(struct client *c, const struct greeting *g, const char *why)
{
	(void)snprintf(c->hint, sizeof(c->hint), " (%s: %s)", g->name, why);
}

static void
fail_with_link(struct client *c, struct greeting *g)
{
	if (g->link->state == LINK_BAD_TLS)
		refusal_note(c, EX_NOPERM, "%s: %s", g->name, tls_last_error());
	if (g->link->state == LINK_CLOSED && g->door.inner)
		note_hint(c, g, "it hangs up; only one side may have a key, or "
		    "it is of another cluster");
	g->step = GREETING_FAILED;
}

static void
begin_tls(const struct client *c, struct greeting *g)
{
	char address[CLUSTER_ADDRESS_MAX], host[SOCK_ADDRESS_MAX];

	if (door_tcp(g->door.address, address)) {
		(void)sock_tcp_split(address, host);
		link_secure(g->link, tls_connect_host(host));
	} else if (g->door.inner && keys_get_outgoing(&c->keys) != NULL) {
		link_secure(g->link,
		    tls_connect_peer(keys_get_outgoing(&c->keys)));
	}
}

static void
advance_dial(struct client *c, struct greeting *g)
{
	enum dial_state state = dial_advance(&g->dial);

	g->event = g->dial.event;
	g->due = g->dial.due;
	if (state == DIAL_RESOLVING || state == DIAL_CONNECTING)
		return;
	if (state == DIAL_DONE)
		g->link = link_open(g->event.fd);
	if (g->link == NULL) {
		c->unresolved |= g->dial.name.unanswered;
		if (g->dial.name.why != NULL)
			note_hint(c, g, g->dial.name.why);
		g->step = GREETING_FAILED;
		return;
	}
	link_set_timeout(g->link, g->step_ns);
	begin_tls(c, g);
	begin_next_step(c, g);
}

static bool
is_node_of_option(const struct client *c, const redisReply *info)
{
	char line[32];

	(void)snprintf(line, sizeof(line), "\nid:n%" PRIu64 "\r", c->id);
	return info->type == REDIS_REPLY_STRING &&
	    strstr(info->str, line) != NULL;
}

static bool
accept_reply(struct client *c, const struct greeting *g, const redisReply *r)
{
	if (reply_is(r, "WRONGPASS")) {
		refusal_note(c, EX_NOPERM, "%s: the password in %s is wrong "
		    "for the user %s", g->name, c->password_file,
		    c->user != NULL ? c->user : "default");
		return false;
	}
	if (g->step == GREETING_PASSWORD)
		return true;	/* Another error means that it wants none. */
	if (reply_is(r, "NOAUTH"))
		refusal_note(c, EX_NOPERM, "%s: this node asks for a password; "
		    "see --password-file", g->name);
	if (g->step == GREETING_IDENTITY)
		return is_node_of_option(c, r);
	return r->type == REDIS_REPLY_STATUS;
}

/* An answer counts even if it is read late: this process may have been busy. */
static void
advance_talk(struct client *c, struct greeting *g)
{
	bool is_late = mono_passed(g->due);
	redisReply *r = link_poll(g->link);
	bool is_good = g->link->state == LINK_GOOD;

	r = refusal_check(c, g->link, g->name, r);
	if (r != NULL && g->step != GREETING_TLS) {
		if (accept_reply(c, g, r))
			begin_next_step(c, g);
		else
			g->step = GREETING_FAILED;
	} else if (is_good && g->step == GREETING_TLS &&
	    tls_is_ready(g->link->tls)) {
		begin_next_step(c, g);
	} else if (!is_good || is_late) {
		fail_with_link(c, g);
	}
	freeReplyObject(r);
}

void
greeting_advance(struct client *c, struct greeting *g)
{
	while (g->step < GREETING_DONE) {
		enum greeting_step before = g->step;

		if (g->step == GREETING_DIAL)
			advance_dial(c, g);
		else
			advance_talk(c, g);
		if (g->step == before)
			return;
	}
}

/* --- beginning and end --------------------------------------------------- */

static bool
begin_at_address(struct client *c, struct greeting *g)
{
	char address[CLUSTER_ADDRESS_MAX];
	bool has_certificate = door_tcp(g->door.address, address);

	(void)strlcpy(g->name, g->door.address, sizeof(g->name));
	if (has_certificate && !load_certificates(c))
		return false;
	if (g->door.inner && !load_peer_keys(c))
		return false;
	g->step = GREETING_DIAL;
	g->step_ns = MIN(g->step_ns, TCP_STEP_NS);
	dial_begin(&g->dial, address, g->door.place, g->step_ns);
	return true;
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

/* raftctl init starts no node, which may surprise a user.  Keeps errno. */
static void
note_if_never_started(struct client *c, const struct greeting *g)
{
	struct cluster cl;
	int errnum = errno;

	if (cluster_read(c->dir, g->door.id, &cl) == 0 &&
	    cl.state == CLUSTER_NEW)
		(void)snprintf(c->hint, sizeof(c->hint), " (%s has never run; "
		    "start each node, as in: raftnode -C %s -i %" PRIu64 " &)",
		    g->name, quote_word(c->dir), g->door.id);
	errno = errnum;
}

static bool
begin_at_socket(struct client *c, struct greeting *g)
{
	(void)snprintf(g->name, sizeof(g->name), "n%" PRIu64, g->door.id);
	g->link = link_open(open_socket(c, &g->door));
	if (g->link == NULL) {
		if (errno == EACCES)
			refusal_note_owner(c);
		else if (errno == ENOENT && !c->away)
			note_if_never_started(c, g);
		return false;
	}
	link_set_timeout(g->link, g->step_ns);
	g->step = GREETING_DIAL;
	begin_next_step(c, g);
	return true;
}

bool
greeting_begin(struct client *c, struct greeting *g, const struct door *door,
    int64_t timeout_ns, bool must_ping)
{
	*g = (struct greeting){ .step = GREETING_FAILED, .door = *door,
	    .step_ns = timeout_ns, .must_ping = must_ping };
	if (is_tcp(g))
		return begin_at_address(c, g);
	return begin_at_socket(c, g);
}

void
greeting_close(struct greeting *g)
{
	dial_cancel(&g->dial);
	link_close(g->link);
	g->link = NULL;
	g->step = GREETING_FAILED;
}
