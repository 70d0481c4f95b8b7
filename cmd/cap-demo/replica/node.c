/*
 * node: the main loop of a replica: read messages, act on them, make the
 * changes durable with one sync, and only then send the answers.
 */

#include "node.h"

#include <sys/random.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/cap-demo/base/signals.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"
#include "lib/os/sock.h"
#include "lib/service/log.h"
#include "lib/service/ready.h"

#define OUT_MAX		(8U << 20)	/* bytes that wait for one peer */
#define PING_NS		(100 * NUM_NS_PER_MS)
#define DIGEST_NS	(250 * NUM_NS_PER_MS)
#define HEED_NS		(100 * NUM_NS_PER_MS)
#define RETRY_NS	(50 * NUM_NS_PER_MS)

/* --- messages ------------------------------------------------------------ */

/*
 * Send what we have in the buckets that differ.  If not all of it fits, the next
 * answer continues there: the first keys alone may never make a bucket equal.
 */
static void
heed_digest(struct node *n, const struct regwire_msg *m)
{
	const uint64_t *ours = regstore_digests(n->store);
	const struct regstore_key *k;
	struct regwire_msg s = { .type = REGWIRE_SYNC,
	    .from = (uint16_t)n->id };
	struct peer *p = &n->peers[m->from];
	size_t before = p->c.out.len;

	if (m->from == 0 || m->from > n->cnt || m->from == n->id ||
	    mono_now().ns - p->digested.ns < HEED_NS)
		return;
	p->digested = mono_now();
	for (uint64_t left = regstore_count(n->store);
	    left > 0 && node_has_room(p); left--) {
		if ((k = regstore_next(n->store, p->compared)) == NULL)
			k = regstore_next(n->store, NULL);
		p->compared = k;
		if (ours[regstore_bucket(k)] == m->digest[regstore_bucket(k)])
			continue;
		s.key = k->key;
		s.key_len = k->len;
		s.entry = k->entry;
		node_to_peer(n, m->from, &s);
	}
	n->sync_bytes += p->c.out.len - before;
}

static void
put_info(const struct node *n, struct conn *c, uint64_t id)
{
	struct regwire_msg r = { .type = REGWIRE_INFO,
	    .from = (uint16_t)n->id, .id = id };

	r.info.digest = regstore_digest(n->store);
	r.info.keys = regstore_count(n->store);
	r.info.discarded = regstore_discarded(n->store);
	r.info.sync_bytes = n->sync_bytes;
	r.info.declined = n->declined;
	r.info.seen = node_seen(n);
	conn_put(c, &r);
}

/* What others ask of us. */
static void
serve(struct node *n, struct conn *c, const struct regwire_msg *m)
{
	struct regwire_msg r = { .from = (uint16_t)n->id, .id = m->id };
	static bool told;

	/* It has another -n, so its majorities need not meet ours. */
	if (m->from > n->cnt) {
		if (!told)
			log_warn("replica-ignored from=n%u replicas=%u",
			    (unsigned int)m->from, n->cnt);
		told = true;
		return;
	}
	switch (m->type) {
	case REGWIRE_PING:
		r.type = REGWIRE_PONG;
		conn_put(c, &r);
		break;
	case REGWIRE_QUERY:
		r.type = REGWIRE_STATE;
		r.entry = *node_entry(n, m->key, m->key_len);
		conn_put(c, &r);
		break;
	case REGWIRE_STORE:
		r.type = REGWIRE_STORED;
		r.accepted = node_merge(n, m->key, m->key_len, &m->entry);
		conn_put(c, &r);
		break;
	case REGWIRE_SYNC:
		(void)node_merge(n, m->key, m->key_len, &m->entry);
		break;
	case REGWIRE_DIGEST:
		heed_digest(n, m);
		break;
	case REGWIRE_GET:
	case REGWIRE_PUT:
		op_request(n, c, m);
		break;
	case REGWIRE_STATUS:
		put_info(n, c, m->id);
		break;
	default:			/* an answer nobody waits for */
		break;
	}
}

/* What a peer answers. */
static void
hear(struct node *n, unsigned int from, const struct regwire_msg *m)
{
	if (m->from != from)		/* another replica at that address */
		return;
	n->peers[from].answered = mono_now();
	n->peers[from].known = true;
	if (m->type == REGWIRE_STATE)
		op_state(n, m);
	else if (m->type == REGWIRE_STORED)
		op_stored(n, m);
}

/* All frames that are there; from is 0 for those who ask. */
static int
take_frames(struct node *n, struct conn *c, unsigned int from)
{
	struct regwire_msg m;
	size_t used;
	int rc;

	while ((rc = conn_next(c, &m, &used)) == 1) {
		if (from == 0)
			serve(n, c, &m);
		else
			hear(n, from, &m);
		regwire_release(&m);
		conn_drop(c, used);
		if (c->out.len > OUT_MAX)
			return -1;
	}
	if (rc == -1)
		log_warn("bad-frame from=%u error=\"%s\"", from,
		    strerror(errno));
	return rc;
}

