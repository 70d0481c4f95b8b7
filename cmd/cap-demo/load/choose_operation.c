/*
 * choose_operation: define the keys on our replicas, and choose each operation
 * at random.
 */

#include "inside.h"
#include "lib/base/num.h"

/*
 * After healing, clients only read until the replicas are equal, because new
 * writes would hide that moment.  The pause lasts at most this long.
 */
#define QUIET_NS	NUM_NS_PER_S

#define KEYS_PER_LEVEL	3
#define RMW_PERCENT	20
#define PUT_PERCENT	50
/*
 * With --amnesia or --no-write-back, writes are rare, so that reads still find
 * the old state.
 */
#define RARE_PERCENT	10
/* With --weak-writer, this share of the writes to strong keys is eventual. */
#define WEAK_PERCENT	30

void
clients_define_keys(struct run *run)
{
	bool strong = run->options->level != LEVEL_EVENTUAL;
	bool eventual = run->options->level != LEVEL_STRONG;
	char name[16];

	for (int i = 1; i <= KEYS_PER_LEVEL && strong; i++) {
		(void)snprintf(name, sizeof(name), "s%d", i);
		load_add_key(run, name, STRONG_KEYS, REGWIRE_STRONG);
	}
	for (int i = 1; i <= KEYS_PER_LEVEL && eventual; i++) {
		(void)snprintf(name, sizeof(name), "e%d", i);
		load_add_key(run, name, EVENTUAL_KEYS, REGWIRE_EVENTUAL);
	}
	if (strong && eventual) {
		load_add_key(run, "m1", MIXED_KEYS, REGWIRE_STRONG);
		load_add_key(run, "m2", MIXED_KEYS, REGWIRE_STRONG);
	}
	if (strong) {
		load_add_key(run, "set.s", SET_KEYS, REGWIRE_STRONG);
		load_add_key(run, "count.s", COUNTER_KEYS, REGWIRE_STRONG);
	}
	if (eventual) {
		load_add_key(run, "set.e", SET_KEYS, REGWIRE_EVENTUAL);
		load_add_key(run, "count.e", COUNTER_KEYS, REGWIRE_EVENTUAL);
	}
}

static uint8_t
pick_key(struct run *run, bool modify)
{
	uint8_t key;

	do
		key = (uint8_t)draw_below(&run->random,
		    run->recording.keys_cnt);
	while ((run->recording.keys[key].class >= REGISTERS) != modify);
	return key;
}

/* The sequence of random numbers depends only on the seed, never on timing. */
void
choose_operation(struct run *run, struct op *op)
{
	bool reads_only = is_timing_convergence(run) &&
	    op->due < run->recording.healed_ns + QUIET_NS;
	bool is_rmw = draw_below(&run->random, 100) < RMW_PERCENT;
	const struct key *key;

	run->digests.writes_resumed |= is_timing_convergence(run) &&
	    !reads_only;
	op->key = pick_key(run, is_rmw);
	key = &run->recording.keys[op->key];
	op->node = (uint8_t)(1 +
	    draw_below(&run->random, run->recording.facts.nodes_cnt));
	op->is_put = !is_rmw &&
	    draw_below(&run->random, 100) <
	    (run->options->no_write_back || run->options->amnesia ?
	    RARE_PERCENT : PUT_PERCENT);
	op->level = (uint8_t)key->level;
	if (key->class == MIXED_KEYS)
		op->level = (uint8_t)draw_below(&run->random, LEVELS);
	if (run->options->weak_writer && key->class == STRONG_KEYS &&
	    op->is_put && draw_below(&run->random, 100) < WEAK_PERCENT)
		op->level = reads_only ? REGWIRE_STRONG : REGWIRE_EVENTUAL;
	op->roaming = draw_below(&run->random, 2) == 0;
	op->modify = is_rmw && !reads_only;
	op->is_put &= !reads_only;
}
