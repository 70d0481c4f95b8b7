/*
 * status: print the state of each node, and whether the cluster has a quorum.
 */

#include <err.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "prometheus_metrics.h"
#include "verbs.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "cmd/raftctl/client/cluster_view.h"
#include "cmd/raftctl/monitor/monitor.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/sock.h"
#include "lib/raft/limits.h"

/* A follower must be silent for at least this long to count as cut off. */
#define SILENCE_MIN_MS	2000
/* A disk counts as hung if it has finished no write for this long. */
#define DISK_HANG_MS	5000
/* A lag of up to this many entries may only be writes that are in flight. */
#define LAG_MAX		128
#define EXPIRY_SOON_S	(INT64_C(14) * 24 * 3600)

#define NOT_RESOLVED	"no name server answers"
#define NOT_ASKED	"not every voter could be asked"
#define NOT_KNOWN	"not known whether the cluster works: %s\n"

/* Only the start of the digest is shown, so that a row fits in 79 columns. */
#define ROW_FORMAT	"%-5s %-10s %5s %5s %9s %9s %6s %6s %7s %.8s\n"

/* --- one row for each node ----------------------------------------------- */

static struct json_writer *
build_node_json(const struct view *view, size_t i)
{
	static const char *const numbers[] = { "term", "voted_for", "commit",
	    "applied", "last", "fsync_p99_us", "certificate_expiry" };
	const char *info = view->info[i] == NULL ? NULL : view->info[i]->str;
	const char *heard;
	struct json_writer *json = ctl_json_begin();
	char buffer[128], id[32], keys[KEYS_NAMES_SIZE];
	int64_t lag = view_get_lag(view, i);
	uint64_t value;
	size_t j;

	(void)snprintf(id, sizeof(id), "n%" PRIu64, view->ids[i]);
	ctl_json_add_text(json, "node", id);
	if (info == NULL) {
		ctl_json_add_text(json, "role", view->why[i]);
		return json;
	}
	ctl_json_add_text(json, "role",
	    info_get_field(info, "role", buffer, sizeof(buffer)));
	for (j = 0; j < sizeof(numbers) / sizeof(numbers[0]); j++)
		if (num_u64(info_get_field(info, numbers[j], buffer,
		    sizeof(buffer)), 0, INT64_MAX, &value) == 0)
			json_add_int(json, numbers[j], (int64_t)value);
	if (lag >= 0)
		json_add_int(json, "lag", lag);
	heard = view_get_follower_text(view, view->ids[i], "heard_ms=", buffer);
	if (heard != NULL && *heard == '-')
		json_add_null(json, "heard_ms");
	else if (heard != NULL)
		json_add_int(json, "heard_ms", strtoll(heard, NULL, 10));
	if (num_u64(info_get_field(info, "revision", buffer, sizeof(buffer)), 0,
	    INT64_MAX, &value) == 0)
		json_add_int(json, "rev", (int64_t)value);
	ctl_json_add_text(json, "digest",
	    info_get_field(info, "digest", buffer, sizeof(buffer)));
	if (info_get_field(info, "peer_keys", keys, sizeof(keys))[0] != '\0')
		ctl_json_add_text(json, "peer_keys", keys);
	return json;
}

