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
node_json(const struct view *v, size_t i)
{
	static const char *const numbers[] = { "term", "voted_for", "commit",
	    "applied", "last", "fsync_p99_us", "certificate_expiry" };
	const char *info = v->info[i] == NULL ? NULL : v->info[i]->str, *p;
	struct json_writer *o = ctl_json();
	char room[128], id[32], keys[KEYS_NAMES_SIZE];
	int64_t lag = view_get_lag(v, i);
	uint64_t n;
	size_t j;

	(void)snprintf(id, sizeof(id), "n%" PRIu64, v->ids[i]);
	ctl_json_text(o, "node", id);
	if (info == NULL) {
		ctl_json_text(o, "role", v->why[i]);
		return o;
	}
	ctl_json_text(o, "role", info_field(info, "role", room, sizeof(room)));
	for (j = 0; j < sizeof(numbers) / sizeof(numbers[0]); j++)
		if (num_u64(info_field(info, numbers[j], room, sizeof(room)),
		    0, INT64_MAX, &n) == 0)
			json_add_int(o, numbers[j], (int64_t)n);
	if (lag >= 0)
		json_add_int(o, "lag", lag);
	p = view_peer(v, v->ids[i], "heard_ms=", room);
	if (p != NULL && *p == '-')
		json_add_null(o, "heard_ms");
	else if (p != NULL)
		json_add_int(o, "heard_ms", strtoll(p, NULL, 10));
	if (num_u64(info_field(info, "revision", room, sizeof(room)), 0,
	    INT64_MAX, &n) == 0)
		json_add_int(o, "rev", (int64_t)n);
	ctl_json_text(o, "digest", info_field(info, "digest", room,
	    sizeof(room)));
	if (info_field(info, "peer_keys", keys, sizeof(keys))[0] != '\0')
		ctl_json_text(o, "peer_keys", keys);
	return o;
}

static void
node_row(const struct view *v, size_t i)
{
	const char *info = v->info[i] == NULL ? NULL : v->info[i]->str, *p;
	char id[32], lag[32] = "-", heard[32] = "-", room[128];
	char role[64], term[64], vote[64], commit[64], applied[64];
	char fsync[64], digest[64];
	int64_t lag_entries = view_get_lag(v, i);

	(void)snprintf(id, sizeof(id), "n%" PRIu64, v->ids[i]);
	if (info == NULL) {
		printf("%-5s %s\n", id, v->why[i]);
		return;
	}
	if (lag_entries >= 0)
		(void)snprintf(lag, sizeof(lag), "%" PRId64, lag_entries);
	p = view_peer(v, v->ids[i], "heard_ms=", room);
	if (p != NULL && *p == '-')
		(void)strlcpy(heard, "never", sizeof(heard));
	else if (p != NULL)
		(void)snprintf(heard, sizeof(heard), "%.28sms", p);
	(void)info_field(info, "fsync_p99_us", fsync, sizeof(fsync) - 2);
	(void)strlcat(fsync, "us", sizeof(fsync));
	printf(ROW, id,
	    info_field(info, "role", role, sizeof(role)),
	    info_field(info, "term", term, sizeof(term)),
	    info_field(info, "voted_for", vote, sizeof(vote)),
	    info_field(info, "commit", commit, sizeof(commit)),
	    info_field(info, "applied", applied, sizeof(applied)), lag, heard,
	    fsync, info_field(info, "digest", digest, sizeof(digest)));
}

/* --- what the votes allow ------------------------------------------------ */

static int64_t
number(const char *info, const char *name)
{
	char room[32];
	uint64_t n;

	return num_u64(info_field(info, name, room, sizeof(room)), 0,
	    INT64_MAX, &n) == 0 ? (int64_t)n : -1;
}

static bool
has_forgotten(const struct view *v, size_t i)
{
	char room[128];
	const char *match = view_peer(v, v->ids[i], "match=", room);
	int64_t last = number(v->info[i]->str, "last");

	return match != NULL && last >= 0 && last < strtoll(match, NULL, 10) &&
	    number(v->info[i]->str, "term") == number(v->leader, "term");
}

static bool
has_other_members(const struct view *v, size_t i)
{
	char its[1024], leaders[1024];

	return v->leader != NULL && strcmp(
	    info_field(v->info[i]->str, "members", its, sizeof(its)),
	    info_field(v->leader, "members", leaders, sizeof(leaders))) != 0;
}