/* --- connections --------------------------------------------------------- */

static void
accept_all(struct node *n, int listener)
{
	struct conn *c;
	int fd;

	while (n->conns_cnt < CONNS_MAX && (fd = sock_accept(listener)) != -1) {
		if (sock_check(fd, false, NULL) == -1) {
			log_warn("refused-peer error=\"%s\"", strerror(errno));
			(void)close(fd);
			continue;
		}
		if ((c = calloc(1, sizeof(*c))) == NULL)
			err(EX_OSERR, NULL);
		c->fd = fd;
		c->serial = ++n->serials;
		n->conns[n->conns_cnt++] = c;
	}
}

static void
forget(struct node *n, size_t i)
{
	conn_close(n->conns[i]);
	free(n->conns[i]);
	n->conns[i] = n->conns[--n->conns_cnt];
}

/* Who hung up has to answer again before it is counted on. */
static void
hang_up(struct peer *p)
{
	conn_close(&p->c);
	p->known = false;
}

static void
connect_peers(struct node *n)
{
	const struct regwire_msg ping = { .type = REGWIRE_PING,
	    .from = (uint16_t)n->id };

	for (unsigned int i = 1; i <= n->cnt; i++) {
		struct peer *p = &n->peers[i];

		if (i == n->id || p->c.fd != -1 || !mono_passed(p->retry))
			continue;
		p->retry = mono_after(RETRY_NS);
		p->c.fd = sock_connect(p->path);
		node_to_peer(n, i, &ping);
		op_ask_again(n, i);
	}
}

/* Pings and digests, when they are due; the next time they are. */
static struct mono
keep_in_touch(struct node *n)
{
	static struct mono ping, digest;
	struct regwire_msg m = { .from = (uint16_t)n->id };

	connect_peers(n);
	if (mono_passed(ping)) {
		ping = mono_after(PING_NS);
		m.type = REGWIRE_PING;
		node_to_all(n, &m);
	}
	if (mono_passed(digest)) {
		digest = mono_after(DIGEST_NS);
		m.type = REGWIRE_DIGEST;
		memcpy(m.digest, regstore_digests(n->store), sizeof(m.digest));
		node_to_all(n, &m);
	}
	return ping.ns < digest.ns ? ping : digest;
}

static void
flush_all(struct node *n)
{
	if (regstore_commit(n->store) == -1)
		err(errno == ENOENT ? EX_IOERR : exit_status(errno),
		    "n%u: the log", n->id);
	for (size_t i = n->conns_cnt; i-- > 0;)
		if (n->conns[i]->out.len > 0 && conn_flush(n->conns[i]) == -1)
			forget(n, i);
	for (unsigned int i = 1; i <= n->cnt; i++)
		if (n->peers[i].c.fd != -1 && n->peers[i].c.out.len > 0 &&
		    conn_flush(&n->peers[i].c) == -1)
			hang_up(&n->peers[i]);
}

static short
events_of(const struct conn *c)
{
	return (short)(POLLIN | (c->out.len > 0 ? POLLOUT : 0));
}

static void
loop_once(struct node *n, const int listeners[2], struct mono wake)
{
	struct pollfd p[2 + CONNS_MAX + DVV_NODES_MAX + 1];
	size_t cnt = n->conns_cnt, at = 2;
	struct mono next = op_deadline(n);

	for (size_t i = 0; i < 2; i++)
		p[i] = (struct pollfd){ .fd = n->conns_cnt < CONNS_MAX ?
		    listeners[i] : -1, .events = POLLIN };
	for (size_t i = 0; i < cnt; i++)
		p[at++] = (struct pollfd){ .fd = n->conns[i]->fd,
		    .events = events_of(n->conns[i]) };
	for (unsigned int i = 1; i <= n->cnt; i++)
		p[at++] = (struct pollfd){ .fd = n->peers[i].c.fd,
		    .events = events_of(&n->peers[i].c) };
	if (poll(p, at, mono_left_ms(next.ns < wake.ns ? next : wake)) == -1) {
		if (errno != EINTR)
			err(EX_OSERR, "cannot wait for events");
		return;
	}
	for (unsigned int i = 1; i <= n->cnt; i++) {
		struct conn *c = &n->peers[i].c;

		if ((p[2 + cnt + i - 1].revents & ~POLLOUT) != 0 &&
		    c->fd != -1 && (conn_fill(c) == -1 ||
		    take_frames(n, c, i) == -1))
			hang_up(&n->peers[i]);
	}
	for (size_t i = cnt; i-- > 0;)
		if ((p[2 + i].revents & ~POLLOUT) != 0 &&
		    (conn_fill(n->conns[i]) == -1 ||
		    take_frames(n, n->conns[i], 0) == -1))
			forget(n, i);
	for (size_t i = 0; i < 2; i++)
		if (p[i].revents != 0)
			accept_all(n, listeners[i]);
}

