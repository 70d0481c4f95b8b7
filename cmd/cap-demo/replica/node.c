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

#define LISTENERS	2		/* the sockets "store" and "client" */
#define OUT_MAX		(8U << 20)	/* unsent bytes of one connection */
#define PING_NS		(100 * NUM_NS_PER_MS)
#define DIGEST_NS	(250 * NUM_NS_PER_MS)
/* Digests from one peer are compared at most this often. */
#define COMPARE_NS	(100 * NUM_NS_PER_MS)
#define RETRY_NS	(50 * NUM_NS_PER_MS)

/* --- messages ------------------------------------------------------------- */

/*
 * Send a peer our keys in the buckets whose digests differ from its own.  If
 * they do not all fit, the next call continues where this one stopped: sending
 * the first keys again and again might never make a bucket equal.
 */
static void
send_differing_keys(struct node *node, const struct regwire_msg *msg)
{
	const uint64_t *ours = regstore_bucket_digests(node->store);
	const struct regstore_key *item;
	struct regwire_msg sync = { .type = REGWIRE_SYNC,
	    .from = (uint16_t)node->id };
	struct peer *peer = &node->peers[msg->from];
	size_t before = peer->conn.out.len;

	if (msg->from == 0 || msg->from > node->replicas_cnt ||
	    msg->from == node->id ||
	    mono_now().ns - peer->compared_at.ns < COMPARE_NS)
		return;
	peer->compared_at = mono_now();
	for (uint64_t left = regstore_count_keys(node->store);
	    left > 0 && node_can_send(peer); left--) {
		if ((item = regstore_next(node->store,
		    peer->last_compared)) == NULL)
			item = regstore_next(node->store, NULL);
		peer->last_compared = item;
		if (ours[regstore_bucket_of(item)] ==
		    msg->digest[regstore_bucket_of(item)])
			continue;
		sync.key = item->key;
		sync.key_len = item->len;
		sync.entry = item->entry;
		node_send_to_peer(node, msg->from, &sync);
	}
	node->sync_bytes += peer->conn.out.len - before;
}

static void
send_status(const struct node *node, struct conn *conn, uint64_t id)
{
	struct regwire_msg reply = { .type = REGWIRE_INFO,
	    .from = (uint16_t)node->id, .id = id };

	reply.info.digest = regstore_digest(node->store);
	reply.info.keys = regstore_count_keys(node->store);
	reply.info.discarded = regstore_count_discarded(node->store);
	reply.info.sync_bytes = node->sync_bytes;
	reply.info.declined = node->declined;
	reply.info.reachable = node_get_reachable_set(node);
	conn_queue_message(conn, &reply);
}

/* Handle a request from a client or from another replica. */
static void
handle_request(struct node *node, struct conn *conn,
    const struct regwire_msg *msg)
{
	struct regwire_msg reply = { .from = (uint16_t)node->id,
	    .id = msg->id };
	static bool has_warned;

	/*
	 * The sender was started with a larger -n, so its majorities need not
	 * overlap with ours.
	 */
	if (msg->from > node->replicas_cnt) {
		if (!has_warned)
			log_warn("replica-ignored from=n%u replicas=%u",
			    (unsigned int)msg->from, node->replicas_cnt);
		has_warned = true;
		return;
	}
	switch (msg->type) {
	case REGWIRE_PING:
		reply.type = REGWIRE_PONG;
		conn_queue_message(conn, &reply);
		break;
	case REGWIRE_QUERY:
		reply.type = REGWIRE_STATE;
		reply.entry = *node_get_entry(node, msg->key, msg->key_len);
		conn_queue_message(conn, &reply);
		break;
	case REGWIRE_STORE:
		reply.type = REGWIRE_STORED;
		reply.accepted = node_merge_entry(node, msg->key, msg->key_len,
		    &msg->entry);
		conn_queue_message(conn, &reply);
		break;
	case REGWIRE_SYNC:
		(void)node_merge_entry(node, msg->key, msg->key_len,
		    &msg->entry);
		break;
	case REGWIRE_DIGEST:
		send_differing_keys(node, msg);
		break;
	case REGWIRE_GET:
	case REGWIRE_PUT:
		coordinator_on_request(node, conn, msg);
		break;
	case REGWIRE_STATUS:
		send_status(node, conn, msg->id);
		break;
	default:
		/* Ignore a reply that is out of place. */
		break;
	}
}