static void
print_node_row(const struct view *view, size_t i)
{
	const char *info = view->info[i] == NULL ? NULL : view->info[i]->str;
	const char *heard_ms;
	char id[32], lag[32] = "-", heard[32] = "-", buffer[128];
	char role[64], term[64], vote[64], commit[64], applied[64];
	char fsync[64], digest[64];
	int64_t lag_entries = view_get_lag(view, i);

	(void)snprintf(id, sizeof(id), "n%" PRIu64, view->ids[i]);
	if (info == NULL) {
		printf("%-5s %s\n", id, view->why[i]);
		return;
	}
	if (lag_entries >= 0)
		(void)snprintf(lag, sizeof(lag), "%" PRId64, lag_entries);
	heard_ms =
	    view_get_follower_text(view, view->ids[i], "heard_ms=", buffer);
	if (heard_ms != NULL && *heard_ms == '-')
		(void)strlcpy(heard, "never", sizeof(heard));
	else if (heard_ms != NULL)
		(void)snprintf(heard, sizeof(heard), "%.28sms", heard_ms);
	(void)info_get_field(info, "fsync_p99_us", fsync, sizeof(fsync) - 2);
	(void)strlcat(fsync, "us", sizeof(fsync));
	printf(ROW_FORMAT, id, info_get_field(info, "role", role, sizeof(role)),
	    info_get_field(info, "term", term, sizeof(term)),
	    info_get_field(info, "voted_for", vote, sizeof(vote)),
	    info_get_field(info, "commit", commit, sizeof(commit)),
	    info_get_field(info, "applied", applied, sizeof(applied)), lag,
	    heard, fsync,
	    info_get_field(info, "digest", digest, sizeof(digest)));
}

/* --- health and quorum --------------------------------------------------- */

/* Return a numeric field of INFO, or -1 if the node does not report it. */
static int64_t
get_optional_number(const char *info, const char *name)
{
	char buffer[32];
	uint64_t value;

	return num_u64(info_get_field(info, name, buffer, sizeof(buffer)), 0,
	    INT64_MAX, &value) == 0 ? (int64_t)value : -1;
}

/* Is the node's log shorter than what it has acknowledged to the leader? */
static bool
has_lost_entries(const struct view *view, size_t i)
{
	const char *info = view->info[i]->str;
	int64_t match = view_get_follower_int(view, view->ids[i], "match=");
	int64_t last = get_optional_number(info, "last");
	int64_t term = get_optional_number(info, "term");

	if (last < 0 || last >= match)
		return false;
	return term == get_optional_number(view->leader, "term");
}

static bool
has_different_members(const struct view *view, size_t i)
{
	char node_members[1024], leader_members[1024];

	if (view->leader == NULL)
		return false;
	(void)info_get_field(view->info[i]->str, "members", node_members,
	    sizeof(node_members));
	(void)info_get_field(view->leader, "members", leader_members,
	    sizeof(leader_members));
	return strcmp(node_members, leader_members) != 0;
}

/*
 * Compare the digests, because release 0.1 does not notice divergence itself.
 */
static bool
has_diverged(const struct view *view, size_t i)
{
	const char *info = view->info[i]->str;
	int64_t applied = get_optional_number(info, "applied");
	char digest[64];

	if (applied != get_optional_number(view->leader, "applied"))
		return false;
	(void)info_get_field(view->leader, "digest", digest, sizeof(digest));
	return !info_field_equals(info, "digest", digest);
}

/*
 * Query a differing node again, since its reply may be older than the leader's.
 */
static void
recheck_differing_nodes(struct client *client, struct view *view)
{
	for (size_t i = 0; i < view->cnt; i++) {
		if (view->info[i] == NULL || (!has_lost_entries(view, i) &&
		    !has_different_members(view, i)))
			continue;
		freeReplyObject(view->info[i]);
		view_query_node(client, view, i);
	}
}

/*
 * Does the leader report that replication to this node is stuck?  Even with a
 * small lag, the leader may no longer have the missing entries.
 */
static bool
is_replication_stuck(const struct view *view, size_t i)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "stuck_n%" PRIu64, view->ids[i]);
	return view->leader != NULL &&
	    info_field_equals(view->leader, name, "1");
}

static const char *
describe_lagging_node(const struct view *view, size_t i)
{
	if (view->info[i] != NULL &&
	    info_field_equals(view->info[i]->str, "snapshots", "0"))
		return "it has to catch up first, but can take no snapshots: "
		    "put its directory on a volume";
	return "it has to catch up first";
}

