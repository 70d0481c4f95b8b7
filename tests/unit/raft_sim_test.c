/*
 * raft_sim_test: raftnode's consensus under random and written schedules (raft_sim/sim.h),
 * and the proof that these notice when a workaround is taken out.
 *
 *	raft_sim_test [-t] [-n count] [-s seed] [-w fault] [story]
 *
 * With arguments it runs only count seeds (1), of the story or else of random schedules,
 * without the workaround for the fault.  -t prints the whole trace.
 */

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <malloc.h>

#include "tap.h"
#include "lib/service/log.h"
#include "tests/unit/raft_sim/sim.h"

#define SEEDS		1200
#define STORY_SEEDS	8
#define SEARCH_SEEDS	20000
#define TRACE_LINES	"60"

static const struct story at_random = { "", random_schedule };

/*
 * What notices each fault.  The search begins at a seed that is known to; after a change
 * of the code or of the schedules it takes longer, until the new seed is put here.
 */
#define PROOF(fault, ...)	[FAULT_##fault] = { #fault, __VA_ARGS__ }
static const struct proof {
	const char *name;
	const char *story;	/* "": a random schedule */
	uint64_t seed;
} proofs[FAULTS] = {
	PROOF(REUSED_NUMBER, "reused_number", 2),
	PROOF(PAST_VOTER, "replayed_past", 1),
	PROOF(CHANGE_INDEX, "old_node_sends_change", 1),
	PROOF(CHANGE_RESENT, "quick_addition", 1),
	PROOF(CHANGE_DROPPED, "promotion_without_room", 1),
	PROOF(LONE_RESTART, "", 41),
	PROOF(LONE_HEIR, "", 5),
	PROOF(LONE_DEMOTION, "unstored_demotion", 1),
	PROOF(LEARNER_VOTE, "missed_promotion", 1),
	PROOF(LEAVING_VOTER, "leader_leaves_alone", 1),
	PROOF(LATE_VOTE, "late_vote", 1),
	PROOF(ERASED_VOTE, "crash_in_repeated_vote", 1),
	PROOF(REFUSAL_TERM, "later_term_shorter_log", 1),
	PROOF(ONE_PRE_VOTE, "deaf_candidate", 1),
	PROOF(DEMOTED_LEADER, "demoted_without_majority", 1),
	PROOF(ELECTED_FULL, "elected_without_room", 1),
	PROOF(EARLY_TRANSFER, "lagging_successor", 1),
	PROOF(FIXED_TIMEOUT, "one_slow_voter", 1),
	PROOF(COMPACTED, "", 296),
	PROOF(BUSY_CUT, "cut_while_written", 1),
	PROOF(LENT_ENTRIES, "cut_while_sent", 1),
	PROOF(OUTDATED, "old_heartbeat", 1),
	PROOF(LATE_REJECTION, "old_rejection", 1),
	PROOF(IDLE_PROBE, "write_after_rest", 1),
	PROOF(SENT_AGAIN, "value_crosses_each_link_once", 1),
	PROOF(CONFLICT, "other_history", 1),
	PROOF(STARTED_FULL, "start_without_room", 1),
	PROOF(FORGOTTEN_COMMIT, "first_back_has_its_data", 1),
	PROOF(SILENT_COMMIT, "commit_is_announced", 1),
	PROOF(SNAPSHOT_TERM, "offer_while_snapshot_is_stored", 1),
	PROOF(SNAPSHOT_ADDRESS, "change_while_snapshot_is_read", 1),
	PROOF(SNAPSHOT_MEMBERS, "", 13),
	PROOF(TWO_SNAPSHOTS, "fetch_while_saving", 1),
	PROOF(OFFERED_AGAIN, "slow_fetch", 1),
	PROOF(ENDLESS_FETCH, "fetch_under_load", 1),
	PROOF(OLD_CHANGE_INDEX, "old_node_misses_change", 1),
	PROOF(OLD_OUTDATED, "old_node_claims_too_much", 1),
	PROOF(OLD_SNAPSHOT_TERM, "old_node_sends_wrong_term", 1),
	PROOF(OLD_SNAPSHOT_MEMBERS, "old_node_left_wrong_members", 1),
};

static struct shared {
	struct counts counts;
	char verdict[VERDICT_MAX];
} *shared;

struct run {
	const struct story *story;
	uint64_t seed, without;
};

/* This is NULL in a build without sanitizers. */
void set_report_path(const char *path) __asm__("__sanitizer_set_report_path")
    __attribute__((weak));

static _Noreturn void
child(const struct run *r, int trace_fd)
{
	/* A broken node may loop for ever, and its core is of no use. */
	(void)setrlimit(RLIMIT_CPU, &(struct rlimit){ 20, 20 });
	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
	(void)dup2(trace_fd != -1 ? trace_fd : open("/dev/null", O_WRONLY),
	    STDERR_FILENO);
	/* Without a workaround, a crash is expected and must leave no file. */
	if (r->without != 0 && set_report_path != NULL)
		set_report_path("stderr");
	log_init(NULL, LOG_LEVEL_ERROR);
	sim = (struct sim){ .random = r->seed, .without = r->without, .now = 1000 * MS,
	    .tracing = trace_fd != -1, .counts = &shared->counts,
	    .verdict = shared->verdict, .heartbeat_ms = 50, .snapshot_entries = 8192,
	    .net_us = MS, .save_us = MS, .fetch_us = MS, .read_percent = 35,
	    .late_turns = 1 };
	r->story->tell();
	_exit(0);
}

