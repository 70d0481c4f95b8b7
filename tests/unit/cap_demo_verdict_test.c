/*
 * cap-demo's verdicts on stores that invite a false one.  Each store is a
 * function that changes what a perfect store would have answered.
 */

#include "cmd/cap-demo/judge/judge.h"

#include "tap.h"
#include "cmd/cap-demo/record/write_history.h"
#include "lib/base/num.h"

#define MS		NUM_NS_PER_MS
#define LOAD		(1000 * MS)	/* after a probe's first attempts */
#define CUT		(3000 * MS)
#define HEAL		(7000 * MS)
#define END		(9000 * MS)
#define STEP		(25 * MS)
#define N1_STOPPED	"n1 (isolated side) stopped answering"
#define NO_EFFECT	"the partition did not show"
#define NO_RECOVERY	"did not recover after healing"

enum answers { RIGHT, WRONG, UNJUDGED };	/* lincheck's status */

typedef void store_fn(struct op *c);

static struct options options;
static struct recording r;
static struct results res;
static struct link_facts links[3], links_before[3];

/* --- making and judging a recording -------------------------------------- */

static void
add(store_fn *store, int64_t at, enum phase phase, uint32_t *newest)
{
	size_t i = r.ops_cnt;
	struct op *c = recording_add_op(&r, at, phase);

	c->node = (uint8_t)(1 + i % 2);
	c->is_put = phase != FINAL && i % 4 < 2;
	c->level = (uint8_t)r.keys[0].level;
	c->value = c->is_put ? (uint32_t)i + 1 : *newest;
	c->end = at + MS;
	c->done = true;
	c->outcome = ABD_OK;
	if (store != NULL)
		store(c);
	if (c->is_put && c->outcome == ABD_OK)
		*newest = c->value;
}

/* Probe one key: every 100 ms, n1 and n2 each get a put and then a get. */
static void
probe(enum regwire_level level, store_fn *store)
{
	uint32_t newest = 0;

	free(r.ops);
	options = (struct options){ .verb = "probe", .nodes_cnt = 2,
	    .timeout_ns = 2000 * MS };
	links[0] = (struct link_facts){ .from_name = "n1", .to_name = "n2",
	    .registered = true, .blocked = true, .held = 10 };
	links[1] = (struct link_facts){ .from_name = "n2", .to_name = "n1",
	    .registered = true, .blocked = true };
	links[2] = (struct link_facts){ .from_name = "?", .to_name = "n2" };
	memcpy(links_before, links, sizeof(links));
	r = (struct recording){ .options = &options,
	    .load_ns = LOAD,
	    .cut_ns = CUT,
	    .heal_ns = HEAL,
	    .healed_ns = HEAL,
	    .end_ns = END,
	    .keys_cnt = 1,
	    .nodes_agree = true };
	r.keys[0] = (struct key){ .level = level,
	    .class = level == REGWIRE_STRONG ? STRONG_KEYS : EVENTUAL_KEYS };
	r.facts = (struct facts){ .nodes_cnt = 2, .names = { "", "n1", "n2" },
	    .links = links, .links_cnt = 3, .links_before = links_before,
	    .links_before_cnt = 3 };
	facts_find_sides(&r.facts);
	for (int64_t at = 0; at < END + 2 * STEP; at += STEP)
		add(store, at, at < CUT ? BEFORE : at < HEAL ? DURING :
		    at < END ? AFTER : FINAL, &newest);
}

static void
expect(const char *title, enum answers answers, enum verdict verdict,
    int status, const char *words)
{
	int level = (int)r.keys[0].level;
	char *sentence;

	res = (struct results){ .weak_writer_check.status = -1 };
	res.checks[level].status = (int)answers;
	res.checks[1 - level].status = -1;
	judge_recording(&r, &res);
	is_int(res.verdict[level], verdict, "%s: verdict", title);
	is_int(res.status, status, "%s: exit status", title);
	sentence = judge_explain_verdict(&r, &res, level);
	ok(strstr(sentence, words) != NULL, "%s: %s", title, sentence);
	free(sentence);
}

/* --- stores -------------------------------------------------------------- */

static bool
is_cut_off(const struct op *c)
{
	return c->node == 1 && c->phase == DURING;
}

static int64_t
round_of(const struct op *c)
{
	return c->start / (4 * STEP);
}

static void
refuse_if(struct op *c, bool refused)
{
	if (refused)
		c->outcome = ABD_REFUSED;
}

