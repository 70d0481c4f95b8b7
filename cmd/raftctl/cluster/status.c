/* status: every member in a line, and what the votes allow. */

#include <err.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "metrics.h"
#include "verbs.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/usage.h"
#include "cmd/raftctl/client/client.h"
#include "cmd/raftctl/client/cluster_view.h"
#include "cmd/raftctl/monitor/monitor.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/sock.h"
#include "lib/raft/limits.h"

#define SILENT_MS	2000		/* the leader no longer hears a node */
#define HANGS_MS	5000		/* a disk that has ended no write */
#define BEHIND		128		/* entries: more than are under way */
#define EXPIRY_SOON_S	(INT64_C(14) * 24 * 3600)

#define NOT_RESOLVED	"no name server answers"
#define NOT_ASKED	"not every voter could be asked"
#define NOT_KNOWN	"not known whether the cluster works: %s\n"

/* 79 columns: of the digest what the eye can compare. */
#define ROW	"%-5s %-10s %5s %5s %9s %9s %6s %6s %7s %.8s\n"

/* --- a node in a line ---------------------------------------------------- */

static struct json_writer *
node_json(const struct view *view, size_t i)
{
	static const char *const numbers[] = { "term", "voted_for", "commit",
	    "applied", "last", "fsync_p99_us", "certificate_expiry" };
	const char *info = view->info[i] == NULL ? NULL : view->info[i]->str,
	    *p;
	struct json_writer *json = ctl_json_begin();
	char buffer[128], id[32], keys[KEYS_NAMES_SIZE];
	int64_t lag = view_get_lag(view, i);
	uint64_t n;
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
		    sizeof(buffer)), 0, INT64_MAX, &n) == 0)
			json_add_int(json, numbers[j], (int64_t)n);
	if (lag >= 0)
		json_add_int(json, "lag", lag);
	p = view_get_peer_field(view, view->ids[i], "heard_ms=", buffer);
	if (p != NULL && *p == '-')
		json_add_null(json, "heard_ms");
	else if (p != NULL)
		json_add_int(json, "heard_ms", strtoll(p, NULL, 10));
	if (num_u64(info_get_field(info, "revision", buffer, sizeof(buffer)), 0,
	    INT64_MAX, &n) == 0)
		json_add_int(json, "rev", (int64_t)n);
	ctl_json_add_text(json, "digest", info_get_field(info, "digest", buffer,
	    sizeof(buffer)));
	if (info_get_field(info, "peer_keys", keys, sizeof(keys))[0] != '\0')
		ctl_json_add_text(json, "peer_keys", keys);
	return json;
}

static void
node_row(const struct view *view, size_t i)
{
	const char *info = view->info[i] == NULL ? NULL : view->info[i]->str,
	    *p;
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
	p = view_get_peer_field(view, view->ids[i], "heard_ms=", buffer);
	if (p != NULL && *p == '-')
		(void)strlcpy(heard, "never", sizeof(heard));
	else if (p != NULL)
		(void)snprintf(heard, sizeof(heard), "%.28sms", p);
	(void)info_get_field(info, "fsync_p99_us", fsync, sizeof(fsync) - 2);
	(void)strlcat(fsync, "us", sizeof(fsync));
	printf(ROW, id, info_get_field(info, "role", role, sizeof(role)),
	    info_get_field(info, "term", term, sizeof(term)),
	    info_get_field(info, "voted_for", vote, sizeof(vote)),
	    info_get_field(info, "commit", commit, sizeof(commit)),
	    info_get_field(info, "applied", applied, sizeof(applied)), lag,
	    heard, fsync,
	    info_get_field(info, "digest", digest, sizeof(digest)));
}

/* --- what the votes allow ------------------------------------------------ */

static int64_t
number(const char *info, const char *name)
{
	char buffer[32];
	uint64_t n;

	return num_u64(info_get_field(info, name, buffer, sizeof(buffer)), 0,
	    INT64_MAX, &n) == 0 ? (int64_t)n : -1;
}

static bool
has_forgotten(const struct view *view, size_t i)
{
	char buffer[128];
	const char *match =
	    view_get_peer_field(view, view->ids[i], "match=", buffer);
	int64_t last = number(view->info[i]->str, "last");

	return match != NULL && last >= 0 && last < strtoll(match, NULL, 10) &&
	    number(view->info[i]->str, "term") == number(view->leader, "term");
}

static bool
has_other_members(const struct view *view, size_t i)
{
	char its[1024], leaders[1024];

	return view->leader != NULL && strcmp(info_get_field(view->info[i]->str,
	    "members", its, sizeof(its)), info_get_field(view->leader,
	    "members", leaders, sizeof(leaders))) != 0;
}

