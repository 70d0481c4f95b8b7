/*
 * probe: run the experiment on a store that is not ours.  Its links already
 * lead through a net that is up.
 */

#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cap-demo.h"
#include "experiment.h"
#include "cmd/cap-demo/judge/judge.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define RATE		20.0
#define LOAD_NS		(20 * NUM_NS_PER_S)
#define PATIENCE	2	/* timeouts until a store must have worked */
#define TIMEOUT_NS	(2 * NUM_NS_PER_S)
#define AGREE_NS	(15 * NUM_NS_PER_S)
#define REST_NS		(250 * NUM_NS_PER_MS)
/* Every command ends: at the latest it is killed. */
#define FOREVER_NS	(INT64_MAX / 2)

/* A store that is starting or catching up needs the processor more than we. */
static bool
try_again(struct run *r, bool last)
{
	if (last)
		return false;
	r->driver->turn(r, run_now(r) + REST_NS);
	return true;
}

/*
 * What the partition changes can only be told of a store that works without
 * it: write every key, then read until every node has returned a value.
 */
static bool
works(struct run *r)
{
	struct mono deadline;
	struct available a;
	bool good, put = false;

	deadline = mono_after(PATIENCE * r->o->timeout_ns);
	do {
		if (!put)
			(void)load_every(r, BEFORE, true, FOREVER_NS);
		(void)load_every(r, BEFORE, false, FOREVER_NS);
		good = put = true;
		for (size_t k = 0; k < r->seen.keys_cnt; k++) {
			judge_available(&r->seen, &a, r->seen.keys[k].level);
			put &= a.base_puts > 0;
			good &= judge_has_base(&a);
		}
	} while (!good && try_again(r, mono_passed(deadline)));
	r->seen.load_ns = r->next_due;
	r->seen.cut_ns += r->seen.load_ns;
	r->seen.heal_ns += r->seen.load_ns;
	r->seen.end_ns += r->seen.load_ns;
	return good;
}

/*
 * Read every key at every node: do they all say the same?  A get that fails
 * shows no difference, so the node's answer of an earlier round stands.
 */
static bool
agree(struct run *r)
{
	const struct rec *last[KEYS_MAX][PROBE_NODES_MAX + 1] = { { NULL } };

	(void)load_every(r, FINAL, false, FOREVER_NS);
	for (size_t i = 0; i < r->seen.recs_cnt; i++) {
		const struct rec *c = &r->seen.recs[i];

		if (c->phase == FINAL && rec_answered(c))
			last[c->key][c->node] = c;
	}
	memset(r->seen.differ, 0, sizeof(r->seen.differ));
	for (size_t k = 0; k < r->seen.keys_cnt; k++)
		for (unsigned int i = 1; i <= r->seen.net.cnt; i++)
			if (last[k][1] == NULL || last[k][i] == NULL ||
			    last[k][i]->stamp.hlc != last[k][1]->stamp.hlc)
				r->seen.differ[r->seen.keys[k].level] = true;
	return !r->seen.differ[REGWIRE_STRONG] &&
	    !r->seen.differ[REGWIRE_EVENTUAL];
}

/* Reads that began before the deadline may be old, after ^Z for example. */
static void
converge(struct run *r)
{
	struct mono deadline = mono_after(AGREE_NS);
	bool last;

	/* Nodes that all reload their data agree, too: on nothing. */
	do {
		last = mono_passed(deadline);
		r->seen.equal_digests = agree(r);
	} while ((!r->seen.equal_digests || judge_vanished(&r->seen)) &&
	    try_again(r, last));
}

static void
make_keys(struct run *r)
{
	const struct options *o = r->o;
	char name[16];

	for (unsigned int l = 0; l < LEVELS; l++) {
		if ((l == REGWIRE_STRONG ? o->get : o->eventual_get) == NULL)
			continue;
		for (int i = 1; i <= PROBE_KEYS; i++) {
			(void)snprintf(name, sizeof(name), "%c%d",
			    level_names[l][0], i);
			load_key(r, name, l == REGWIRE_STRONG ? STRONG_KEYS :
			    EVENTUAL_KEYS, (enum regwire_level)l);
		}
	}
}

/* --- the partition ------------------------------------------------------- */

/* All nodes of the net, in an order that the seed decides; the caller's. */
static const char **
shuffle_nodes(const struct run *r, size_t *cnt)
{
	const struct link_proof *p = r->seen.net.proofs;
	const char **names = calloc(r->seen.net.proofs_cnt + 1, sizeof(*names));
	uint64_t random = r->o->seed;
	size_t at;

	if (names == NULL)
		err(EX_OSERR, NULL);
	*cnt = 0;
	for (size_t i = 0; i < r->seen.net.proofs_cnt; i++) {
		if (strcmp(p[i].from_name, "?") == 0 || (i > 0 &&
		    strcmp(p[i].from_name, p[i - 1].from_name) == 0))
			continue;	/* a caller nobody knows; known already */
		at = draw(&random, ++*cnt);
		names[*cnt - 1] = names[at];
		names[at] = p[i].from_name;
	}
	return names;
}

/* How many nodes of a random order say it all; 0: chance has no part in it. */
static size_t
count_named(const char *shape, size_t cnt)
{
	if (strcmp(shape, "majority") == 0)
		return cnt > 2 ? (cnt - 1) / 2 : 1;
	if (strcmp(shape, "minority-third") == 0)
		return (cnt - 1) / 3;
	if (strcmp(shape, "one") == 0)
		return 1;
	return strcmp(shape, "bridge") == 0 ||
	    strcmp(shape, "majorities-ring") == 0 ? cnt : 0;
}