static bool
has_leader_lost_contact(const struct view *view, uint64_t id)
{
	int64_t silence_ms = view_get_follower_int(view, id, "heard_ms=");
	int64_t election_ms = get_optional_number(view->leader, "election_ms");

	/* A negative time means that the leader has never heard the node. */
	if (silence_ms < 0)
		return true;
	/* Older leaders report no election timeout; then no limit applies. */
	if (election_ms < 0)
		return false;
	return silence_ms > SILENCE_MIN_MS && silence_ms > 3 * election_ms;
}

/*
 * Return why the leader cannot rely on this running follower, or NULL if it
 * can.  The follower's own INFO may be missing.
 */
static const char *
find_replication_problem(const struct view *view, size_t i)
{
	uint64_t id = view->ids[i];
	char buffer[128];
	int64_t commit, last;

	if (view_get_follower_text(view, id, "heard_ms=", buffer) == NULL)
		return NULL;
	if (has_leader_lost_contact(view, id))
		return "the leader does not hear it";
	commit = get_optional_number(view->leader, "commit");
	if (view->info[i] == NULL) {
		int64_t match = view_get_follower_int(view, id, "match=");
		bool lags = match >= 0 && match + LAG_MAX < commit;

		if (lags || is_replication_stuck(view, i))
			return describe_lagging_node(view, i);
		return NULL;
	}
	/* A new leader overestimates the lag, so check the node's log too. */
	last = get_optional_number(view->info[i]->str, "last");
	if (view_get_follower_int(view, id, "lag=") > LAG_MAX && last >= 0 &&
	    last + LAG_MAX < commit)
		return describe_lagging_node(view, i);
	if (has_lost_entries(view, i))
		return "it has lost entries that it had acknowledged: "
		    "replace it";
	if (is_replication_stuck(view, i))
		return describe_lagging_node(view, i);
	if (last >= commit && has_different_members(view, i))
		return "its list of members differs; if that lasts, see "
		    "raftnode(8), Upgrades";
	if (has_diverged(view, i))
		return "its data differs from the leader's; see raftnode(8), "
		    "Upgrades and CAVEATS";
	return NULL;
}

static bool
certificate_expires_within(const char *info, int64_t seconds)
{
	int64_t expiry = get_optional_number(info, "certificate_expiry");

	return expiry != -1 && expiry <= time(NULL) + seconds;
}

static void
warn_of_certificate_expiry(uint64_t id, const char *info)
{
	time_t expiry = get_optional_number(info, "certificate_expiry");
	char date[64];
	struct tm tm;

	if (!certificate_expires_within(info, EXPIRY_SOON_S))
		return;
	(void)strftime(date, sizeof(date), "%F %R UTC", gmtime_r(&expiry, &tm));
	printf("warning: the certificate of n%" PRIu64 " is not valid after "
	    "%s\n", id, date);
}

/*
 * Return a warning about a healthy node, or NULL.  The text is valid until the
 * next call.
 */
static const char *
find_node_warning(const char *info)
{
	static char text[256];
	char field[128];

	if (certificate_expires_within(info, 0))
		return "its certificate has expired: renew it, and send SIGHUP";
	if (info_field_equals(info, "snapshots", "0"))
		return "it can take no snapshots: put its directory on a "
		    "volume";
	if (info_get_field(info, "snapshot_error", field,
	    sizeof(field))[0] != '\0') {
		(void)snprintf(text, sizeof(text),
		    "it cannot write a snapshot, so its log grows: %s", field);
		return text;
	}
	if (get_optional_number(info, "bytes") > FSM_STATE_MAX / 10 * 9)
		return "its data fills over 90% of the quota; at 100%, "
		    "new keys and locks are refused";
	if (info_field_equals(info, "level", ""))
		return "it runs an older release; new features wait for it";
	(void)info_get_field(info, "version", field, sizeof(field));
	if (strverscmp(field, VERSION) < 0)
		return "it runs an older release";
	return NULL;
}