static void
handle_peer_reply(struct node *node, unsigned int from,
    const struct regwire_msg *msg)
{
	/* Another replica may be listening at this peer's address. */
	if (msg->from != from)
		return;
	node->peers[from].replied_at = mono_now();
	node->peers[from].has_replied = true;
	if (msg->type == REGWIRE_STATE)
		coordinator_on_query_reply(node, msg);
	else if (msg->type == REGWIRE_STORED)
		coordinator_on_store_reply(node, msg);
}

/*
 * Handle all complete frames in the input.  They are replies of the peer
 * numbered from, or requests if from is 0.  Return -1 to close the connection.
 */
static int
handle_frames(struct node *node, struct conn *conn, unsigned int from)
{
	struct regwire_msg msg;
	size_t used;
	int rc;

	while ((rc = conn_peek_message(conn, &msg, &used)) == 1) {
		if (from == 0)
			handle_request(node, conn, &msg);
		else
			handle_peer_reply(node, from, &msg);
		regwire_release(&msg);
		conn_drop_input(conn, used);
		if (conn->out.len > OUT_MAX)
			return -1;
	}
	if (rc == -1)
		log_warn("bad-frame from=%u error=\"%s\"", from,
		    strerror(errno));
	return rc;
}

/* --- connections ---------------------------------------------------------- */

static void
accept_connections(struct node *node, int listener)
{
	struct conn *conn;
	int fd;

	while (node->conns_cnt < CONNS_MAX &&
	    (fd = sock_accept(listener)) != -1) {
		if (sock_check_peer_user(fd, false, NULL) == -1) {
			log_warn("refused-peer error=\"%s\"", strerror(errno));
			(void)close(fd);
			continue;
		}
		if ((conn = calloc(1, sizeof(*conn))) == NULL)
			err(EX_OSERR, NULL);
		conn->fd = fd;
		conn->serial = ++node->last_serial;
		node->conns[node->conns_cnt++] = conn;
	}
}

static void
remove_connection(struct node *node, size_t i)
{
	conn_close(node->conns[i]);
	free(node->conns[i]);
	node->conns[i] = node->conns[--node->conns_cnt];
}

/*
 * Close a peer's connection.  The peer is unreachable until it replies
 * again.
 */
static void
disconnect_peer(struct peer *peer)
{
	conn_close(&peer->conn);
	peer->has_replied = false;
}

static void
connect_peers(struct node *node)
{
	const struct regwire_msg ping = { .type = REGWIRE_PING,
	    .from = (uint16_t)node->id };

	for (unsigned int i = 1; i <= node->replicas_cnt; i++) {
		struct peer *peer = &node->peers[i];

		if (i == node->id || peer->conn.fd != -1 ||
		    !mono_passed(peer->retry_at))
			continue;
		peer->retry_at = mono_after(RETRY_NS);
		peer->conn.fd = sock_connect(peer->path);
		node_send_to_peer(node, i, &ping);
		coordinator_resend_requests(node, i);
	}
}

/*
 * Reconnect, and send any pings and digests that are due.  Return the time when
 * the next ones are due.
 */
static struct mono
send_pings_and_digests(struct node *node)
{
	static struct mono ping_at, digest_at;
	struct regwire_msg msg = { .from = (uint16_t)node->id };

	connect_peers(node);
	if (mono_passed(ping_at)) {
		ping_at = mono_after(PING_NS);
		msg.type = REGWIRE_PING;
		node_broadcast(node, &msg);
	}
	if (mono_passed(digest_at)) {
		digest_at = mono_after(DIGEST_NS);
		msg.type = REGWIRE_DIGEST;
		memcpy(msg.digest, regstore_bucket_digests(node->store),
		    sizeof(msg.digest));
		node_broadcast(node, &msg);
	}
	return ping_at.ns < digest_at.ns ? ping_at : digest_at;
}