/* A node of release 0.1 does not notice that itself. */
static bool
has_other_data(const struct view *v, size_t i)
{
	const char *info = v->info[i]->str;
	char room[64];

	return number(info, "applied") == number(v->leader, "applied") &&
	    !info_is(info, "digest", info_field(v->leader, "digest", room,
	    sizeof(room)));
}

/* A node that was asked before the leader may only seem to differ. */
static void
look_at_laggards(struct client *c, struct view *v)
{
	for (size_t i = 0; i < v->cnt; i++) {
		if (v->info[i] == NULL ||
		    (!has_forgotten(v, i) && !has_other_members(v, i)))
			continue;
		freeReplyObject(v->info[i]);
		view_ask(c, v, i);
	}
}

/* However few entries it lacks: the leader may no longer have them. */
static bool
is_stuck(const struct view *v, size_t i)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "stuck_n%" PRIu64, v->ids[i]);
	return v->leader != NULL && info_is(v->leader, name, "1");
}

static const char *
behind(const struct view *v, size_t i)
{
	if (v->info[i] != NULL && info_is(v->info[i]->str, "snapshots", "0"))
		return "it has to catch up first, but can take no snapshots: put "
		    "its directory on a volume";
	return "it has to catch up first";
}

/* A follower that answers us, perhaps without INFO: is it of use to the leader? */
static const char *
useless(const struct view *v, size_t i)
{
	char room[128];
	const char *p = view_peer(v, v->ids[i], "heard_ms=", room);
	int64_t limit, last;

	if (p == NULL)
		return NULL;
	/* Released leaders do not say how often they should hear it. */
	limit = number(v->leader, "election_ms") * 3;
	if (limit >= 0 && limit < SILENT_MS)
		limit = SILENT_MS;
	if (*p == '-' || (limit >= 0 && strtoll(p, NULL, 10) > limit))
		return "the leader does not hear it";
	if (v->info[i] == NULL) {
		p = view_peer(v, v->ids[i], "match=", room);
		return is_stuck(v, i) || (p != NULL && strtoll(p, NULL, 10) +
		    BEHIND < number(v->leader, "commit")) ? behind(v, i) : NULL;
	}
	/* A new leader does not know yet how far the others are. */
	last = number(v->info[i]->str, "last");
	p = view_peer(v, v->ids[i], "lag=", room);
	if (p != NULL && strtoll(p, NULL, 10) > BEHIND && last >= 0 &&
	    last + BEHIND < number(v->leader, "commit"))
		return behind(v, i);
	if (has_forgotten(v, i))
		return "it has lost entries that it had acknowledged: replace it";
	if (is_stuck(v, i))
		return behind(v, i);
	if (last >= number(v->leader, "commit") && has_other_members(v, i))
		return "its list of members differs; if that lasts, see "
		    "raftnode(8), Upgrades";
	if (has_other_data(v, i))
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
	if (info_is(info, "snapshots", "0"))
		return "it can take no snapshots: put its directory on a "
		    "volume";
	if (info_field(info, "snapshot_error", why, sizeof(why))[0] != '\0') {
		(void)snprintf(text, sizeof(text), "it cannot write a snapshot, "
		    "so its log grows: %s", why);
		return text;
	}
	if (number(info, "bytes") > FSM_STATE_MAX / 10 * 9)
		return "its data fills over 90% of the quota; at 100%, new keys "
		    "and locks are refused";
	if (info_is(info, "level", ""))
		return "it runs an older release; new features wait for it";
	return strverscmp(info_field(info, "version", why, sizeof(why)), VERSION) < 0 ?
	    "it runs an older release" : NULL;
}

/* Why a node cannot be relied on, or is although it is silent; NULL: all well. */
static const char *
remark(const struct view *v, size_t i, bool *fit)
{
	char room[128], leader[64];
	const char *info, *p;

	*fit = false;
	if (v->info[i] == NULL) {
		bool older = v->why[i] == node_older;

		p = view_peer(v, v->ids[i], "heard_ms=", room);
		if (!older && (v->why[i] == node_down || p == NULL ||
		    *p == '-' || strtoll(p, NULL, 10) > HEARD_MS))
			return NULL;
		p = useless(v, i);
		*fit = p == NULL;
		return p != NULL || older ? p :
		    "it does not answer here, but the leader hears it";
	}
	info = v->info[i]->str;
	if (view_is_outside(v, v->ids[i]))
		return "it is not a member, but it still runs";
	if (info_is(info, "disk_full", "1"))
		return "its disk is full: make room on it";
	if (number(info, "disk_wait_ms") > HANGS_MS)
		return "its disk hangs: it cannot acknowledge writes";
	if (v->leader != NULL && strcmp(info_field(info, "leader", room,
	    sizeof(room)), info_field(v->leader, "id", leader,
	    sizeof(leader))) != 0)
		return "it does not hear the leader";
	if ((p = useless(v, i)) != NULL)
		return p;
	*fit = true;
	return warning(info);
}

