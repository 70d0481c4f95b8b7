/*
 * report_events: derive events, such as votes and elections, from successive
 * samples.  A role that begins and ends between two samples is missed, but a
 * vote stays visible for its whole term.
 */

#include "report_events.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "cmd/raftctl/base/output.h"
#include "lib/base/num.h"

/* A node's commit index is reported at most once in this time. */
#define COMMIT_GAP_NS	NUM_NS_PER_S

enum event_kind { EVENT_ROLE, EVENT_VOTE, EVENT_COMMIT, EVENT_SPLIT,
    EVENT_QUORUM, EVENT_DROP, EVENT_REACH };

struct event {
	enum event_kind kind;
	int64_t wall_ns;
	/*
	 * The next four members are NULL or 0 unless this kind of event uses
	 * them.
	 */
	const struct sample *node;
	const struct quorum *quorum;
	const struct samples *samples;
	uint64_t split_term;
	/* The text leaves room for the time of day at the start of the line. */
	char text[EVENT_TEXT_MAX - 32];
};

__attribute__((format(printf, 2, 3))) static void
append_text(struct event *event, const char *format, ...)
{
	size_t len = strlen(event->text);
	va_list args;

	va_start(args, format);
	(void)vsnprintf(event->text + len, sizeof(event->text) - len, format,
	    args);
	va_end(args);
}

/* --- output -------------------------------------------------------------- */

static void
add_json_node_name(struct json_writer *object, const char *member, uint64_t id)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "n%" PRIu64, id);
	json_add_text(object, member, id == 0 ? NULL : name);
}

static void
add_json_node_state(struct json_writer *object, const struct sample *node)
{
	static const char *const state[] = { "term", "voted_for", "leader",
	    "commit", "last" };

	add_json_node_name(object, "node", node->id);
	json_add_text(object, "role", sample_get_role_name(node));
	if (!sample_has_answer(node)) {
		for (size_t i = 0; i < sizeof(state) / sizeof(state[0]); i++)
			json_add_null(object, state[i]);
		return;
	}
	json_add_uint(object, "term", node->term);
	json_add_uint(object, "voted_for", node->vote);
	add_json_node_name(object, "leader", node->leader);
	json_add_uint(object, "commit", node->commit);
	json_add_uint(object, "last", node->last);
}

static void
add_json_dropped_entries(struct json_writer *object, const struct drop *drop)
{
	json_open_object(object, "dropped");
	json_add_uint(object, "first", drop->first);
	json_add_uint(object, "last", drop->last);
	json_add_uint(object, "first_term", drop->first_term);
	json_add_uint(object, "last_term", drop->last_term);
	json_close_object(object);
}

static void
add_json_cut_off_nodes(struct json_writer *object,
    const struct samples *samples)
{
	add_json_node_name(object, "leader",
	    samples_count_quorum(samples).leader);
	json_open_array(object, "cut_off");
	for (size_t i = 0; i < samples->cnt; i++)
		if (is_cut_off_from_leader(&samples->timelines[i]))
			add_json_node_name(object, NULL,
			    samples->timelines[i].now.id);
	json_close_array(object);
}

static void
print_json(const struct event *event)
{
	static const char *const kinds[] = { "role", "vote", "commit", "split",
	    "quorum", "drop", "reach" };
	struct json_writer *object = ctl_json_begin();

	json_add_int(object, "time_ms", event->wall_ns / NUM_NS_PER_MS);
	json_add_text(object, "event", kinds[event->kind]);
	if (event->node != NULL)
		add_json_node_state(object, event->node);
	if (event->node != NULL && event->kind == EVENT_DROP)
		add_json_dropped_entries(object, &event->node->dropped);
	if (event->samples != NULL)
		add_json_cut_off_nodes(object, event->samples);
	if (event->split_term != 0)
		json_add_uint(object, "term", event->split_term);
	if (event->quorum != NULL) {
		json_add_uint(object, "voters", event->quorum->voters);
		json_add_uint(object, "majority", event->quorum->majority);
		json_add_uint(object, "answer", event->quorum->answering);
		add_json_node_name(object, "leader", event->quorum->leader);
	}
	json_add_text(object, "text", event->text);
	ctl_json_print_line(object);
}

static void
report_event(struct events *events, const struct event *event)
{
	time_t seconds = event->wall_ns / NUM_NS_PER_S;
	int ms = (int)(event->wall_ns / NUM_NS_PER_MS % 1000);
	char clock[16] = "", line[EVENT_TEXT_MAX];
	struct tm tm;

	if (localtime_r(&seconds, &tm) != NULL)
		(void)strftime(clock, sizeof(clock), "%T", &tm);
	(void)snprintf(line, sizeof(line), "%s.%03d %s", clock, ms,
	    event->text);
	if (events->output == EVENTS_AS_JSON)
		print_json(event);
	else if (events->output == EVENTS_AS_LINES)
		printf("%s\n", line);
	/*
	 * The screen shows these kinds in fixed rows, not in its list of
	 * events.
	 */
	if (event->kind == EVENT_COMMIT || event->kind == EVENT_QUORUM ||
	    event->kind == EVENT_REACH)
		return;
	(void)strlcpy(events->kept[events->cnt % EVENTS_KEPT], line,
	    EVENT_TEXT_MAX);
	events->cnt++;
}