/* Commit the store before sending, so that no reply precedes its sync. */
static void
commit_store_and_flush_conns(struct node *node)
{
	if (regstore_commit(node->store) == -1)
		err(errno == ENOENT ? EX_IOERR : exit_status(errno),
		    "n%u: the log", node->id);
	for (size_t i = node->conns_cnt; i-- > 0;)
		if (node->conns[i]->out.len > 0 &&
		    conn_flush(node->conns[i]) == -1)
			remove_connection(node, i);
	for (unsigned int i = 1; i <= node->replicas_cnt; i++)
		if (node->peers[i].conn.fd != -1 &&
		    node->peers[i].conn.out.len > 0 &&
		    conn_flush(&node->peers[i].conn) == -1)
			disconnect_peer(&node->peers[i]);
}

static short
choose_poll_events(const struct conn *conn)
{
	return (short)(POLLIN | (conn->out.len > 0 ? POLLOUT : 0));
}

static void
poll_and_dispatch(struct node *node, const int listeners[LISTENERS],
    struct mono wake)
{
	struct pollfd watches[LISTENERS + CONNS_MAX + DVV_NODES_MAX + 1];
	size_t cnt = node->conns_cnt, at = LISTENERS;
	struct mono next = coordinator_next_deadline(node);

	for (size_t i = 0; i < LISTENERS; i++)
		watches[i] = (struct pollfd){
			.fd = node->conns_cnt < CONNS_MAX ? listeners[i] : -1,
			.events = POLLIN
		};
	for (size_t i = 0; i < cnt; i++)
		watches[at++] = (struct pollfd){ .fd = node->conns[i]->fd,
		    .events = choose_poll_events(node->conns[i]) };
	for (unsigned int i = 1; i <= node->replicas_cnt; i++)
		watches[at++] = (struct pollfd){ .fd = node->peers[i].conn.fd,
		    .events = choose_poll_events(&node->peers[i].conn) };
	if (poll(watches, at,
	    mono_left_ms(next.ns < wake.ns ? next : wake)) == -1) {
		if (errno != EINTR)
			err(EX_OSERR, "cannot wait for events");
		return;
	}
	for (unsigned int i = 1; i <= node->replicas_cnt; i++) {
		struct conn *conn = &node->peers[i].conn;

		if ((watches[LISTENERS + cnt + i - 1].revents &
		    ~POLLOUT) != 0 && conn->fd != -1 &&
		    (conn_read_input(conn) == -1 ||
		    handle_frames(node, conn, i) == -1))
			disconnect_peer(&node->peers[i]);
	}
	for (size_t i = cnt; i-- > 0;)
		if ((watches[LISTENERS + i].revents & ~POLLOUT) != 0 &&
		    (conn_read_input(node->conns[i]) == -1 ||
		    handle_frames(node, node->conns[i], 0) == -1))
			remove_connection(node, i);
	for (size_t i = 0; i < LISTENERS; i++)
		if (watches[i].revents != 0)
			accept_connections(node, listeners[i]);
}

/* --- beginning and end ---------------------------------------------------- */

/* Create a directory and sync its parent, so that it survives a power cut. */
static void
make_durable_dir(const char *path)
{
	char *parent;
	int fd;

	if (mkdir(path, 0700) == -1) {
		if (errno != EEXIST)
			err(exit_status_for_create(errno), "%s", path);
		return;
	}
	if (asprintf(&parent, "%s/..", path) == -1)
		err(EX_OSERR, NULL);
	/* A directory that we may write but not read cannot be synced. */
	fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd == -1 ? errno != EACCES : fsdur_sync_dir(fd) == -1)
		err(exit_status(errno), "%s", parent);
	if (fd != -1)
		(void)close(fd);
	free(parent);
}

static int
open_listener(const struct options *options, const char *name,
    struct stat *socket_stats)
{
	char *path = make_replica_path(options->dir, options->id, name);
	int fd = sock_listen(path, 0600);

	if (fd == -1 && errno == EADDRINUSE)
		errx(EX_TEMPFAIL, "%s: a replica runs there already", path);
	if (fd == -1 || lstat(path, socket_stats) == -1)
		err(exit_status(errno), "%s", path);
	free(path);
	return fd;
}