/* A node of release 0.1 does not notice that itself. */
static bool
has_other_data(const struct view *view, size_t i)
{
	const char *info = view->info[i]->str;
	char buffer[64];

	return number(info, "applied") == number(view->leader, "applied") &&
	    !info_field_equals(info, "digest",
	    info_get_field(view->leader, "digest", buffer, sizeof(buffer)));
}

/* A node that was asked before the leader may only seem to differ. */
static void
look_at_laggards(struct client *client, struct view *view)
{
	for (size_t i = 0; i < view->cnt; i++) {
		if (view->info[i] == NULL ||
		    (!has_forgotten(view, i) && !has_other_members(view, i)))
			continue;
		freeReplyObject(view->info[i]);
		view_query_node(client, view, i);
	}
}

/* However few entries it lacks: the leader may no longer have them. */
static bool
is_stuck(const struct view *view, size_t i)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "stuck_n%" PRIu64, view->ids[i]);
	return view->leader != NULL &&
	    info_field_equals(view->leader, name, "1");
}

static const char *
behind(const struct view *view, size_t i)
{
	if (view->info[i] != NULL &&
	    info_field_equals(view->info[i]->str, "snapshots", "0"))
		return "it has to catch up first, but can take no snapshots: "
		    "put its directory on a volume";
	return "it has to catch up first";
}

/* A follower that answers us, perhaps without INFO: is it of use to the leader? */
static const char *
useless(const struct view *view, size_t i)
{
	char buffer[128];
	const char *p =
	    view_get_peer_field(view, view->ids[i], "heard_ms=", buffer);
	int64_t limit, last;

	if (p == NULL)
		return NULL;
	/* Released leaders do not say how often they should hear it. */
	limit = number(view->leader, "election_ms") * 3;
	if (limit >= 0 && limit < SILENT_MS)
		limit = SILENT_MS;
	if (*p == '-' || (limit >= 0 && strtoll(p, NULL, 10) > limit))
		return "the leader does not hear it";
	if (view->info[i] == NULL) {
		p = view_get_peer_field(view, view->ids[i], "match=", buffer);
		return is_stuck(view, i) || (p != NULL && strtoll(p, NULL,
		    10) + BEHIND < number(view->leader, "commit")) ?
		    behind(view, i) : NULL;
	}
	/* A new leader does not know yet how far the others are. */
	last = number(view->info[i]->str, "last");
	p = view_get_peer_field(view, view->ids[i], "lag=", buffer);
	if (p != NULL && strtoll(p, NULL, 10) > BEHIND && last >= 0 &&
	    last + BEHIND < number(view->leader, "commit"))
		return behind(view, i);
	if (has_forgotten(view, i))
		return "it has lost entries that it had acknowledged: "
		    "replace it";
	if (is_stuck(view, i))
		return behind(view, i);
	if (last >= number(view->leader, "commit") &&
	    has_other_members(view, i))
		return "its list of members differs; if that lasts, see "
		    "raftnode(8), Upgrades";
	if (has_other_data(view, i))
		return "its data differs from the leader's; see raftnode(8), "
		    "Upgrades and CAVEATS";
	return NULL;
}

static bool
certificate_ends_within(const char *info, int64_t seconds)
{
	int64_t expiry = number(info, "certificate_expiry");

	return expiry != -1 && expiry <= time(NULL) + seconds;
}

static void
warn_of_certificate(uint64_t id, const char *info)
{
	time_t expiry = number(info, "certificate_expiry");
	char date[64];
	struct tm tm;

	if (!certificate_ends_within(info, EXPIRY_SOON_S))
		return;
	(void)strftime(date, sizeof(date), "%F %R UTC", gmtime_r(&expiry, &tm));
	printf("warning: the certificate of n%" PRIu64 " is not valid after "
	    "%s\n", id, date);
}

/* What needs attention on a node that counts; good until the next call. */
static const char *
warning(const char *info)
{
	static char text[256];
	char why[128];

	if (certificate_ends_within(info, 0))
		return "its certificate has expired: renew it, and send SIGHUP";
	if (info_field_equals(info, "snapshots", "0"))
		return "it can take no snapshots: put its directory on a "
		    "volume";
	if (info_get_field(info, "snapshot_error", why,
	    sizeof(why))[0] != '\0') {
		(void)snprintf(text, sizeof(text),
		    "it cannot write a snapshot, so its log grows: %s", why);
		return text;
	}
	if (number(info, "bytes") > FSM_STATE_MAX / 10 * 9)
		return "its data fills over 90% of the quota; at 100%, "
		    "new keys and locks are refused";
	if (info_field_equals(info, "level", ""))
		return "it runs an older release; new features wait for it";
	return strverscmp(info_get_field(info, "version", why, sizeof(why)),
	    VERSION) < 0 ? "it runs an older release" : NULL;
}