/* A node that gives us no INFO can still be a healthy follower. */
static const char *
diagnose_silent_node(const struct view *view, size_t i, bool *is_healthy)
{
	int64_t silence_ms =
	    view_get_follower_int(view, view->ids[i], "heard_ms=");
	bool has_contact = silence_ms >= 0 && silence_ms <= RECENT_CONTACT_MS;
	bool is_too_old = view->why[i] == node_too_old;
	const char *problem;

	if (view->why[i] == node_down || (!has_contact && !is_too_old))
		return NULL;
	problem = find_replication_problem(view, i);
	*is_healthy = problem == NULL;
	if (problem != NULL || is_too_old)
		return problem;
	return "it does not answer here, but the leader hears it";
}

/*
 * Set *is_healthy if the node counts towards a majority.  Return a remark to
 * print about it, or NULL if its row says enough.
 */
static const char *
diagnose_node(const struct view *view, size_t i, bool *is_healthy)
{
	char buffer[128], leader[64];
	const char *info, *text;

	*is_healthy = false;
	if (view->info[i] == NULL)
		return diagnose_silent_node(view, i, is_healthy);
	info = view->info[i]->str;
	if (view_is_non_member(view, view->ids[i]))
		return "it is not a member, but it still runs";
	if (info_field_equals(info, "disk_full", "1"))
		return "its disk is full: make room on it";
	if (get_optional_number(info, "disk_wait_ms") > DISK_HANG_MS)
		return "its disk hangs: it cannot acknowledge writes";
	if (view->leader != NULL &&
	    strcmp(info_get_field(info, "leader", buffer, sizeof(buffer)),
	    info_get_field(view->leader, "id", leader, sizeof(leader))) != 0)
		return "it does not hear the leader";
	if ((text = find_replication_problem(view, i)) != NULL)
		return text;
	*is_healthy = true;
	return find_node_warning(info);
}

struct votes {
	unsigned int voters, majority, answering, healthy, unasked,
	    with_full_disk;
};

static struct votes
count_voters_by_health(const struct view *view)
{
	struct votes votes = { 0 };
	char members[1024], *rest = members, *member;
	uint64_t id;
	size_t i;
	bool is_healthy;

	(void)info_get_field(view->best_info, "members", members,
	    sizeof(members));
	while ((member = strsep(&rest, ",")) != NULL) {
		size_t len = strcspn(member, "=");

		if (strcmp(member + len, "=voter") != 0)
			continue;
		votes.voters++;
		member[len] = '\0';
		for (i = 0; i < view->cnt; i++)
			if (cluster_parse_id(member, &id) == 0 &&
			    id == view->ids[i]) {
				(void)diagnose_node(view, i, &is_healthy);
				votes.answering += is_healthy ||
				    view->info[i] != NULL ||
				    view->why[i] == node_too_old;
				votes.healthy += is_healthy;
				votes.unasked += view->info[i] == NULL &&
				    view->why[i] == node_unasked;
				votes.with_full_disk += view->info[i] != NULL &&
				    info_field_equals(view->info[i]->str,
				    "disk_full", "1");
			}
	}
	votes.majority = votes.voters / 2 + 1;
	return votes;
}

/* Return why we cannot tell whether the cluster works, or NULL if we can. */
static const char *
explain_unknown_state(const struct view *view, const struct votes *votes)
{
	if (votes->voters == 0)
		return CTL_NO_MEMBERS;
	if (votes->unasked > 0 &&
	    votes->healthy + votes->unasked >= votes->majority &&
	    (votes->healthy < votes->majority || !view->has_leader))
		return NOT_ASKED;
	return NULL;
}

/*
 * Is any node missing or unhealthy, or would one more failure lose the quorum?
 */
