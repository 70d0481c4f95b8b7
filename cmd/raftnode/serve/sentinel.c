/*
 * sentinel: emulate Redis Sentinel, so that clients find a working node.  They
 * take the nodes for Sentinels, and ask one after the other for the master.
 * Any node that has a leader can serve them, so it names itself, and no node
 * needs the client address of another.
 */

#include <sys/socket.h>

#include <fnmatch.h>
#include <netdb.h>
#include <string.h>

#include "serve.h"

/*
 * Clients are disconnected after this many election timeouts without a leader.
 */
#define LEADERLESS_ELECTIONS	4
/* A member counts as lost after this many election timeouts of silence. */
#define LOST_ELECTIONS		2
#define SWITCH_CHANNEL		"+switch-master"

struct address {
	char host[NI_MAXHOST], port[NI_MAXSERV];
};

static bool
knows_a_leader(const struct node *node)
{
	return consensus_get_leader(node->consensus) != 0;
}

/*
 * Use the address of --listen, or for a wildcard the one that the client used.
 */
static void
find_own_address(const struct conn *conn, struct address *address)
{
	const char *host = conn->node->options.listen + strlen("tcp:"),
	    *colon = strrchr(host, ':');
	int brackets = host[0] == '[';

	(void)snprintf(address->host, sizeof(address->host), "%.*s",
	    (int)(colon - host) - 2 * brackets, host + brackets);
	(void)strlcpy(address->port, colon + 1, sizeof(address->port));
	if (conn->local_address.sin6_family != 0 &&
	    address->host[strspn(address->host, "0.:")] == '\0')
		(void)getnameinfo((const struct sockaddr *)&conn->local_address,
		    sizeof(conn->local_address), address->host,
		    sizeof(address->host), NULL, 0, NI_NUMERICHOST);
}

static void
append_master_info(const struct conn *conn, const struct address *address,
    struct buf *buf)
{
	char others[24];
	const char *words[] = { "name", conn->node->options.master_name, "ip",
	    address->host, "port", address->port, "flags", "master",
	    "num-slaves", "0", "num-other-sentinels", others, "config-epoch",
	    "0" };
	size_t cnt = sizeof(words) / sizeof(words[0]);
	struct consensus_status status;

	consensus_get_status(conn->node->consensus, &status);
	(void)resp_int_arg(others, (int64_t)status.members_cnt - 1);
	redis_begin_map(conn, buf, cnt / 2);
	for (size_t i = 0; i < cnt; i++)
		node_check_alloc(resp_bulk(buf, words[i], strlen(words[i])));
}

void
sentinel_command(const struct request *request)
{
	struct conn *conn = request->conn;
	bool known = request->argc == 3 &&
	    resp_is(&request->argv[2], conn->node->options.master_name);
	bool master = knows_a_leader(conn->node);
	const char *text = "";
	struct buf buf = { 0 };
	struct address address = { 0 };

	find_own_address(conn, &address);
	if (resp_is(&request->argv[1], "MASTERS")) {
		node_check_alloc(resp_array(&buf, master));
		if (master)
			append_master_info(conn, &address, &buf);
	} else if (resp_is(&request->argv[1], "GET-MASTER-ADDR-BY-NAME")) {
		if (known && master)
			node_check_alloc(resp_put_argv(&buf,
			    (struct resp_arg[]){ resp_str_arg(address.host),
			    resp_str_arg(address.port) }, 2));
		else
			text = "*-1\r\n";
	} else if (request->argc == 3 && !known) {
		text = "-ERR No such master with that name\r\n";
	} else if (known && resp_is(&request->argv[1], "MASTER")) {
		if (master)
			append_master_info(conn, &address, &buf);
		else
			text = "-" FORWARD_NO_LEADER "\r\n";
	} else if (resp_is(&request->argv[1], "SENTINELS") ||
	    resp_is(&request->argv[1], "REPLICAS") ||
	    resp_is(&request->argv[1], "SLAVES")) {
		text = "*0\r\n";
	} else {
		text = "-ERR unknown subcommand of SENTINEL\r\n";
	}
	node_check_alloc(buf_put_str(&buf, text));
	conn_reply_buf(conn, &buf);
}

void
sentinel_role(const struct request *request)
{
	conn_reply_raw(request->conn, knows_a_leader(request->conn->node) ?
	    "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n" :
	    "*5\r\n$5\r\nslave\r\n$1\r\n?\r\n:0\r\n$7\r\nconnect\r\n:-1\r\n");
}

static void
subscribe_if_pattern_matches(struct conn *conn, const struct resp_arg *pattern)
{
	char text[sizeof(conn->pattern)] = "";

	if (pattern->len >= sizeof(text))
		return;
	memcpy(text, pattern->data, pattern->len);
	if (fnmatch(text, SWITCH_CHANNEL, 0) == 0)
		memcpy(conn->pattern, text, sizeof(text));
}

static void
begin_pubsub_message(const struct conn *conn, struct buf *buf, const char *kind,
    int parts)
{
	node_check_alloc(
	    buf_printf(buf, "%c%d\r\n", conn->resp3 ? '>' : '*', parts));
	reply_text(buf, kind);
}