/* --- the cluster --------------------------------------------------------- */

static unsigned int
count_votes(const struct samples *samples, uint64_t term, uint64_t candidate)
{
	unsigned int cnt = 0;

	for (size_t i = 0; i < samples->cnt; i++) {
		const struct sample *node = &samples->timelines[i].now;

		if (node->term == term && node->vote == candidate &&
		    samples_is_voter(samples, node->id))
			cnt++;
	}
	return cnt;
}

/*
 * Report a term in which several candidates have votes, but none has a
 * majority.  While some voter has not voted, wait until a candidate has given
 * up.
 */
static void
report_split_vote(struct events *events, const struct samples *samples,
    uint64_t term, int64_t wall_ns, bool given_up)
{
	struct event event = { .kind = EVENT_SPLIT, .wall_ns = wall_ns,
	    .split_term = term };
	struct quorum quorum = samples_count_quorum(samples);
	unsigned int rivals = 0, undecided = 0;

	if (term == events->split_term)
		return;
	append_text(&event, "split vote in term %" PRIu64 ":", term);
	for (size_t i = 0; i < samples->cnt; i++) {
		const struct sample *node = &samples->timelines[i].now;
		bool has_voted = node->term == term && node->vote != 0;
		unsigned int votes = count_votes(samples, term, node->id);

		if (votes >= quorum.majority)
			return;
		if (!has_voted && node->role != ROLE_DOWN &&
		    samples_is_voter(samples, node->id))
			undecided++;
		if (votes == 0)
			continue;
		if (node->role != ROLE_CANDIDATE)
			return;
		append_text(&event, "%s n%" PRIu64 " has %u",
		    rivals > 0 ? "," : "", node->id, votes);
		rivals++;
	}
	if (rivals < 2 || (undecided > 0 && !given_up))
		return;
	append_text(&event, "; %u needed", quorum.majority);
	events->split_term = term;
	report_event(events, &event);
}

static void
describe_quorum(struct event *event, const struct quorum *quorum)
{
	if (quorum->voters == 0) {
		append_text(event, "no node has named the members yet");
		return;
	}
	append_text(event, "%u voter%s, a majority is %u, %u answer: ",
	    quorum->voters, quorum->voters == 1 ? "" : "s", quorum->majority,
	    quorum->answering);
	if (quorum->leader != 0 && quorum->led >= quorum->majority)
		append_text(event, "n%" PRIu64 " leads, %u more may fail",
		    quorum->leader, quorum->led - quorum->majority);
	else if (quorum->answering < quorum->majority)
		append_text(event, "too few to decide anything");
	else if (quorum->leader != 0)
		append_text(event, "no majority follows n%" PRIu64,
		    quorum->leader);
	else
		append_text(event, "none of them leads");
}

static void
describe_cut_off_nodes(struct event *event, const struct samples *samples,
    uint64_t leader)
{
	for (size_t i = 0; i < samples->cnt; i++)
		if (is_cut_off_from_leader(&samples->timelines[i]))
			append_text(event, "%sn%" PRIu64,
			    event->text[0] != '\0' ? ", " : "",
			    samples->timelines[i].now.id);
	if (event->text[0] != '\0')
		append_text(event, " cannot reach the leader n%" PRIu64,
		    leader);
}

/*
 * Report changes in the list of nodes that are cut off.  An empty list does not
 * prove that a partition has healed: the nodes may be down, or the leader new.
 */
static void
report_cut_off_nodes(struct events *events, const struct samples *samples,
    uint64_t leader, int64_t wall_ns)
{
	struct event event =
	    { .kind = EVENT_REACH, .wall_ns = wall_ns, .samples = samples };

	describe_cut_off_nodes(&event, samples, leader);
	if (strcmp(event.text, events->reach) == 0)
		return;
	(void)strlcpy(events->reach, event.text, sizeof(events->reach));
	if (event.text[0] == '\0')
		append_text(&event,
		    "no node is known to be cut off from a leader");
	report_event(events, &event);
}

void
events_report_cluster(struct events *events, const struct samples *samples,
    const struct sample *sample)
{
	struct quorum quorum = samples_count_quorum(samples);
	struct event event = { .kind = EVENT_QUORUM, .wall_ns = sample->wall_ns,
	    .quorum = &quorum };

	if (!samples_cover_all_nodes(samples))
		return;
	if (sample->role == ROLE_CANDIDATE)
		report_split_vote(events, samples, sample->term, event.wall_ns,
		    false);
	report_cut_off_nodes(events, samples, quorum.leader, event.wall_ns);
	describe_quorum(&event, &quorum);
	if (strcmp(event.text, events->quorum) == 0)
		return;
	(void)strlcpy(events->quorum, event.text, sizeof(events->quorum));
	report_event(events, &event);
}