static void
open_store(struct node *node)
{
	const struct options *options = node->options;
	char *path;

	make_durable_dir(options->dir);
	path = make_replica_path(options->dir, options->id, "");
	make_durable_dir(path);
	free(path);
	path = make_replica_path(options->dir, options->id, "data");
	make_durable_dir(path);
	if (regstore_open(&node->store, path, node->versions_max) == -1) {
		if (errno == EBUSY)
			errx(EX_TEMPFAIL, "%s: a replica runs there already",
			    path);
		err(exit_status(errno), "%s/log", path);
	}
	free(path);
	node->clock.last = regstore_newest_clock(node->store);
	if (regstore_truncated_bytes(node->store) > 0)
		log_warn("log-damaged removed-bytes=%ju",
		    (uintmax_t)regstore_truncated_bytes(node->store));
}

static void
init_replica(struct node *node, const struct options *options)
{
	uint32_t incarnation;
	char rest[32], name[8];

	if (getentropy(&incarnation, sizeof(incarnation)) == -1)
		err(EX_OSERR, "cannot get random bytes");
	node->options = options;
	node->id = options->id;
	node->replicas_cnt = options->replicas;
	node->versions_max = options->siblings ? DVV_VERSIONS_MAX : 1;
	node->seq = (uint64_t)incarnation << 32;
	for (unsigned int i = 1; i <= node->replicas_cnt; i++) {
		node->peers[i].conn.fd = -1;
		(void)snprintf(rest, sizeof(rest), "to/n%u.store", i);
		node->peers[i].path = options->links ?
		    make_replica_path(options->dir, options->id, rest) :
		    make_replica_path(options->dir, i, "store");
	}
	(void)snprintf(name, sizeof(name), "n%u", node->id);
	log_init(name, options->verbose ? LOG_LEVEL_DEBUG : LOG_LEVEL_WARN);
	open_store(node);
}

static void
shut_down_replica(struct node *node, const int listeners[LISTENERS],
    const struct stat socket_stats[LISTENERS])
{
	static const char *const names[LISTENERS] = { "store", "client" };

	for (size_t i = 0; i < LISTENERS; i++) {
		char *path = make_replica_path(node->options->dir, node->id,
		    names[i]);
		struct stat st;

		/*
		 * If the directory was replaced, the path may now name the
		 * socket of another replica.
		 */
		if (lstat(path, &st) == 0 &&
		    st.st_dev == socket_stats[i].st_dev &&
		    st.st_ino == socket_stats[i].st_ino)
			(void)unlink(path);
		free(path);
		(void)close(listeners[i]);
	}
	coordinator_release_ops(node);
	while (node->conns_cnt > 0)
		remove_connection(node, node->conns_cnt - 1);
	for (unsigned int i = 1; i <= node->replicas_cnt; i++) {
		conn_close(&node->peers[i].conn);
		free(node->peers[i].path);
	}
	regstore_close(node->store);
}

int
node_main(struct options *options, char *operands[])
{
	static struct node node;
	int listeners[LISTENERS];
	struct stat socket_stats[LISTENERS];
	struct mono wake;

	(void)operands;
	if (options->dir == NULL || options->id == 0)
		errx(EX_USAGE, "node: name a directory and a replica, as in: "
		    "cap-demo node -C store -i 1");
	if (options->id > options->replicas)
		errx(EX_USAGE, "node: there is no n%u among %u replicas; set "
		    "the number of replicas with -n", options->id,
		    options->replicas);
	init_replica(&node, options);
	listeners[0] = open_listener(options, "store", &socket_stats[0]);
	listeners[1] = open_listener(options, "client", &socket_stats[1]);
	signals_catch();
	ready_announce(options->quiet, options->ready_fd);
	while (signal_caught == 0) {
		wake = send_pings_and_digests(&node);
		commit_store_and_flush_conns(&node);
		poll_and_dispatch(&node, listeners, wake);
		coordinator_expire_ops(&node);
	}
	ready_notify_systemd("STOPPING=1");
	commit_store_and_flush_conns(&node);
	shut_down_replica(&node, listeners, socket_stats);
	if (signal_caught != SIGTERM)
		exit_by_signal((int)signal_caught);
	return EX_OK;
}