/* Any channel is accepted, but only SWITCH_CHANNEL ever has a message. */
void
sentinel_subscribe(const struct request *request)
{
	bool by_name = resp_is(request->argv, "SUBSCRIBE");
	struct conn *conn = request->conn;
	struct buf buf = { 0 };

	for (size_t i = 1; i < request->argc; i++) {
		if (by_name)
			conn->subscribed |= resp_is(&request->argv[i],
			    SWITCH_CHANNEL);
		else
			subscribe_if_pattern_matches(conn, &request->argv[i]);
		begin_pubsub_message(conn, &buf,
		    by_name ? "subscribe" : "psubscribe", 3);
		reply_bytes(&buf, request->argv[i].data, request->argv[i].len);
		reply_number(&buf, (int64_t)i);
	}
	conn_reply_buf(conn, &buf);
}

/* The address of the old master is not known here, and clients ignore it. */
static void
publish_switch_master(struct conn *conn, bool by_name)
{
	struct buf buf = { 0 }, text = { 0 };
	struct address own = { 0 };

	find_own_address(conn, &own);
	node_check_alloc(buf_printf(&text, "%s 0.0.0.0 0 %s %s",
	    conn->node->options.master_name, own.host, own.port));
	if (by_name) {
		begin_pubsub_message(conn, &buf, "message", 3);
	} else {
		begin_pubsub_message(conn, &buf, "pmessage", 4);
		reply_text(&buf, conn->pattern);
	}
	reply_text(&buf, SWITCH_CHANNEL);
	reply_bytes(&buf, text.data, text.len);
	buf_release(&text);
	conn_reply_buf(conn, &buf);
}

/* Return a bit for each member from which this leader receives nothing. */
static uint64_t
find_silent_members(const struct node *node,
    const struct consensus_members *members)
{
	int64_t limit_ms = LOST_ELECTIONS * node->options.election_ms;
	uint64_t lost = 0;

	for (size_t i = 0; i < members->cnt; i++) {
		uint64_t id = members->list[i].id;
		int64_t silence_ms = consensus_silence_ms(node->consensus, id);

		if (id == node->options.id)
			continue;
		if (silence_ms == -1 || silence_ms >= limit_ms)
			lost |= UINT64_C(1) << i;
	}
	return lost;
}

/* Has a member fallen silent, or been removed, since the last call? */
static bool
detect_newly_lost_member(const struct node *node)
{
	static uint64_t known_lost;
	static size_t known_cnt;
	struct consensus_members members;
	uint64_t lost;
	bool has_changed;

	consensus_get_members(node->consensus, false, &members);
	if (!consensus_is_serving(node->consensus)) {
		known_lost = 0;
		if (members.cnt > known_cnt)
			known_cnt = members.cnt;
		return false;
	}
	/* A new or stalled leader cannot know yet which members are silent. */
	if (node_was_stalled(node) ||
	    mono_now().ns / 1000000 - node->listening_since_ms <
	    node->options.election_ms)
		return false;
	lost = find_silent_members(node, &members);
	has_changed = (lost & ~known_lost) != 0 || members.cnt < known_cnt;
	known_lost = lost;
	known_cnt = members.cnt;
	return has_changed;
}

/*
 * Some clients ask for the master once, and then only listen to all Sentinels.
 * Any node may be their master, and only the leader notices the loss of any
 * node.  So the leader then announces itself as the new master.
 */
void
sentinel_publish_if_member_lost(struct node *node)
{
	struct conn *conn;

	if (node->options.master_name == NULL ||
	    !detect_newly_lost_member(node))
		return;
	for (conn = LIST_FIRST(&node->conns); conn != NULL;
	    conn = LIST_NEXT(conn, entry)) {
		if (conn->subscribed)
			publish_switch_master(conn, true);
		if (conn->pattern[0] != '\0')
			publish_switch_master(conn, false);
	}
}

/*
 * Of two fields with one name, raftctl reads the first, and Redis's clients the
 * last.
 */
void
sentinel_append_info(const struct node *node, struct buf *out)
{
	if (node->options.master_name != NULL)
		node_check_alloc(
		    buf_printf(out, "\r\n# Replication\r\nrole:%s\r\n",
		    knows_a_leader(node) ? "master" : "slave"));
}

/*
 * Most clients look for a new master only after a disconnect.  Clients that
 * connect later have chosen this leaderless node on purpose, and may stay.
 */
void
sentinel_disconnect_if_leaderless(struct node *node)
{
	static struct mono deadline;
	static uint64_t last_id;
	static bool is_leaderless;

	if (node->options.master_name == NULL || knows_a_leader(node)) {
		is_leaderless = false;
	} else if (!is_leaderless) {
		is_leaderless = true;
		deadline = mono_after(
		    LEADERLESS_ELECTIONS * node->options.election_ms * 1000000);
		last_id = UINT64_MAX;
	} else if (mono_passed(deadline)) {
		if (last_id == UINT64_MAX)
			last_id = node->next_conn;
		for (struct conn *conn = LIST_FIRST(&node->conns), *next;
		    conn != NULL; conn = next) {
			next = LIST_NEXT(conn, entry);
			if (conn->local_address.sin6_family != 0 &&
			    conn->id <= last_id && conn->active_cnt == 0)
				conn_close(conn);
		}
	}
}