struct votes {
	unsigned int all, need, answer, up, unasked, full;
};

static struct votes
count(const struct view *v)
{
	struct votes n = { 0 };
	char members[1024], *rest = members, *one;
	uint64_t id;
	size_t i;
	bool fit;

	(void)info_field(v->best, "members", members, sizeof(members));
	while ((one = strsep(&rest, ",")) != NULL) {
		size_t len = strcspn(one, "=");

		if (strcmp(one + len, "=voter") != 0)
			continue;
		n.all++;
		one[len] = '\0';
		for (i = 0; i < v->cnt; i++)
			if (cluster_parse_id(one, &id) == 0 &&
			    id == v->ids[i]) {
				(void)remark(v, i, &fit);
				n.answer += fit || v->info[i] != NULL ||
				    v->why[i] == node_older;
				n.up += fit;
				n.unasked += v->info[i] == NULL &&
				    v->why[i] == node_unasked;
				n.full += v->info[i] != NULL &&
				    info_is(v->info[i]->str, "disk_full", "1");
			}
	}
	n.need = n.all / 2 + 1;
	return n;
}

/* Why a cluster that does not look well from here may be well; or NULL. */
static const char *
doubt(const struct view *v, const struct votes *n)
{
	if (n->all == 0)
		return CTL_NO_MEMBERS;
	if (n->unasked > 0 && n->up + n->unasked >= n->need &&
	    (n->up < n->need || !v->led))
		return NOT_ASKED;
	return NULL;
}

/* For --check: is a node missing or unwell, or may no further one fail? */
static bool
needs_attention(const struct view *v, const struct votes *n)
{
	bool fit;

	for (size_t i = 0; i < v->cnt; i++)
		if (remark(v, i, &fit) != NULL || !fit)
			return true;
	return n->up <= n->need;
}

static void
quorum_json(const struct view *v, const struct votes *n)
{
	struct json_writer *o = ctl_json();

	json_add_int(o, "voters", n->all);
	json_add_int(o, "majority", n->need);
	json_add_int(o, "answer", n->up);
	json_add_int(o, "leaders", v->led);
	if (doubt(v, n) != NULL)
		ctl_json_text(o, "unknown", doubt(v, n));
	ctl_json_line(o);
}

static void
quorum_words(const struct view *v, const struct votes *n)
{
	const char *why;
	size_t i;
	bool fit;

	for (i = 0; i < v->cnt; i++) {
		if ((why = remark(v, i, &fit)) != NULL)
			printf("n%" PRIu64 ": %s\n", v->ids[i], why);
		if (v->info[i] != NULL && info_is(v->info[i]->str, "peer_plain", "1"))
			printf("warning: n%" PRIu64 " accepts plain TCP from other "
			    "nodes; see raft-machines(7)\n", v->ids[i]);
		if (v->info[i] != NULL)
			warn_of_certificate(v->ids[i], v->info[i]->str);
	}
	if ((why = doubt(v, n)) != NULL) {
		printf(NOT_KNOWN, why);
		return;
	}
	printf("%u voter%s, a majority is %u, %u answer", n->all,
	    n->all == 1 ? "" : "s", n->need, n->answer);
	if (n->up < n->answer)
		printf(", %u count", n->up);
	printf(": ");
	if (n->up < n->need && n->up + n->full >= n->need)
		printf("too few have room on their disks\n");
	else if (n->up < n->need)
		printf("nothing can be decided\n");
	else if (!v->led)
		printf("%s\n", v->leader_silent ? "the leader does not answer" :
		    "there is no leader yet");
	else
		printf("%u more may fail\n", n->up - n->need);
	if (n->all % 2 == 0)
		printf("warning: %u voters tolerate no more failures than "
		    "%u\n", n->all, n->all - 1);
}