/* Why a node cannot be relied on, or is although it is silent; NULL: all well. */
static const char *
remark(const struct view *view, size_t i, bool *fit)
{
	char buffer[128], leader[64];
	const char *info, *p;

	*fit = false;
	if (view->info[i] == NULL) {
		bool older = view->why[i] == node_too_old;

		p = view_get_peer_field(view, view->ids[i], "heard_ms=",
		    buffer);
		if (!older && (view->why[i] == node_down || p == NULL ||
		    *p == '-' || strtoll(p, NULL, 10) > RECENT_CONTACT_MS))
			return NULL;
		p = useless(view, i);
		*fit = p == NULL;
		return p != NULL || older ? p :
		    "it does not answer here, but the leader hears it";
	}
	info = view->info[i]->str;
	if (view_is_non_member(view, view->ids[i]))
		return "it is not a member, but it still runs";
	if (info_field_equals(info, "disk_full", "1"))
		return "its disk is full: make room on it";
	if (number(info, "disk_wait_ms") > HANGS_MS)
		return "its disk hangs: it cannot acknowledge writes";
	if (view->leader != NULL &&
	    strcmp(info_get_field(info, "leader", buffer, sizeof(buffer)),
	    info_get_field(view->leader, "id", leader, sizeof(leader))) != 0)
		return "it does not hear the leader";
	if ((p = useless(view, i)) != NULL)
		return p;
	*fit = true;
	return warning(info);
}

struct votes {
	unsigned int all, need, answer, up, unasked, full;
};

static struct votes
count(const struct view *view)
{
	struct votes votes = { 0 };
	char members[1024], *rest = members, *one;
	uint64_t id;
	size_t i;
	bool fit;

	(void)info_get_field(view->best_info, "members", members,
	    sizeof(members));
	while ((one = strsep(&rest, ",")) != NULL) {
		size_t len = strcspn(one, "=");

		if (strcmp(one + len, "=voter") != 0)
			continue;
		votes.all++;
		one[len] = '\0';
		for (i = 0; i < view->cnt; i++)
			if (cluster_parse_id(one, &id) == 0 &&
			    id == view->ids[i]) {
				(void)remark(view, i, &fit);
				votes.answer += fit || view->info[i] != NULL ||
				    view->why[i] == node_too_old;
				votes.up += fit;
				votes.unasked += view->info[i] == NULL &&
				    view->why[i] == node_unasked;
				votes.full += view->info[i] != NULL &&
				    info_field_equals(view->info[i]->str,
				    "disk_full", "1");
			}
	}
	votes.need = votes.all / 2 + 1;
	return votes;
}

/* Why a cluster that does not look well from here may be well; or NULL. */
static const char *
doubt(const struct view *view, const struct votes *votes)
{
	if (votes->all == 0)
		return CTL_NO_MEMBERS;
	if (votes->unasked > 0 && votes->up + votes->unasked >= votes->need &&
	    (votes->up < votes->need || !view->has_leader))
		return NOT_ASKED;
	return NULL;
}

/* For --check: is a node missing or unwell, or may no further one fail? */
static bool
needs_attention(const struct view *view, const struct votes *votes)
{
	bool fit;

	for (size_t i = 0; i < view->cnt; i++)
		if (remark(view, i, &fit) != NULL || !fit)
			return true;
	return votes->up <= votes->need;
}

static void
quorum_json(const struct view *view, const struct votes *votes)
{
	struct json_writer *json = ctl_json_begin();

	json_add_int(json, "voters", votes->all);
	json_add_int(json, "majority", votes->need);
	json_add_int(json, "answer", votes->up);
	json_add_int(json, "leaders", view->has_leader);
	if (doubt(view, votes) != NULL)
		ctl_json_add_text(json, "unknown", doubt(view, votes));
	ctl_json_print_line(json);
}

static void
quorum_words(const struct view *view, const struct votes *votes)
{
	const char *why;
	size_t i;
	bool fit;

	for (i = 0; i < view->cnt; i++) {
		if ((why = remark(view, i, &fit)) != NULL)
			printf("n%" PRIu64 ": %s\n", view->ids[i], why);
		if (view->info[i] != NULL &&
		    info_field_equals(view->info[i]->str, "peer_plain", "1"))
			printf("warning: "
			    "n%" PRIu64 " accepts plain TCP from other nodes; "
			    "see raft-machines(7)\n", view->ids[i]);
		if (view->info[i] != NULL)
			warn_of_certificate(view->ids[i], view->info[i]->str);
	}
	if ((why = doubt(view, votes)) != NULL) {
		printf(NOT_KNOWN, why);
		return;
	}
	printf("%u voter%s, a majority is %u, %u answer", votes->all,
	    votes->all == 1 ? "" : "s", votes->need, votes->answer);
	if (votes->up < votes->answer)
		printf(", %u count", votes->up);
	printf(": ");
	if (votes->up < votes->need && votes->up + votes->full >= votes->need)
		printf("too few have room on their disks\n");
	else if (votes->up < votes->need)
		printf("nothing can be decided\n");
	else if (!view->has_leader)
		printf("%s\n", view->leader_silent ?
		    "the leader does not answer" : "there is no leader yet");
	else
		printf("%u more may fail\n", votes->up - votes->need);
	if (votes->all % 2 == 0)
		printf("warning: %u voters tolerate no more failures than "
		    "%u\n", votes->all, votes->all - 1);
}