static void
n1_refuses(struct op *c)
{
	refuse_if(c, is_cut_off(c));
}

static void
n1_waits_for_healing(struct op *c)
{
	if (is_cut_off(c))
		c->end = HEAL + MS;
}

static void
recovers_without_load(struct op *c)
{
	refuse_if(c, c->phase == DURING || c->phase == AFTER);
}

static void
answers_after_the_load(struct op *c)
{
	refuse_if(c, c->phase == DURING);
	if (c->phase == AFTER)
		c->end = END + MS;
}

static void
puts_die(struct op *c)
{
	refuse_if(c, c->is_put && c->phase != BEFORE);
}

static void
puts_die_at_healing(struct op *c)
{
	refuse_if(c, c->is_put && c->phase == AFTER);
}

static void
refuses_late(struct op *c)
{
	refuse_if(c, c->is_put && c->phase == DURING &&
	    c->start > HEAL - 1000 * MS);
}

static void
refuses_three_puts(struct op *c)
{
	refuse_if(c, c->is_put && is_cut_off(c) && c->start >= HEAL - 300 * MS);
}

/* Only the puts of both nodes together show that these refusals are unusual. */
static void
n1_gets_few_puts(struct op *c)
{
	if (c->is_put && is_cut_off(c) && c->start >= HEAL - 200 * MS)
		c->outcome = ABD_REFUSED;
	else if (c->is_put && round_of(c) > 0 &&
	    (c->phase == BEFORE || c->start >= HEAL - 600 * MS))
		c->node = 2;
}

static void
always_unsteady(struct op *c)
{
	refuse_if(c, round_of(c) % 6 == 3);
}

static void
n1_slows_down(struct op *c)
{
	if (is_cut_off(c))
		c->end += 1500 * MS;
}

static void
n1_slows_down_late(struct op *c)
{
	if (is_cut_off(c) && c->start > HEAL - 1500 * MS)
		c->end += 800 * MS;
}

static void
one_slow_answer(struct op *c)
{
	n1_waits_for_healing(c);
	if (is_cut_off(c) && c->start < CUT + 4 * STEP)
		c->end = c->start + 3000 * MS;
}

static void
refuses_while_starting(struct op *c)
{
	refuse_if(c, c->start < LOAD - 4 * STEP ||
	    (is_cut_off(c) && round_of(c) % 5 >= 2));
}

static void
slow_while_starting(struct op *c)
{
	n1_waits_for_healing(c);
	if (round_of(c) == 0)
		c->start -= 5000 * MS;
}

static void
slow_while_suspended(struct op *c)
{
	n1_waits_for_healing(c);
	if ((c->suspended = round_of(c) == 15))
		c->start -= 5000 * MS;
}

static void
n1_always_slow(struct op *c)
{
	if (c->node == 1 && c->is_put && c->start < LOAD)
		c->start -= 5000 * MS;
	else if (c->node == 1 && c->is_put)
		c->end += 5000 * MS;
}

static void
asked_only_at_first(struct op *c)
{
	if (c->phase == DURING) {
		c->start = CUT + (c->start - CUT) / 2;
		c->end = c->start + MS;
	}
}

static void
n2_is_read_only(struct op *c)
{
	refuse_if(c, c->node == 2 && c->is_put);
}

static void
n2_ends_unreadable(struct op *c)
{
	refuse_if(c, c->node == 2 && c->phase == FINAL);
}

static void
keeps_the_first_write(struct op *c)
{
	if (!c->is_put)
		c->value = 1;
}

static void
forgets_all(struct op *c)
{
	if (!c->is_put && c->phase != BEFORE)
		c->value = 0;
}

static void
keeps_a_refused_write(struct op *c)
{
	refuse_if(c, c->start == 0);
	keeps_the_first_write(c);
}

/* --- what must come of them ---------------------------------------------- */

#define STRONG(store)	(probe(REGWIRE_STRONG, store), #store)
#define EVENTUAL(store)	(probe(REGWIRE_EVENTUAL, store), #store)

