/* choice: the keys on our own replicas, and the next operation on them. */

#include "inside.h"
#include "lib/base/num.h"

/*
 * After healing, clients only read until the replicas are equal, but no longer
 * than this: under new writes that moment could not be seen.
 */
#define QUIET_NS	NUM_NS_PER_S
#define RMW_PERCENT	20
#define PUT_PERCENT	50
#define RARE_PERCENT	10		/* so that reads meet the old state */
#define WEAK_PERCENT	30		/* of the writes to strong keys */

void
clients_keys(struct run *r)
{
	bool strong = r->o->level != LEVEL_EVENTUAL;
	bool eventual = r->o->level != LEVEL_STRONG;
	char name[16];

	for (int i = 1; i <= 3 && strong; i++) {
		(void)snprintf(name, sizeof(name), "s%d", i);
		load_key(r, name, STRONG_KEYS, REGWIRE_STRONG);
	}
	for (int i = 1; i <= 3 && eventual; i++) {
		(void)snprintf(name, sizeof(name), "e%d", i);
		load_key(r, name, EVENTUAL_KEYS, REGWIRE_EVENTUAL);
	}
	if (strong && eventual) {
		load_key(r, "m1", MIXED_KEYS, REGWIRE_STRONG);
		load_key(r, "m2", MIXED_KEYS, REGWIRE_STRONG);
	}
	if (strong) {
		load_key(r, "set.s", SET_KEYS, REGWIRE_STRONG);
		load_key(r, "count.s", COUNTER_KEYS, REGWIRE_STRONG);
	}
	if (eventual) {
		load_key(r, "set.e", SET_KEYS, REGWIRE_EVENTUAL);
		load_key(r, "count.e", COUNTER_KEYS, REGWIRE_EVENTUAL);
	}
}

static uint8_t
pick_key(struct run *r, bool modify)
{
	uint8_t k;

	do
		k = (uint8_t)draw(&r->random, r->seen.keys_cnt);
	while ((r->seen.keys[k].class >= REGISTERS) != modify);
	return k;
}

/* What is drawn depends on the seed only, never on the time. */
void
choice_draw(struct run *r, struct rec *c)
{
	bool quiet = digests_are_watched(r) &&
	    c->due < r->seen.healed_ns + QUIET_NS;
	bool both = draw(&r->random, 100) < RMW_PERCENT;
	const struct key *k;

	r->digests.resumed |= digests_are_watched(r) && !quiet;
	c->key = pick_key(r, both);
	k = &r->seen.keys[c->key];
	c->node = (uint8_t)(1 + draw(&r->random, r->seen.net.cnt));
	c->put = !both && draw(&r->random, 100) < (r->o->no_write_back ||
	    r->o->amnesia ? RARE_PERCENT : PUT_PERCENT);
	c->level = (uint8_t)k->level;
	if (k->class == MIXED_KEYS)
		c->level = (uint8_t)draw(&r->random, LEVELS);
	if (r->o->weak_writer && k->class == STRONG_KEYS && c->put &&
	    draw(&r->random, 100) < WEAK_PERCENT)
		c->level = quiet ? REGWIRE_STRONG : REGWIRE_EVENTUAL;
	c->roaming = draw(&r->random, 2) == 0;
	c->modify = both && !quiet;
	c->put &= !quiet;
}