/* False: shared->verdict says why. */
static bool
passes(const struct run *r, int trace_fd)
{
	int status;
	pid_t pid;

	shared->verdict[0] = '\0';
	(void)fflush(stdout);
	if ((pid = fork()) == 0)
		child(r, trace_fd);
	if (pid == -1 || waitpid(pid, &status, 0) == -1)
		tap_bail("fork");
	if (status != 0 && shared->verdict[0] == '\0')
		(void)snprintf(shared->verdict, VERDICT_MAX, "a node ends with %s %d",
		    WIFEXITED(status) ? "status" : "signal",
		    WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
	return status == 0;
}

/* The story of the run, without the lines of libraft. */
static void
print_trace(const struct run *r)
{
	/* NOLINTNEXTLINE(cert-env33-c): a fixed command */
	FILE *out = popen("grep -v '[0-9]   n[0-9] ' | tail -n " TRACE_LINES
	    " | sed 's/^/#   /'", "w");

	if (out == NULL)
		tap_bail("popen");
	(void)passes(r, fileno(out));
	(void)pclose(out);
}

static void
test_seeds(struct run r, uint64_t cnt, int trace_fd)
{
	uint64_t first = r.seed, failed = 0;

	for (; r.seed < first + cnt; r.seed++) {
		if (passes(&r, trace_fd))
			continue;
		printf("# %s; see raft_sim_test -t -s %" PRIu64 " %s\n", shared->verdict,
		    r.seed, r.story->name);
		if (failed++ == 0 && trace_fd == -1)
			print_trace(&r);
	}
	is_uint(failed, 0, "%s: %" PRIu64 " seeds from %" PRIu64,
	    r.story == &at_random ? "random" : r.story->name, cnt, first);
}

static const struct story *
story_named(const char *name)
{
	for (const struct story *s = stories; s->name != NULL; s++)
		if (strcmp(s->name, name) == 0)
			return s;
	errno = EINVAL;
	if (name[0] != '\0')
		tap_bail("story %s", name);
	return &at_random;
}

static uint64_t
fault_named(const char *name)
{
	for (int i = 0; i < FAULTS; i++)
		if (strcmp(proofs[i].name, name) == 0)
			return UINT64_C(1) << i;
	errno = EINVAL;
	tap_bail("fault %s", name);
}

/* The same seed must pass with the workaround. */
static void
test_proof(const struct proof *p)
{
	struct run r = { story_named(p->story), p->seed, fault_named(p->name) };
	char verdict[VERDICT_MAX];

	while (passes(&r, -1) && r.seed < p->seed + SEARCH_SEEDS)
		r.seed++;
	memcpy(verdict, shared->verdict, sizeof(verdict));
	r.without = 0;
	ok(verdict[0] != '\0' && passes(&r, -1), "%s shows in %s %" PRIu64 ": %s", p->name,
	    r.story == &at_random ? "random seed" : p->story, r.seed, verdict);
}

static void
test_all(void)
{
	struct run r = { &at_random, 1, 0 };
	struct counts first;

	(void)passes(&r, -1);
	first = shared->counts;
	shared->counts = (struct counts){ 0 };
	(void)passes(&r, -1);
	is_mem(&shared->counts, sizeof(first), &first, sizeof(first), "a seed repeats");
	test_seeds(r, tap_trials(SEEDS), -1);
#define HAPPENED(name) \
	ok(shared->counts.name > 0, "%s: %" PRIu64, #name, shared->counts.name);
	COUNTS(HAPPENED)
	for (r.story = stories; r.story->name != NULL; r.story++)
		test_seeds(r, tap_trials(STORY_SEEDS), -1);
	for (int i = 0; i < FAULTS; i++)
		if (proofs[i].name == NULL)
			ok(false, "fault %d has a proof", i);
		else
			test_proof(&proofs[i]);
}

int
main(int argc, char *argv[])
{
	struct run r = { .seed = 1 };
	int ch, trace_fd = -1;
	uint64_t cnt = 1;

	shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (shared == MAP_FAILED)
		tap_bail("mmap");
	/* Most of a struct consensus stays unused, and so costs no page faults. */
	(void)mallopt(M_MMAP_THRESHOLD, 65536);
	(void)mallopt(M_TOP_PAD, 49152);
	if (argc == 1) {
		test_all();
		return tap_end();
	}
	while ((ch = getopt(argc, argv, "n:s:tw:")) != -1) {
		if (ch == 'n')
			cnt = strtoull(optarg, NULL, 10);
		else if (ch == 's')
			r.seed = strtoull(optarg, NULL, 10);
		else if (ch == 't')
			trace_fd = STDOUT_FILENO;
		else if (ch == 'w')
			r.without |= fault_named(optarg);
		else
			return 64;
	}
	r.story = story_named(optind < argc ? argv[optind] : "");
	test_seeds(r, cnt, trace_fd);
#define PRINT(name) printf("# %s %" PRIu64 "\n", #name, shared->counts.name);
	COUNTS(PRINT)
	return tap_end();
}
