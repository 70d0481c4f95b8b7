/* info: the text of INFO, and the list of members. */

#include <inttypes.h>
#include <string.h>

#include "serve.h"
#include "lib/base/exits.h"

/*
 * Client libraries choose commands by this version, whose behaviour we match.
 */
#define REDIS_VERSION	"7.0.0"

static const char *const roles[] = { [CONSENSUS_SPARE] = "spare",
    [CONSENSUS_LEARNER] = "learner", [CONSENSUS_VOTER] = "voter" };

static const char *
get_role_name(const struct node *node, const struct consensus_status *status)
{
	if (consensus_is_leader(node->consensus))
		return "leader";
	if (!status->voter)
		return "learner";
	return status->candidate ? "candidate" : "follower";
}

static void
append_peer_progress(const struct node *node, uint64_t id, uint64_t last,
    struct buf *out)
{
	struct consensus_progress progress;

	if (id == node->options.id ||
	    !consensus_get_progress(node->consensus, id, &progress))
		return;
	(void)buf_printf(out,
	    "peer_n%" PRIu64 ":match=%" PRIu64 ",lag=%" PRIu64
	    ",heard_ms=%" PRId64 "\r\n",
	    id, progress.match, last - progress.match,
	    consensus_silence_ms(node->consensus, id));
	if (progress.stuck)
		(void)buf_printf(out, "stuck_n%" PRIu64 ":1\r\n", id);
}

static void
append_log_tail(struct node *node, struct buf *out)
{
	struct consensus_log_tail end;
	const struct consensus_drop *drop = &end.dropped;

	consensus_get_log_tail(node->consensus, &end);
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
append_raft_section(struct node *node, struct buf *out)
{
	uint64_t leader = consensus_get_leader(node->consensus);
	struct consensus_members members;
	struct consensus_status status;

	consensus_get_members(node->consensus, false, &members);
	consensus_get_status(node->consensus, &status);
	(void)buf_printf(out,
	    "# Raft\r\nid:n%" PRIu64 "\r\ncluster:%s\r\n"
	    "role:%s\r\nleader:",
	    node->options.id, node->disk.cluster.name,
	    get_role_name(node, &status));
	if (leader != 0)
		(void)buf_printf(out, "n%" PRIu64, leader);
	(void)buf_printf(out,
	    "\r\nterm:%" PRIu64 "\r\nvoted_for:%" PRIu64 "\r\ncommit:%" PRIu64
	    "\r\napplied:%" PRIu64 "\r\nlast:%" PRIu64
	    "\r\nserving:%d\r\nvoters:%u\r\nquorum:%u\r\nmembers:",
	    status.term, status.voted_for, status.commit, status.applied,
	    status.last, consensus_is_serving(node->consensus),
	    status.voters_cnt, status.voters_cnt / 2 + 1);
	for (size_t i = 0; i < members.cnt; i++)
		(void)buf_printf(out, "%sn%" PRIu64 "=%s", i > 0 ? "," : "",
		    members.list[i].id, roles[members.list[i].role]);
	(void)buf_printf(out,
	    "\r\nfsync_p99_us:%" PRId64 "\r\nsnapshots:%d\r\n"
	    "election_ms:%" PRId64 "\r\ndisk_wait_ms:%" PRId64
	    "\r\nsnapshot_error:%s\r\n",
	    consensus_sync_p99_ns(node->consensus) / 1000,
	    !node->disk.no_snapshots, node->options.election_ms,
	    status.disk_wait_ms, snapshot_command_get_error());
	(void)buf_printf(out, "pre_vote:%d\r\nterm_is_led:%d\r\n",
	    status.pre_vote, status.term_is_led);
	append_log_tail(node, out);
	(void)buf_printf(out, "peer_keys:%s\r\npeer_plain:%d\r\n",
	    keys_format_names(trust_get_keys()),
	    node->disk.cluster.address[0] != '\0' &&
	    trust_allows_plain_peers());
	if (!trust_allows_plain_clients())
		(void)buf_printf(out, "certificate_expiry:%" PRId64 "\r\n",
		    tls_get_expiry());
	for (size_t i = 0; i < members.cnt; i++)
		append_peer_progress(node, members.list[i].id, status.last,
		    out);
}

void
info_format_text(struct node *node, struct buf *out)
{
	struct fsm_info info;

	fsm_get_info(node->fsm, &info);
	(void)buf_printf(out, "# Server\r\nserver:raftnode\r\nversion:%s\r\n"
	    "redis_version:" REDIS_VERSION "\r\n"
	    "process_id:%d\r\n\r\n", VERSION, (int)uv_os_getpid());
	append_raft_section(node, out);
	(void)buf_printf(out,
	    "digest:%016" PRIx64 "\r\nentries:%" PRIu64
	    "\r\n\r\n# State\r\nlevel:%" PRIu64 "\r\nrevision:%" PRIu64
	    "\r\nkeys:%" PRIu64 "\r\nlocks:%" PRIu64 "\r\nsessions:%" PRIu64
	    "\r\nbytes:%" PRIu64 "\r\ntoken:%" PRIu64 "\r\nwatch_first:%" PRIu64
	    "\r\ntail_first:%" PRIu64 "\r\ntail_next:%" PRIu64
	    "\r\nclock_ms:%" PRId64 "\r\n\r\n",
	    info.digest, info.batches, info.level, info.rev, info.keys,
	    info.locks, info.sessions, info.bytes, info.token, info.watch_first,
	    info.tail_first, info.tail_next, info.clock_ms);
	node_check_alloc(buf_printf(out,
	    "# Clients\r\nconnected_clients:%zu\r\n"
	    "waiting:%zu\r\ncommands:%" PRIu64 "\r\noutput_bytes:%" PRIu64
	    "\r\ndisk_full:%d\r\n",
	    node->conns_cnt, node->blocked_cnt, node->commands, node->out_bytes,
	    node->disk.full));
	node_check_alloc(buf_put_str(out, "\r\n# Keyspace\r\n"));
	if (info.keys > 0)
		node_check_alloc(buf_printf(out,
		    "db0:keys=%" PRIu64 ",expires=%" PRIu64 ",avg_ttl=0\r\n",
		    info.keys, info.expiring));
}

/*
 * Reply to MEMBER LIST with [[id, role, address] ...].  Only committed members
 * are listed, because an uncommitted change may still be lost.
 */
void
info_format_members(struct node *node, struct buf *out)
{
	struct consensus_members members;
	char id[32];

	consensus_get_members(node->consensus, true, &members);
	reply_array(out, members.cnt);
	for (size_t i = 0; i < members.cnt; i++) {
		const char *role = roles[members.list[i].role],
		    *address = members.list[i].address;

		(void)snprintf(id, sizeof(id), "n%" PRIu64, members.list[i].id);
		reply_array(out, 3);
		reply_text(out, id);
		reply_text(out, role);
		reply_text(out, address);
	}
}
