/*
 * sentinel: how clients of Redis find a node that works.  They take the nodes
 * for Sentinels, and ask one after the other for the master.  Any node that has
 * a leader can serve them, so it names itself, and no node needs the client
 * address of another.
 */

#include <sys/socket.h>

#include <fnmatch.h>
#include <netdb.h>
#include <string.h>

#include "serve.h"

#define LONELY_ELECTIONS	4	/* timeouts without a leader */
#define LOST_ELECTIONS		2	/* timeouts that a member is silent */
#define SWITCH_CHANNEL		"+switch-master"

struct address {
	char host[NI_MAXHOST], port[NI_MAXSERV];
};

static bool
is_master(const struct node *n)
{
	return consensus_get_leader(n->consensus) != 0;
}

/*
 * That of --listen, "tcp:HOST:PORT"; for a wildcard, the one that the client
 * has called.
 */
static void
own_address(const struct conn *c, struct address *a)
{
	const char *host = c->node->o.listen + strlen("tcp:"),
	    *colon = strrchr(host, ':');
	int brackets = host[0] == '[';

	(void)snprintf(a->host, sizeof(a->host), "%.*s",
	    (int)(colon - host) - 2 * brackets, host + brackets);
	(void)strlcpy(a->port, colon + 1, sizeof(a->port));
	if (c->called.sin6_family != 0 &&
	    a->host[strspn(a->host, "0.:")] == '\0')
		(void)getnameinfo((const struct sockaddr *)&c->called,
		    sizeof(c->called), a->host, sizeof(a->host), NULL, 0,
		    NI_NUMERICHOST);
}

static void
put_master(const struct conn *c, const struct address *a, struct buf *b)
{
	char others[24];
	const char *words[] = { "name", c->node->o.master_name, "ip", a->host,
	    "port", a->port, "flags", "master", "num-slaves", "0",
	    "num-other-sentinels", others, "config-epoch", "0" };
	size_t cnt = sizeof(words) / sizeof(words[0]);
	struct consensus_status s;

	consensus_get_status(c->node->consensus, &s);
	(void)resp_decimal(others, (int64_t)s.members_cnt - 1);
	redis_map(c, b, cnt / 2);
	for (size_t i = 0; i < cnt; i++)
		node_must(resp_bulk(b, words[i], strlen(words[i])));
}

void
sentinel_command(const struct request *q)
{
	struct conn *c = q->conn;
	bool known = q->argc == 3 &&
	    resp_is(&q->argv[2], c->node->o.master_name);
	bool master = is_master(c->node);
	const char *text = "";
	struct buf b = { 0 };
	struct address a = { 0 };

	own_address(c, &a);
	if (resp_is(&q->argv[1], "MASTERS")) {
		node_must(resp_array(&b, master));
		if (master)
			put_master(c, &a, &b);
	} else if (resp_is(&q->argv[1], "GET-MASTER-ADDR-BY-NAME")) {
		if (known && master)
			node_must(resp_command(&b,
			    (struct resp_arg[]){ resp_word(a.host),
			    resp_word(a.port) }, 2));
		else
			text = "*-1\r\n";
	} else if (q->argc == 3 && !known) {
		text = "-ERR No such master with that name\r\n";
	} else if (known && resp_is(&q->argv[1], "MASTER")) {
		if (master)
			put_master(c, &a, &b);
		else
			text = "-" FORWARD_NO_LEADER "\r\n";
	} else if (resp_is(&q->argv[1], "SENTINELS") ||
	    resp_is(&q->argv[1], "REPLICAS") ||
	    resp_is(&q->argv[1], "SLAVES")) {
		text = "*0\r\n";
	} else {
		text = "-ERR unknown subcommand of SENTINEL\r\n";
	}
	node_must(buf_put_str(&b, text));
	conn_send(c, &b);
}

void
sentinel_role(const struct request *q)
{
	conn_text(q->conn, is_master(q->conn->node) ?
	    "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n" :
	    "*5\r\n$5\r\nslave\r\n$1\r\n?\r\n:0\r\n$7\r\nconnect\r\n:-1\r\n");
}

static void
note_pattern(struct conn *c, const struct resp_arg *pattern)
{
	char text[sizeof(c->pattern)] = "";

	if (pattern->len >= sizeof(text))
		return;
	memcpy(text, pattern->data, pattern->len);
	if (fnmatch(text, SWITCH_CHANNEL, 0) == 0)
		memcpy(c->pattern, text, sizeof(text));
}

static void
begin_message(const struct conn *c, struct buf *b, const char *kind, int parts)
{
	node_must(buf_printf(b, "%c%d\r\n", c->resp3 ? '>' : '*', parts));
	reply_text(b, kind);
}