/* No node has described itself, but one may have answered with an error. */
static void
print_unseen(const struct client *c, const struct options *opt,
    const struct view *v)
{
	const char *why = v->cnt > 0 && v->why[0] == node_unasked ?
	    NOT_ASKED : client_error(c);
	struct json_writer *o;

	if (client_lacks_names(c))
		why = NOT_RESOLVED;
	if (opt->json && why[0] != '\0') {
		o = ctl_json();
		ctl_json_text(o, "unknown", why);
		ctl_json_line(o);
	} else if (why[0] != '\0') {
		printf(NOT_KNOWN, why);
	} else if (!opt->json) {
		printf("%s\n", client_nobody(c));
	}
}

static void
print_json(const struct view *v, size_t i)
{
	struct json_writer *o = node_json(v, i);
	const char *why;
	bool fit;

	if ((why = remark(v, i, &fit)) != NULL)
		ctl_json_text(o, "remark", why);
	ctl_json_line(o);
}

/* The rows in the order of numbers. */
static void
print_nodes(const struct options *opt, const struct view *v)
{
	uint64_t last = 0;
	size_t done, i, next;

	if (!opt->json)
		printf(ROW, "node", "role", "term", "voted", "commit",
		    "applied", "lag", "heard", "fsync", "digest");
	for (done = 0; done < v->cnt; done++) {
		for (next = SEEN_MAX, i = 0; i < v->cnt; i++)
			if (v->ids[i] > last && (next == SEEN_MAX ||
			    v->ids[i] < v->ids[next]))
				next = i;
		last = v->ids[next];
		if (opt->json)
			print_json(v, next);
		else
			node_row(v, next);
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
	    info_number(info, "process_id"));
	if ((f = fopen(path, "re")) == NULL)
		return false;
	if (getdelim(&arg, &cap, '\0', f) > 0 && strstr(arg, "raftnode") != NULL)
		while (!links && getdelim(&arg, &cap, '\0', f) > 0)
			links = strncmp(arg, "--lin", 5) == 0 || (arg[0] == '-' &&
			    arg[1 + strspn(arg + 1, "qv")] == 'l');
	free(arg);
	(void)fclose(f);
	return links;
}

static void
warn_of_links(const struct client *c, const char *dir, const struct view *v)
{
	char control[PATH_MAX];

	(void)snprintf(control, sizeof(control), "%s/control", dir);
	for (size_t i = 0; i < v->cnt; i++)
		if (v->info[i] != NULL && client_is_here(c, v->ids[i]) &&
		    uses_links(v->info[i]->str) && sock_probe(control) == 0) {
			warnx("n%" PRIu64 " was started with --links, but no "
			    "partsim runs in %s; see partsim up", v->ids[i], dir);
			return;
		}
}

int
ctl_status(struct client *c, const struct options *opt, int argc, char *argv[])
{
	static struct view v;
	struct votes n = { .need = 1 };
	int rc;
	size_t i;

	ctl_check_operands(argc, argv, 0, 0);
	if (opt->json && opt->metrics)
		ctl_usage("-J and --metrics exclude each other");
	if (opt->follow && (opt->metrics || opt->check))
		ctl_usage("-f excludes --metrics and --check");
	if (opt->follow)
		monitor_run(c, opt);
	view_look(c, &v);
	view_look_again(c, &v);
	look_at_laggards(c, &v);
	if (v.best == NULL)
		client_refused(c);
	if (opt->away)
		view_check_addresses(c, &v);
	if (v.best != NULL)
		n = count(&v);
	rc = v.led && n.up >= n.need ? EX_OK : EX_UNAVAILABLE;
	if (opt->metrics) {
		bool known = v.best != NULL || !client_lacks_names(c);

		metrics_print_known(known);
		if (known)
			metrics_print(&v, n.all, n.up);
	} else {
		print_nodes(opt, &v);
		if (v.best == NULL)
			print_unseen(c, opt, &v);
		else if (opt->json)
			quorum_json(&v, &n);
		else
			quorum_words(&v, &n);
	}
	ctl_flush();
	if (rc != EX_OK && !opt->quiet)
		warn_of_links(c, opt->dir, &v);
	if (rc == EX_OK && opt->check && needs_attention(&v, &n))
		rc = EX_NO;
	for (i = 0; i < v.cnt; i++)
		freeReplyObject(v.info[i]);
	return rc;
}