/* No node has described itself, but one may have answered with an error. */
static void
print_unseen(const struct client *client, const struct options *opt,
    const struct view *view)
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
print_json(const struct view *view, size_t i)
{
	struct json_writer *json = node_json(view, i);
	const char *why;
	bool fit;

	if ((why = remark(view, i, &fit)) != NULL)
		ctl_json_add_text(json, "remark", why);
	ctl_json_print_line(json);
}

/* The rows in the order of numbers. */
static void
print_nodes(const struct options *opt, const struct view *view)
{
	uint64_t last = 0;
	size_t done, i, next;

	if (!opt->json)
		printf(ROW, "node", "role", "term", "voted", "commit",
		    "applied", "lag", "heard", "fsync", "digest");
	for (done = 0; done < view->cnt; done++) {
		for (next = VIEW_NODES_MAX, i = 0; i < view->cnt; i++)
			if (view->ids[i] > last && (next == VIEW_NODES_MAX ||
			    view->ids[i] < view->ids[next]))
				next = i;
		last = view->ids[next];
		if (opt->json)
			print_json(view, next);
		else
			node_row(view, next);
	}
}

/* Was the raftnode with this INFO, on this machine, started with --links? */
static bool
uses_links(const char *info)
{
	char path[64], *arg = NULL;
	bool links = false;
	size_t cap = 0;
	FILE *f;

	(void)snprintf(path, sizeof(path), "/proc/%" PRIu64 "/cmdline",
	    info_get_number(info, "process_id"));
	if ((f = fopen(path, "re")) == NULL)
		return false;
	if (getdelim(&arg, &cap, '\0', f) > 0 &&
	    strstr(arg, "raftnode") != NULL)
		while (!links && getdelim(&arg, &cap, '\0', f) > 0)
			links = strncmp(arg, "--lin", 5) == 0 ||
			    (arg[0] == '-' &&
			    arg[1 + strspn(arg + 1, "qv")] == 'l');
	free(arg);
	(void)fclose(f);
	return links;
}

static void
warn_of_links(const struct client *client, const char *dir,
    const struct view *view)
{
	char control[PATH_MAX];

	(void)snprintf(control, sizeof(control), "%s/control", dir);
	for (size_t i = 0; i < view->cnt; i++)
		if (view->info[i] != NULL && client_is_local_node(client,
		    view->ids[i]) && uses_links(view->info[i]->str) &&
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
	struct votes votes = { .need = 1 };
	int rc;
	size_t i;

	ctl_check_operands(argc, argv, 0, 0);
	if (opt->json && opt->metrics)
		ctl_usage_error("-J and --metrics exclude each other");
	if (opt->follow && (opt->metrics || opt->check))
		ctl_usage_error("-f excludes --metrics and --check");
	if (opt->follow)
		monitor_run(client, opt);
	view_collect(client, &view);
	view_refresh_leader(client, &view);
	look_at_laggards(client, &view);
	if (view.best_info == NULL)
		client_exit_if_refused(client);
	if (opt->by_address)
		view_check_addresses(client, &view);
	if (view.best_info != NULL)
		votes = count(&view);
	rc = view.has_leader && votes.up >= votes.need ? EX_OK : EX_UNAVAILABLE;
	if (opt->metrics) {
		bool known = view.best_info != NULL ||
		    !client_has_dns_timeout(client);

		metrics_print_known(known);
		if (known)
			metrics_print(&view, votes.all, votes.up);
	} else {
		print_nodes(opt, &view);
		if (view.best_info == NULL)
			print_unseen(client, opt, &view);
		else if (opt->json)
			quorum_json(&view, &votes);
		else
			quorum_words(&view, &votes);
	}
	ctl_flush_stdout();
	if (rc != EX_OK && !opt->quiet)
		warn_of_links(client, opt->dir, &view);
	if (rc == EX_OK && opt->check && needs_attention(&view, &votes))
		rc = EX_NO;
	for (i = 0; i < view.cnt; i++)
		freeReplyObject(view.info[i]);
	return rc;
}