/* Any channel is accepted, but only SWITCH_CHANNEL ever has a message. */
void
sentinel_subscribe(const struct request *q)
{
	bool by_name = resp_is(q->argv, "SUBSCRIBE");
	struct conn *c = q->conn;
	struct buf b = { 0 };

	for (size_t i = 1; i < q->argc; i++) {
		if (by_name)
			c->subscribed |= resp_is(&q->argv[i], SWITCH_CHANNEL);
		else
			note_pattern(c, &q->argv[i]);
		begin_message(c, &b, by_name ? "subscribe" : "psubscribe", 3);
		reply_bytes(&b, q->argv[i].data, q->argv[i].len);
		reply_number(&b, (int64_t)i);
	}
	conn_send(c, &b);
}

/* The address of the old master is not known here, and clients ignore it. */
static void
publish_switch(struct conn *c, bool by_name)
{
	struct buf b = { 0 }, text = { 0 };
	struct address own = { 0 };

	own_address(c, &own);
	node_must(buf_printf(&text, "%s 0.0.0.0 0 %s %s",
	    c->node->o.master_name, own.host, own.port));
	if (by_name) {
		begin_message(c, &b, "message", 3);
	} else {
		begin_message(c, &b, "pmessage", 4);
		reply_text(&b, c->pattern);
	}
	reply_text(&b, SWITCH_CHANNEL);
	reply_bytes(&b, text.data, text.len);
	buf_release(&text);
	conn_send(c, &b);
}

/* Returns a bit for each member that this leader no longer hears. */
static uint64_t
find_lost_members(const struct node *n, const struct consensus_members *members)
{
	int64_t limit_ms = LOST_ELECTIONS * n->o.election_ms;
	uint64_t lost = 0;

	for (size_t i = 0; i < members->cnt; i++) {
		uint64_t id = members->list[i].id;
		int64_t silence_ms = consensus_silence_ms(n->consensus, id);

		if (id == n->o.id)
			continue;
		if (silence_ms == -1 || silence_ms >= limit_ms)
			lost |= UINT64_C(1) << i;
	}
	return lost;
}

/* Has a member fallen silent, or been removed, since the last call? */
static bool
has_lost_member(const struct node *n)
{
	static uint64_t known_lost;
	static size_t known_cnt;
	struct consensus_members members;
	uint64_t lost;
	bool news;

	consensus_get_members(n->consensus, false, &members);
	if (!consensus_is_serving(n->consensus)) {
		known_lost = 0;
		if (members.cnt > known_cnt)
			known_cnt = members.cnt;
		return false;
	}
	/* A leader that is new, or has stood still, must listen first. */
	if (node_hung(n) ||
	    mono_now().ns / 1000000 - n->hearing_ms < n->o.election_ms)
		return false;
	lost = find_lost_members(n, &members);
	news = (lost & ~known_lost) != 0 || members.cnt < known_cnt;
	known_lost = lost;
	known_cnt = members.cnt;
	return news;
}

/*
 * Some clients ask for the master once, and then only listen to all Sentinels.
 * Any node may be their master, and only the leader notices the loss of any
 * node.  So it then calls all of them to itself.
 */
void
sentinel_sweep(struct node *n)
{
	struct conn *c;

	if (n->o.master_name == NULL || !has_lost_member(n))
		return;
	for (c = LIST_FIRST(&n->conns); c != NULL; c = LIST_NEXT(c, entry)) {
		if (c->subscribed)
			publish_switch(c, true);
		if (c->pattern[0] != '\0')
			publish_switch(c, false);
	}
}

/*
 * Of two fields with one name, raftctl reads the first, and Redis's clients the
 * last.
 */
void
sentinel_info(const struct node *n, struct buf *out)
{
	if (n->o.master_name != NULL)
		node_must(buf_printf(out, "\r\n# Replication\r\nrole:%s\r\n",
		    is_master(n) ? "master" : "slave"));
}

/*
 * Most clients ask again only when their connection ends.  Those that connect
 * after the node has stopped naming itself know what they do, and may stay.
 */
void
sentinel_turn(struct node *n)
{
	static struct mono patience;
	static uint64_t last_id;
	static bool lonely;

	if (n->o.master_name == NULL || is_master(n)) {
		lonely = false;
	} else if (!lonely) {
		lonely = true;
		patience = mono_after(
		    LONELY_ELECTIONS * n->o.election_ms * 1000000);
		last_id = UINT64_MAX;
	} else if (mono_passed(patience)) {
		if (last_id == UINT64_MAX)
			last_id = n->next_conn;
		for (struct conn *c = LIST_FIRST(&n->conns), *next; c != NULL;
		    c = next) {
			next = LIST_NEXT(c, entry);
			if (c->called.sin6_family != 0 && c->id <= last_id &&
			    c->soon_cnt == 0)
				conn_close(c);
		}
	}
}