static bool
is_cluster_degraded(const struct view *view, const struct votes *votes)
{
	bool is_healthy;

	for (size_t i = 0; i < view->cnt; i++)
		if (diagnose_node(view, i, &is_healthy) != NULL || !is_healthy)
			return true;
	return votes->healthy <= votes->majority;
}

static void
print_quorum_json(const struct view *view, const struct votes *votes)
{
	struct json_writer *json = ctl_json_begin();

	json_add_int(json, "voters", votes->voters);
	json_add_int(json, "majority", votes->majority);
	json_add_int(json, "answer", votes->healthy);
	json_add_int(json, "leaders", view->has_leader);
	if (explain_unknown_state(view, votes) != NULL)
		ctl_json_add_text(json, "unknown",
		    explain_unknown_state(view, votes));
	ctl_json_print_line(json);
}

static void
print_remarks_and_quorum(const struct view *view, const struct votes *votes)
{
	const char *why;
	size_t i;
	bool is_healthy;

	for (i = 0; i < view->cnt; i++) {
		if ((why = diagnose_node(view, i, &is_healthy)) != NULL)
			printf("n%" PRIu64 ": %s\n", view->ids[i], why);
		if (view->info[i] != NULL &&
		    info_field_equals(view->info[i]->str, "peer_plain", "1"))
			printf("warning: "
			    "n%" PRIu64 " accepts plain TCP from other nodes; "
			    "see raft-machines(7)\n", view->ids[i]);
		if (view->info[i] != NULL)
			warn_of_certificate_expiry(view->ids[i],
			    view->info[i]->str);
	}
	if ((why = explain_unknown_state(view, votes)) != NULL) {
		printf(NOT_KNOWN, why);
		return;
	}
	printf("%u voter%s, a majority is %u, %u answer", votes->voters,
	    votes->voters == 1 ? "" : "s", votes->majority, votes->answering);
	if (votes->healthy < votes->answering)
		printf(", %u count", votes->healthy);
	printf(": ");
	if (votes->healthy < votes->majority &&
	    votes->healthy + votes->with_full_disk >= votes->majority)
		printf("too few have room on their disks\n");
	else if (votes->healthy < votes->majority)
		printf("nothing can be decided\n");
	else if (!view->has_leader)
		printf("%s\n", view->leader_silent ?
		    "the leader does not answer" : "there is no leader yet");
	else
		printf("%u more may fail\n", votes->healthy - votes->majority);
	if (votes->voters % 2 == 0)
		printf("warning: %u voters tolerate no more failures than %u\n",
		    votes->voters, votes->voters - 1);
}

/* Explain why no node has sent its INFO; one may have sent an error instead. */
static void
print_why_no_node_reported(const struct client *client,
    const struct options *opt, const struct view *view)
{
	const char *why = view->cnt > 0 && view->why[0] == node_unasked ?
	    NOT_ASKED : client_get_error(client);
	struct json_writer *json;

	if (client_has_dns_timeout(client))
		why = NOT_RESOLVED;
	if (opt->json && why[0] != '\0') {
		json = ctl_json_begin();
		ctl_json_add_text(json, "unknown", why);
		ctl_json_print_line(json);
	} else if (why[0] != '\0') {
		printf(NOT_KNOWN, why);
	} else if (!opt->json) {
		printf("%s\n", client_describe_no_answer(client));
	}
}

static void
print_node_json(const struct view *view, size_t i)
{
	struct json_writer *json = build_node_json(view, i);
	const char *why;
	bool is_healthy;

	if ((why = diagnose_node(view, i, &is_healthy)) != NULL)
		ctl_json_add_text(json, "remark", why);
	ctl_json_print_line(json);
}