/* --- beginning and end --------------------------------------------------- */

/* A power cut must not take a new directory away, and the log with it. */
static void
make_dir(const char *path)
{
	char *above;
	int fd;

	if (mkdir(path, 0700) == -1) {
		if (errno != EEXIST)
			err(exit_status_made(errno), "%s", path);
		return;
	}
	if (asprintf(&above, "%s/..", path) == -1)
		err(EX_OSERR, NULL);
	/* A directory that we may write but not read cannot be synced. */
	fd = open(above, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd == -1 ? errno != EACCES : fsdur_sync_dir(fd) == -1)
		err(exit_status(errno), "%s", above);
	if (fd != -1)
		(void)close(fd);
	free(above);
}

static int
listen_at(const struct options *o, const char *name, struct stat *made)
{
	char *path = path_of(o->dir, o->id, name);
	int fd = sock_listen(path, 0600);

	if (fd == -1 && errno == EADDRINUSE)
		errx(EX_TEMPFAIL, "%s: a replica runs there already", path);
	if (fd == -1 || lstat(path, made) == -1)
		err(exit_status(errno), "%s", path);
	free(path);
	return fd;
}

static void
open_store(struct node *n)
{
	const struct options *o = n->o;
	char *path;

	make_dir(o->dir);
	path = path_of(o->dir, o->id, "");
	make_dir(path);
	free(path);
	path = path_of(o->dir, o->id, "data");
	make_dir(path);
	if (regstore_open(&n->store, path, n->limit) == -1) {
		if (errno == EBUSY)
			errx(EX_TEMPFAIL, "%s: a replica runs there already",
			    path);
		err(exit_status(errno), "%s/log", path);
	}
	free(path);
	n->clock.last = regstore_clock(n->store);
	if (regstore_removed(n->store) > 0)
		log_warn("log-damaged removed-bytes=%ju",
		    (uintmax_t)regstore_removed(n->store));
}

static void
init(struct node *n, const struct options *o)
{
	uint32_t incarnation;
	char rest[32], name[8];

	if (getentropy(&incarnation, sizeof(incarnation)) == -1)
		err(EX_OSERR, "cannot get random bytes");
	n->o = o;
	n->id = o->id;
	n->cnt = o->replicas;
	n->limit = o->siblings ? DVV_VERSIONS_MAX : 1;
	n->seq = (uint64_t)incarnation << 32;
	for (unsigned int i = 1; i <= n->cnt; i++) {
		n->peers[i].c.fd = -1;
		(void)snprintf(rest, sizeof(rest), "to/n%u.store", i);
		n->peers[i].path = o->links ? path_of(o->dir, o->id, rest) :
		    path_of(o->dir, i, "store");
	}
	(void)snprintf(name, sizeof(name), "n%u", n->id);
	log_init(name, o->verbose ? LOG_LEVEL_DEBUG : LOG_LEVEL_WARN);
	open_store(n);
}

static void
finish(struct node *n, const int listeners[2], const struct stat made[2])
{
	static const char *const names[2] = { "store", "client" };

	for (size_t i = 0; i < 2; i++) {
		char *path = path_of(n->o->dir, n->id, names[i]);
		struct stat st;

		/* If the directory was removed, it may be another replica's. */
		if (lstat(path, &st) == 0 && st.st_dev == made[i].st_dev &&
		    st.st_ino == made[i].st_ino)
			(void)unlink(path);
		free(path);
		(void)close(listeners[i]);
	}
	op_release_all(n);
	while (n->conns_cnt > 0)
		forget(n, n->conns_cnt - 1);
	for (unsigned int i = 1; i <= n->cnt; i++) {
		conn_close(&n->peers[i].c);
		free(n->peers[i].path);
	}
	regstore_close(n->store);
}

int
node_main(struct options *o, char *operands[])
{
	static struct node n;
	int listeners[2];
	struct stat made[2];
	struct mono wake;

	(void)operands;
	if (o->dir == NULL || o->id == 0)
		errx(EX_USAGE, "node: name a directory and a replica, as in: "
		    "cap-demo node -C store -i 1");
	if (o->id > o->replicas)
		errx(EX_USAGE, "node: there is no n%u among %u replicas; set "
		    "the number of replicas with -n", o->id, o->replicas);
	init(&n, o);
	listeners[0] = listen_at(o, "store", &made[0]);
	listeners[1] = listen_at(o, "client", &made[1]);
	signals_catch();
	ready_say(o->quiet, o->ready_fd);
	while (signal_caught == 0) {
		wake = keep_in_touch(&n);
		flush_all(&n);
		loop_once(&n, listeners, wake);
		op_timeouts(&n);
	}
	ready_notify("STOPPING=1");
	flush_all(&n);
	finish(&n, listeners, made);
	if (signal_caught != SIGTERM)
		exit_by_signal((int)signal_caught);
	return EX_OK;
}