/*
 * The partition that was asked for, in words that leave nothing to chance: the
 * net has a seed of its own, and would choose other nodes each time.
 */
static char *
choose_partition(const struct run *r)
{
	char shape[32] = "", node[40] = "", *words;
	size_t cnt, named, len, at = 0, size;
	int rest = 0, end = 0;
	const char **names = shuffle_nodes(r, &cnt), *modifiers;
	FILE *f = open_memstream(&words, &size);

	if (f == NULL)
		err(EX_OSERR, NULL);
	(void)sscanf(r->o->shape, "%31s %n%39s %n", shape, &rest, node, &end);
	modifiers = r->o->shape + rest;
	named = count_named(shape, cnt);
	len = strcspn(node, ",");
	while (at < cnt && (strncmp(names[at], node, len) != 0 ||
	    names[at][len] != '\0'))
		at++;
	if (at < cnt && node[len] == '\0' && strcmp(shape, "bridge") == 0) {
		names[at] = names[0];	/* the others are left to chance */
		names[0] = node;
		modifiers = r->o->shape + end;
		at = cnt;
	}
	if (named == 0 || at < cnt) {
		fputs(r->o->shape, f);
	} else {
		if (named == cnt)
			fprintf(f, "%s ", shape);
		for (size_t i = 0; i < named; i++)
			fprintf(f, "%s%s", i > 0 ? "," : "", names[i]);
		fprintf(f, "%s%s", *modifiers != '\0' ? " " : "", modifiers);
	}
	free(names);
	if (fclose(f) == EOF)
		err(EX_OSERR, NULL);
	return words;
}

/* --- options ------------------------------------------------------------- */

/* Without the key every key would be the same one; without the value nothing
 * that is read could be known again. */
static void
check_command(const char *option, const char *command, bool put)
{
	const char *missing = command == NULL ? NULL :
	    strstr(command, "{key}") == NULL ? "{key}" :
	    put && strstr(command, "{value}") == NULL ? "{value}" : NULL;

	if (missing != NULL)
		errx(EX_USAGE, "--%s %s: %s is missing from the command; the "
		    "probe replaces it with the %s", option, command, missing,
		    missing[1] == 'k' ? "key" : "value");
}

/* It may be meant, as when all clients ask one primary, or be a typo. */
static void
warn_same_addr(const struct options *o)
{
	const char *commands[] = { o->get, o->put, o->eventual_get,
	    o->eventual_put };
	bool by_addr = false;

	for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++)
		by_addr |= commands[i] != NULL &&
		    strstr(commands[i], "{addr}") != NULL &&
		    strstr(commands[i], "{node}") == NULL;
	for (size_t i = 0; by_addr && i < o->nodes_cnt; i++)
		for (size_t k = 0; k < i; k++)
			if (strcmp(o->nodes[i].addr, o->nodes[k].addr) == 0)
				warnx("%s and %s have the same address, %s, so "
				    "one node is reported as both; check --node",
				    o->nodes[k].name, o->nodes[i].name,
				    o->nodes[i].addr);
}

static void
set_defaults(struct options *o)
{
	if (o->rate == 0)
		o->rate = RATE;
	if (o->wait_ns == -1)
		o->wait_ns = LOAD_NS;
	if (!o->has_timeout)
		o->timeout_ns = TIMEOUT_NS;
	if (o->shape == NULL)
		o->shape = "majority";
	if (o->dir == NULL)
		o->dir = getenv("PARTSIM_NET");
	if (o->dir == NULL || o->dir[0] == '\0')
		errx(EX_USAGE, "no net given: use -C or set PARTSIM_NET; to "
		    "make one, type: partsim -C net up -n 3 &");
	if (o->nodes_cnt < 2)
		errx(EX_USAGE, "probe needs at least two nodes, each with "
		    "--node name=addr");
	if ((o->get == NULL) != (o->put == NULL) ||
	    (o->get == NULL && o->eventual_get == NULL))
		errx(EX_USAGE, "probe needs both --get and --put, or both "
		    "--eventual-get and --eventual-put");
	if (o->get == NULL && o->eventual_put == NULL)
		errx(EX_USAGE, "--eventual-get needs --eventual-put, or both "
		    "--get and --put");
	if (o->eventual_get == NULL && o->eventual_put != NULL)
		errx(EX_USAGE, "--eventual-put needs --eventual-get, to read "
		    "back what was written");
	check_command("get", o->get, false);
	check_command("put", o->put, true);
	check_command("eventual-get", o->eventual_get, false);
	check_command("eventual-put", o->eventual_put, true);
	warn_same_addr(o);
	o->level = o->get == NULL ? LEVEL_EVENTUAL :
	    o->eventual_get == NULL ? LEVEL_STRONG : LEVEL_MIX;
}

int
probe_main(struct options *o, char *operands[])
{
	static struct run r;
	char *cut;

	(void)operands;
	set_defaults(o);
	experiment_begin(&r, o);
	make_keys(&r);
	net_attach(&r.net, o);
	net_look(&r.net, false);
	net_check_names(&r.net);
	cut = choose_partition(&r);
	/* The time before the partition must be a time without one. */
	net_heal(&r.net);
	net_look(&r.net, true);
	commands_begin(&r);
	if (works(&r)) {
		net_heal(&r.net);	/* a scenario may have made one since */
		net_note_load(&r.net);
		experiment_run(&r, cut, NULL);
		load_drain(&r, FOREVER_NS);
		converge(&r);
		net_look_others(&r.net);
	} else {
		r.seen.cut_ns = r.seen.heal_ns = r.seen.end_ns = run_now(&r);
	}
	commands_end();
	free(cut);
	return experiment_end(&r);
}