/* Print the nodes in the order of their ids. */
static void
print_nodes(const struct options *opt, const struct view *view)
{
	uint64_t last_id = 0;
	size_t printed, i, next;

	if (!opt->json)
		printf(ROW_FORMAT, "node", "role", "term", "voted", "commit",
		    "applied", "lag", "heard", "fsync", "digest");
	for (printed = 0; printed < view->cnt; printed++) {
		for (next = VIEW_NODES_MAX, i = 0; i < view->cnt; i++)
			if (view->ids[i] > last_id && (next == VIEW_NODES_MAX ||
			    view->ids[i] < view->ids[next]))
				next = i;
		last_id = view->ids[next];
		if (opt->json)
			print_node_json(view, next);
		else
			print_node_row(view, next);
	}
}

/* Was the raftnode with this INFO, on this machine, started with --links? */
static bool
was_node_started_with_links(const char *info)
{
	char path[64], *arg = NULL;
	bool links = false;
	size_t cap = 0;
	FILE *cmdline;

	(void)snprintf(path, sizeof(path), "/proc/%" PRIu64 "/cmdline",
	    info_get_number(info, "process_id"));
	if ((cmdline = fopen(path, "re")) == NULL)
		return false;
	if (getdelim(&arg, &cap, '\0', cmdline) > 0 &&
	    strstr(arg, "raftnode") != NULL)
		while (!links && getdelim(&arg, &cap, '\0', cmdline) > 0)
			links = strncmp(arg, "--lin", 5) == 0 ||
			    (arg[0] == '-' &&
			    arg[1 + strspn(arg + 1, "qv")] == 'l');
	free(arg);
	(void)fclose(cmdline);
	return links;
}

static void
warn_if_partsim_is_missing(const struct client *client, const char *dir,
    const struct view *view)
{
	char control[PATH_MAX];

	(void)snprintf(control, sizeof(control), "%s/control", dir);
	for (size_t i = 0; i < view->cnt; i++)
		if (view->info[i] != NULL &&
		    client_is_local_node(client, view->ids[i]) &&
		    was_node_started_with_links(view->info[i]->str) &&
		    sock_probe(control) == 0) {
			warnx("n%" PRIu64 " was started with --links, "
			    "but no partsim runs in %s; see partsim up",
			    view->ids[i], dir);
			return;
		}
}

int
ctl_status(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	static struct view view;
	struct votes votes = { .majority = 1 };
	int rc;
	size_t i;

	ctl_require_operand_count(argc, argv, 0, 0);
	if (opt->json && opt->metrics)
		ctl_usage_error("-J and --metrics exclude each other");
	if (opt->follow && (opt->metrics || opt->check))
		ctl_usage_error("-f excludes --metrics and --check");
	if (opt->follow)
		monitor_run(client, opt);
	view_collect(client, &view);
	view_requery_leader_if_needed(client, &view);
	recheck_differing_nodes(client, &view);
	if (view.best_info == NULL)
		client_exit_if_refused(client);
	if (opt->by_address)
		view_verify_given_addresses(client, &view);
	if (view.best_info != NULL)
		votes = count_voters_by_health(&view);
	rc = view.has_leader && votes.healthy >= votes.majority ? EX_OK :
	    EX_UNAVAILABLE;
	if (opt->metrics) {
		bool known = view.best_info != NULL ||
		    !client_has_dns_timeout(client);

		metrics_print_status_known(known);
		if (known)
			metrics_print(&view, votes.voters, votes.healthy);
	} else {
		print_nodes(opt, &view);
		if (view.best_info == NULL)
			print_why_no_node_reported(client, opt, &view);
		else if (opt->json)
			print_quorum_json(&view, &votes);
		else
			print_remarks_and_quorum(&view, &votes);
	}
	ctl_flush_stdout();
	if (rc != EX_OK && !opt->quiet)
		warn_if_partsim_is_missing(client, opt->dir, &view);
	if (rc == EX_OK && opt->check && is_cluster_degraded(&view, &votes))
		rc = EX_NO;
	for (i = 0; i < view.cnt; i++)
		freeReplyObject(view.info[i]);
	return rc;
}