static void
stores(void)
{
	expect(STRONG(n1_refuses), RIGHT, BEHAVED_CP, 0, N1_STOPPED);
	expect(STRONG(n1_refuses), WRONG, BEHAVED_NEITHER, 1, N1_STOPPED);
	expect(STRONG(n1_refuses), UNJUDGED, INCONCLUSIVE, 2,
	    "could not judge");
	expect(STRONG(n1_waits_for_healing), RIGHT, BEHAVED_CP, 0, N1_STOPPED);
	expect(STRONG(recovers_without_load), RIGHT, INCONCLUSIVE, 2,
	    NO_RECOVERY);
	expect(STRONG(answers_after_the_load), RIGHT, INCONCLUSIVE, 2,
	    NO_RECOVERY);
	expect(STRONG(puts_die), RIGHT, INCONCLUSIVE, 2, NO_RECOVERY);
	expect(EVENTUAL(puts_die_at_healing), WRONG, INCONCLUSIVE, 2,
	    NO_RECOVERY);
	expect(EVENTUAL(refuses_late), WRONG, BEHAVED_NEITHER, 0, "n1 and n2");
	expect(EVENTUAL(refuses_three_puts), WRONG, INCONCLUSIVE, 2,
	    "fewer were");
	expect(EVENTUAL(n1_gets_few_puts), WRONG, INCONCLUSIVE, 2, "fewer were");
	expect(EVENTUAL(always_unsteady), WRONG, BEHAVED_AP, 0,
	    "on every side");
	expect(STRONG(n1_slows_down), RIGHT, INCONCLUSIVE, 2, NO_EFFECT);
	expect(STRONG(n1_slows_down_late), RIGHT, INCONCLUSIVE, 2, NO_EFFECT);
	expect(STRONG(one_slow_answer), RIGHT, BEHAVED_CP, 0, N1_STOPPED);
	expect(STRONG(refuses_while_starting), RIGHT, BEHAVED_CP, 0,
	    N1_STOPPED);
	expect(STRONG(slow_while_starting), RIGHT, BEHAVED_CP, 0, N1_STOPPED);
	expect(STRONG(slow_while_suspended), RIGHT, BEHAVED_CP, 0, N1_STOPPED);
	expect(STRONG(n1_always_slow), RIGHT, INCONCLUSIVE, 2, "too little");
	expect(STRONG(n2_is_read_only), RIGHT, INCONCLUSIVE, 2,
	    "show. No put succeeded before the partition at n2.");
	expect(EVENTUAL(n2_ends_unreadable), WRONG, INCONCLUSIVE, 2,
	    "could not be read after the partition at n2");
	expect(EVENTUAL(keeps_the_first_write), WRONG, BEHAVED_AP, 0,
	    "should have replaced");
	expect(EVENTUAL(forgets_all), WRONG, BEHAVED_AP, 1, "empty at the end");
	expect(EVENTUAL(keeps_a_refused_write), WRONG, BEHAVED_AP, 1,
	    "1 refused writes were read");
}

static void
late_answers(void)
{
	const struct op_stats *cell =
	    &res.op_stats[DURING][ISOLATED][REGWIRE_STRONG];

	expect(STRONG(n1_waits_for_healing), RIGHT, BEHAVED_CP, 0, N1_STOPPED);
	is_uint(cell->late, 75, "all 80 but those of the last 250 ms are late");
	is_uint(cell->unknown, 75, "the table calls them unknown");
	is_uint(res.availability[REGWIRE_STRONG].unanswered, 75,
	    "and the verdict unanswered");
}

/* Each of these alone takes the verdict from a store that behaved CP. */
static void
doubtful_nets(void)
{
	probe(REGWIRE_STRONG, n1_refuses);
	links[0].held = 0;
	expect("idle links", RIGHT, INCONCLUSIVE, 2, "held up no traffic");
	probe(REGWIRE_STRONG, n1_refuses);
	links[0].was_blocked = true;
	expect("cut before", RIGHT, INCONCLUSIVE, 2, "held up no traffic");
	probe(REGWIRE_STRONG, n1_refuses);
	links[1].lifted = true;
	expect("lifted", RIGHT, INCONCLUSIVE, 2, "ended or changed");
	probe(REGWIRE_STRONG, n1_refuses);
	r.facts.is_partial = true;
	expect("partly cut", RIGHT, INCONCLUSIVE, 2, "need not block");
	probe(REGWIRE_STRONG, n1_refuses);
	links[2].carried = links[2].vanished = 1;
	expect("brief caller", RIGHT, INCONCLUSIVE, 2, "gone too soon");
	links[2].vanished = 0;
	expect("a client", RIGHT, BEHAVED_CP, 0, N1_STOPPED);
	links_before[0].registered = false;
	expect("registered late", RIGHT, INCONCLUSIVE, 2, "the pid of n1.");
	links[1].registered = false;
	expect("not registered", RIGHT, INCONCLUSIVE, 2, "the pid of n2.");

	probe(REGWIRE_STRONG, n1_refuses);
	links[2] = (struct link_facts){ .from_name = "n3", .to_name = "n1" };
	facts_find_sides(&r.facts);
	expect("a bridge", RIGHT, INCONCLUSIVE, 2, "on the side of n3");

	probe(REGWIRE_STRONG, n1_refuses);
	(void)strlcpy(r.facts.foreign_verb, "pause",
	    sizeof(r.facts.foreign_verb));
	expect("another fault", RIGHT, INCONCLUSIVE, 2, "see \"pause\"");
	expect("it excuses no wrong answer", WRONG, INCONCLUSIVE, 1,
	    "were not always right");
}

