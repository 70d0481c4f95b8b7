/* info: the text of INFO, and the list of members. */

#include <inttypes.h>
#include <string.h>

#include "serve.h"
#include "lib/base/exits.h"

/* Libraries choose their commands by it; ours behave as in that version. */
#define REDIS_VERSION	"7.0.0"

static const char *const roles[] = { [CONSENSUS_SPARE] = "spare",
    [CONSENSUS_LEARNER] = "learner", [CONSENSUS_VOTER] = "voter" };

static const char *
own_role(const struct node *n, const struct consensus_status *s)
{
	if (consensus_is_leader(n->consensus))
		return "leader";
	if (!s->voter)
		return "learner";
	return s->candidate ? "candidate" : "follower";
}

/* How far another member is, as a leader knows. */
static void
put_peer(const struct node *n, uint64_t id, uint64_t last, struct buf *out)
{
	struct consensus_progress p;

	if (id == n->o.id || !consensus_get_progress(n->consensus, id, &p))
		return;
	(void)buf_printf(out, "peer_n%" PRIu64 ":match=%" PRIu64 ",lag=%" PRIu64
	    ",heard_ms=%" PRId64 "\r\n", id, p.match, last - p.match,
	    consensus_silence_ms(n->consensus, id));
	if (p.stuck)
		(void)buf_printf(out, "stuck_n%" PRIu64 ":1\r\n", id);
}

static void
put_log_end(struct node *n, struct buf *out)
{
	struct consensus_log_tail end;
	const struct consensus_drop *drop = &end.dropped;

	consensus_get_log_tail(n->consensus, &end);
	(void)buf_put_str(out, "last_terms:");
	for (size_t i = 0; i < end.cnt; i++)
		(void)buf_printf(out, "%s%" PRIu64, i > 0 ? "," : "",
		    end.terms[i]);
	(void)buf_printf(out, "\r\ndropped_first:%" PRIu64
	    "\r\ndropped_last:%" PRIu64 "\r\ndropped_first_term:%" PRIu64
	    "\r\ndropped_last_term:%" PRIu64 "\r\n", drop->first, drop->last,
	    drop->first_term, drop->last_term);
}

static void
put_raft(struct node *n, struct buf *out)
{
	uint64_t leader = consensus_get_leader(n->consensus);
	struct consensus_members m;
	struct consensus_status s;

	consensus_get_members(n->consensus, false, &m);
	consensus_get_status(n->consensus, &s);
	(void)buf_printf(out,
	    "# Raft\r\nid:n%" PRIu64 "\r\ncluster:%s\r\n"
	    "role:%s\r\nleader:",
	    n->o.id, n->disk.cluster.name, own_role(n, &s));
	if (leader != 0)
		(void)buf_printf(out, "n%" PRIu64, leader);
	(void)buf_printf(out,
	    "\r\nterm:%" PRIu64 "\r\nvoted_for:%" PRIu64 "\r\ncommit:%" PRIu64
	    "\r\napplied:%" PRIu64 "\r\nlast:%" PRIu64
	    "\r\nserving:%d\r\nvoters:%u\r\nquorum:%u\r\nmembers:",
	    s.term, s.voted_for, s.commit, s.applied, s.last,
	    consensus_is_serving(n->consensus), s.voters_cnt,
	    s.voters_cnt / 2 + 1);
	for (size_t i = 0; i < m.cnt; i++)
		(void)buf_printf(out, "%sn%" PRIu64 "=%s", i > 0 ? "," : "",
		    m.list[i].id, roles[m.list[i].role]);
	(void)buf_printf(out,
	    "\r\nfsync_p99_us:%" PRId64 "\r\nsnapshots:%d\r\n"
	    "election_ms:%" PRId64 "\r\ndisk_wait_ms:%" PRId64
	    "\r\nsnapshot_error:%s\r\n",
	    consensus_sync_p99_ns(n->consensus) / 1000, !n->disk.no_snapshots,
	    n->o.election_ms, s.disk_wait_ms, compact_error());
	(void)buf_printf(out, "pre_vote:%d\r\nterm_is_led:%d\r\n",
	    s.pre_vote, s.term_is_led);
	put_log_end(n, out);
	(void)buf_printf(out, "peer_keys:%s\r\npeer_plain:%d\r\n",
	    keys_format_names(trust_keys()),
	    n->disk.cluster.address[0] != '\0' && trust_plain_peers());
	if (!trust_plain_clients())
		(void)buf_printf(out, "certificate_expiry:%" PRId64 "\r\n",
		    tls_get_expiry());
	for (size_t i = 0; i < m.cnt; i++)
		put_peer(n, m.list[i].id, s.last, out);
}

void
info_text(struct node *n, struct buf *out)
{
	struct fsm_info i;

	fsm_get_info(n->fsm, &i);
	(void)buf_printf(out, "# Server\r\nserver:raftnode\r\nversion:%s\r\n"
	    "redis_version:" REDIS_VERSION "\r\n"
	    "process_id:%d\r\n\r\n", VERSION, (int)uv_os_getpid());
	put_raft(n, out);
	(void)buf_printf(out,
	    "digest:%016" PRIx64 "\r\nentries:%" PRIu64
	    "\r\n\r\n# State\r\nlevel:%" PRIu64 "\r\nrevision:%" PRIu64
	    "\r\nkeys:%" PRIu64 "\r\nlocks:%" PRIu64 "\r\nsessions:%" PRIu64
	    "\r\nbytes:%" PRIu64 "\r\ntoken:%" PRIu64 "\r\nwatch_first:%" PRIu64
	    "\r\ntail_first:%" PRIu64 "\r\ntail_next:%" PRIu64
	    "\r\nclock_ms:%" PRId64 "\r\n\r\n",
	    i.digest, i.batches, i.level, i.rev, i.keys, i.locks, i.sessions,
	    i.bytes, i.token, i.watch_first, i.tail_first, i.tail_next,
	    i.clock_ms);
	node_must(buf_printf(out, "# Clients\r\nconnected_clients:%zu\r\n"
	    "waiting:%zu\r\ncommands:%" PRIu64 "\r\noutput_bytes:%" PRIu64
	    "\r\ndisk_full:%d\r\n", n->conns_cnt, n->parks_cnt, n->commands,
	    n->out_bytes, n->disk.full));
	node_must(buf_put_str(out, "\r\n# Keyspace\r\n"));
	if (i.keys > 0)
		node_must(buf_printf(out, "db0:keys=%" PRIu64 ",expires=%"
		    PRIu64 ",avg_ttl=0\r\n", i.keys, i.expiring));
}

/*
 * [[id, role, address] ...]; the address is nK in the file system.  A change
 * that is not committed may still be lost.
 */
void
info_members(struct node *n, struct buf *out)
{
	struct consensus_members m;
	char id[32];

	consensus_get_members(n->consensus, true, &m);
	reply_array(out, m.cnt);
	for (size_t i = 0; i < m.cnt; i++) {
		const char *role = roles[m.list[i].role],
		    *address = m.list[i].address;

		(void)snprintf(id, sizeof(id), "n%" PRIu64, m.list[i].id);
		reply_array(out, 3);
		reply_text(out, id);
		reply_text(out, role);
		reply_text(out, address);
	}
}