/* --- one node ------------------------------------------------------------ */

static struct event
make_node_event(enum event_kind kind, const struct sample *node)
{
	struct event event = { .kind = kind, .wall_ns = node->wall_ns,
	    .node = node };

	append_text(&event, "n%" PRIu64 " ", node->id);
	return event;
}

static void
report_role(struct events *events, const struct sample *before,
    const struct sample *now)
{
	struct event event = make_node_event(EVENT_ROLE, now);

	if (now->role == ROLE_DOWN)
		append_text(&event, "is down");
	else if (now->role == ROLE_SILENT)
		append_text(&event, "does not answer");
	else if (now->role == ROLE_LEADER)
		append_text(&event, "leads");
	else if (now->role == ROLE_PRE_CANDIDATE)
		append_text(&event, "times out and asks for pre-votes");
	else if (now->role == ROLE_CANDIDATE)
		append_text(&event, "stands for election");
	else if (now->leader != 0 && now->role == ROLE_LEARNER)
		append_text(&event, "learns from n%" PRIu64, now->leader);
	else if (now->leader != 0)
		append_text(&event, "follows n%" PRIu64, now->leader);
	else if (before->role == ROLE_LEADER)
		append_text(&event, "steps down");
	else
		append_text(&event, "knows no leader");
	if (sample_has_answer(now))
		append_text(&event, " in term %" PRIu64, now->term);
	report_event(events, &event);
}

/* A vote in a node's first answer may be old, so it does not count as new. */
static bool
has_just_voted(const struct sample *before, const struct sample *now)
{
	if (!sample_has_answer(before) || now->vote == 0 ||
	    now->vote == now->id)
		return false;
	return now->term != before->term || now->vote != before->vote;
}

static void
report_commit(struct events *events, struct timeline *timeline,
    const struct sample *now)
{
	struct event event;

	if (!sample_has_answer(now) ||
	    !mono_passed(timeline->reported.quiet_until))
		return;
	if (now->commit == timeline->reported.commit &&
	    now->last == timeline->reported.last)
		return;
	timeline->reported.commit = now->commit;
	timeline->reported.last = now->last;
	timeline->reported.quiet_until = mono_after(COMMIT_GAP_NS);
	event = make_node_event(EVENT_COMMIT, now);
	append_text(&event, "has committed %" PRIu64 " of %" PRIu64 " entries",
	    now->commit, now->last);
	report_event(events, &event);
}

static void
describe_dropped_entries(struct event *event, const struct drop *drop)
{
	if (drop->first == drop->last)
		append_text(event, "drops entry %" PRIu64, drop->first);
	else
		append_text(event, "drops entries %" PRIu64 " to %" PRIu64,
		    drop->first, drop->last);
	if (drop->first_term == drop->last_term)
		append_text(event, " of term %" PRIu64, drop->first_term);
	else
		append_text(event, " of terms %" PRIu64 " to %" PRIu64,
		    drop->first_term, drop->last_term);
}

/*
 * Report log entries that the node has discarded.  Those in its first answer
 * may be old, and are skipped, unless the node was seen to be down before.
 */
static void
report_dropped_entries(struct events *events, struct timeline *timeline,
    const struct sample *now)
{
	const struct drop *drop = &now->dropped;
	bool is_new = timeline->reported.knows_drops && drop->first != 0 &&
	    memcmp(drop, &timeline->reported.dropped, sizeof(*drop)) != 0;

	if (now->role == ROLE_SILENT)
		return;
	timeline->reported.knows_drops = true;
	timeline->reported.dropped = *drop;
	if (is_new) {
		struct event event = make_node_event(EVENT_DROP, now);

		describe_dropped_entries(&event, drop);
		report_event(events, &event);
	}
}

void
events_report_node(struct events *events, const struct samples *samples,
    struct timeline *timeline, const struct sample *sample)
{
	const struct sample *old = &timeline->now;
	bool changed = sample->role != old->role || sample->term != old->term ||
	    sample->leader != old->leader;

	if (old->role == ROLE_CANDIDATE && sample->role == ROLE_PRE_CANDIDATE)
		report_split_vote(events, samples, old->term, sample->wall_ns,
		    true);
	if (has_just_voted(old, sample)) {
		struct event event = make_node_event(EVENT_VOTE, sample);

		append_text(&event, "votes for n%" PRIu64 " in term %" PRIu64,
		    sample->vote, sample->term);
		report_event(events, &event);
		/*
		 * A node that has just voted has no leader yet; do not report
		 * that.
		 */
		if (sample->role == ROLE_FOLLOWER && sample->leader == 0)
			changed = false;
	}
	if (changed)
		report_role(events, old, sample);
	report_dropped_entries(events, timeline, sample);
	report_commit(events, timeline, sample);
}