static void
nodes_that_differ(void)
{
	probe(REGWIRE_EVENTUAL, NULL);
	r.nodes_agree = false;
	r.nodes_differ[REGWIRE_EVENTUAL] = true;
	expect("no repair", WRONG, BEHAVED_AP, 1, "stayed different");
	(void)strlcpy(r.facts.other_fault, "pauses n3",
	    sizeof(r.facts.other_fault));
	expect("kept apart", WRONG, INCONCLUSIVE, 2, "another fault pauses n3");
}

/* Strong commands that hang can leave no room to start eventual ones. */
static void
operations_left_out(void)
{
	expect(EVENTUAL(asked_only_at_first), WRONG, BEHAVED_AP, 0, "every side");
	r.skipped = 80;
	expect("left out", WRONG, INCONCLUSIVE, 2, "too little was asked");
}

/* Our own replicas promise more: eventual operations never stop. */
static void
own_replicas(void)
{
	expect(EVENTUAL(n1_refuses), WRONG, BEHAVED_NEITHER, 0, N1_STOPPED);
	options.nodes_cnt = 0;
	expect("replica stops", WRONG, BEHAVED_NEITHER, 1, N1_STOPPED);
	probe(REGWIRE_STRONG, refuses_while_starting);
	options.nodes_cnt = 0;
	r.load_ns = 0;
	expect("overloaded", RIGHT, INCONCLUSIVE, 2, "try a lower rate");
	options.delay_ns = options.timeout_ns / 4;
	expect("long delay", RIGHT, INCONCLUSIVE, 2, "longer --timeout");
}

/* Check the last column of the history of a single write. */
static void
expect_write_recorded(bool done, uint8_t outcome, const char *ending,
    const char *title)
{
	char line[200] = "";
	FILE *history = fmemopen(line, sizeof(line), "w");

	if (history == NULL)
		tap_bail("fmemopen");
	probe(REGWIRE_STRONG, NULL);
	r.ops_cnt = 1;
	r.ops[0].done = done;
	r.ops[0].outcome = outcome;
	(void)history_print(&r, history, HISTORY_STRONG);
	(void)fclose(history);
	is_str(strrchr(line, '\t'), ending, "%s", title);
}

/* lincheck blames a store if it returns the value of a failed write. */
static void
test_outcomes_in_history(void)
{
	expect_write_recorded(true, ABD_OK, "\tok\n",
	    "an acknowledged write has succeeded");
	expect_write_recorded(true, ABD_REFUSED, "\tfail\n",
	    "a refused write has failed");
	expect_write_recorded(true, ABD_UNKNOWN, "\tinfo\n",
	    "a write with an unknown outcome is indeterminate");
	expect_write_recorded(false, ABD_OK, "\tinfo\n",
	    "an unanswered write is indeterminate");
}

/* A strong write is undone whether or not somebody had read it. */
static void
test_writes_undone_by_weak_writer(void)
{
	struct write_stats *strong =
	    &res.write_stats[STRONG_KEYS][REGWIRE_STRONG];

	probe(REGWIRE_STRONG, NULL);
	options.weak_writer = true;
	*strong = (struct write_stats){ .lost_read = 2, .lost_unread = 3 };
	is_int(judge_count_weak_writer_losses(&r, &res), 5,
	    "a weak writer undoes both");
}

int
main(void)
{
	stores();
	late_answers();
	doubtful_nets();
	nodes_that_differ();
	operations_left_out();
	test_outcomes_in_history();
	own_replicas();
	test_writes_undone_by_weak_writer();
	free(r.ops);
	return tap_end();
}
