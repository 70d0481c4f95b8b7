/*
 * probe_user_store: run the experiment on the user's own store, whose nodes
 * already communicate through a running partsim.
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

#define DEFAULT_RATE	20.0
#define LOAD_NS		(20 * NUM_NS_PER_S)
/* The warm-up may last this many timeouts. */
#define WARM_UP_TIMEOUTS	2
#define TIMEOUT_NS	(2 * NUM_NS_PER_S)
#define AGREE_NS	(15 * NUM_NS_PER_S)
#define RETRY_NS	(250 * NUM_NS_PER_MS)
/* Waiting for commands needs no limit, since each is killed at its timeout. */
#define FOREVER_NS	(INT64_MAX / 2)

/*
 * Return false after the last attempt.  Otherwise pause and return true: a
 * store that is starting or catching up needs the processor more than we do.
 */
static bool
pause_before_retry(struct run *run, bool was_last)
{
	if (was_last)
		return false;
	run->driver->await_answers(run, load_now_ns(run) + RETRY_NS);
	return true;
}

/*
 * Write every key, then read until every node has returned a value.  Return
 * false if that fails: a store that does not work without a partition cannot
 * show the effect of one.
 */
static bool
warm_up_store(struct run *run)
{
	struct mono deadline;
	struct availability availability;
	bool works_everywhere, has_written = false;

	deadline = mono_after(WARM_UP_TIMEOUTS * run->options->timeout_ns);
	do {
		if (!has_written)
			(void)load_access_all_keys(run, BEFORE, true,
			    FOREVER_NS);
		(void)load_access_all_keys(run, BEFORE, false, FOREVER_NS);
		works_everywhere = has_written = true;
		for (size_t key = 0; key < run->recording.keys_cnt; key++) {
			judge_availability(&run->recording, &availability,
			    run->recording.keys[key].level);
			has_written &= availability.base_puts > 0;
			works_everywhere &=
			    judge_worked_before_cut(&availability);
		}
	} while (!works_everywhere &&
	    pause_before_retry(run, mono_passed(deadline)));
	/* The phases begin after the warm-up. */
	run->recording.load_ns = run->next_due;
	run->recording.cut_ns += run->recording.load_ns;
	run->recording.heal_ns += run->recording.load_ns;
	run->recording.end_ns += run->recording.load_ns;
	return works_everywhere;
}

/*
 * Read every key at every node, and return whether all nodes agree.  If a get
 * fails, the node's answer from an earlier round is used.
 */
static bool
read_and_compare_nodes(struct run *run)
{
	const struct op *last[KEYS_MAX][PROBE_NODES_MAX + 1] = { { NULL } };
	bool *differ = run->recording.nodes_differ;

	(void)load_access_all_keys(run, FINAL, false, FOREVER_NS);
	for (size_t i = 0; i < run->recording.ops_cnt; i++) {
		const struct op *op = &run->recording.ops[i];

		if (op->phase == FINAL && op_succeeded(op))
			last[op->key][op->node] = op;
	}
	differ[REGWIRE_STRONG] = differ[REGWIRE_EVENTUAL] = false;
	for (size_t key = 0; key < run->recording.keys_cnt; key++)
		for (unsigned int i = 1; i <= run->recording.facts.nodes_cnt;
		    i++)
			if (last[key][1] == NULL || last[key][i] == NULL ||
			    last[key][i]->stamp.hlc != last[key][1]->stamp.hlc)
				differ[run->recording.keys[key].level] = true;
	return !differ[REGWIRE_STRONG] && !differ[REGWIRE_EVENTUAL];
}

/*
 * Read until the nodes agree, or time is up.  The last round begins after the
 * deadline, because earlier reads may be old, after ^Z for example.
 */
static void
wait_until_converged(struct run *run)
{
	struct mono deadline = mono_after(AGREE_NS);
	bool was_last;

	/*
	 * Nodes that are all reloading their data agree on empty keys, so keep
	 * waiting in that case too.
	 */
	do {
		was_last = mono_passed(deadline);
		run->recording.nodes_agree = read_and_compare_nodes(run);
	} while ((!run->recording.nodes_agree ||
	    judge_keys_vanished(&run->recording)) &&
	    pause_before_retry(run, was_last));
}

static void
define_probe_keys(struct run *run)
{
	const struct options *options = run->options;
	char name[16];

	for (unsigned int level = 0; level < LEVELS; level++) {
		if ((level == REGWIRE_STRONG ?
		    options->get : options->eventual_get) == NULL)
			continue;
		for (int i = 1; i <= PROBE_KEYS; i++) {
			(void)snprintf(name, sizeof(name), "%c%d",
			    level_names[level][0], i);
			load_add_key(run, name, level == REGWIRE_STRONG ?
			    STRONG_KEYS : EVENTUAL_KEYS,
			    (enum regwire_level)level);
		}
	}
}

/* --- the partition -------------------------------------------------------- */

/* Return all node names, shuffled by the seed.  The caller frees the array. */
static const char **
shuffle_nodes(const struct run *run, size_t *cnt)
{
	const struct link_facts *links = run->recording.facts.links;
	const char **names = calloc(run->recording.facts.links_cnt + 1,
	    sizeof(*names));
	uint64_t random = run->options->seed;
	size_t at;

	if (names == NULL)
		err(EX_OSERR, NULL);
	*cnt = 0;
	for (size_t i = 0; i < run->recording.facts.links_cnt; i++) {
		/* Skip unidentified callers, and further links of one node. */
		if (strcmp(links[i].from_name, "?") == 0 || (i > 0 &&
		    strcmp(links[i].from_name, links[i - 1].from_name) == 0))
			continue;
		at = draw_below(&random, ++*cnt);
		names[*cnt - 1] = names[at];
		names[at] = links[i].from_name;
	}
	return names;
}

/*
 * Return how many of the cnt shuffled nodes must be named to determine a
 * partition of this shape, or 0 if the shape involves no random choice.
 */
static size_t
count_nodes_picked_for_shape(const char *shape, size_t cnt)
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
 * Return the operands for the partition of -p, with the nodes chosen by our
 * seed.  partsim has its own seed, and would choose other nodes each time.  The
 * caller frees the text.
 */
static char *
build_partition_operands(const struct run *run)
{
	char shape[32] = "", node[40] = "", *operands;
	size_t cnt, named, len, at = 0, size;
	int rest = 0, end = 0;
	const char **names = shuffle_nodes(run, &cnt), *modifiers;
	FILE *out = open_memstream(&operands, &size);

	if (out == NULL)
		err(EX_OSERR, NULL);
	(void)sscanf(run->options->shape, "%31s %n%39s %n", shape, &rest, node,
	    &end);
	modifiers = run->options->shape + rest;
	named = count_nodes_picked_for_shape(shape, cnt);
	/* Did the user name a node after the shape?  Then at is its index. */
	len = strcspn(node, ",");
	while (at < cnt &&
	    (strncmp(names[at], node, len) != 0 || names[at][len] != '\0'))
		at++;
	if (at < cnt && node[len] == '\0' && strcmp(shape, "bridge") == 0) {
		/* The named bridge comes first, and the rest stay shuffled. */
		names[at] = names[0];
		names[0] = node;
		modifiers = run->options->shape + end;
		at = cnt;
	}
	if (named == 0 || at < cnt) {
		fputs(run->options->shape, out);
	} else {
		if (named == cnt)
			fprintf(out, "%s ", shape);
		for (size_t i = 0; i < named; i++)
			fprintf(out, "%s%s", i > 0 ? "," : "", names[i]);
		fprintf(out, "%s%s", *modifiers != '\0' ? " " : "", modifiers);
	}
	free(names);
	if (fclose(out) == EOF)
		err(EX_OSERR, NULL);
	return operands;
}

/* --- options -------------------------------------------------------------- */

/*
 * Exit if a command lacks a placeholder.  Without {key}, all operations would
 * use one key.  Without {value}, a read could not be matched to its write.
 */
static void
require_placeholders(const char *option, const char *command, bool is_put)
{
	const char *missing = command == NULL ? NULL :
	    strstr(command, "{key}") == NULL ? "{key}" :
	    is_put && strstr(command, "{value}") == NULL ? "{value}" : NULL;

	if (missing != NULL)
		errx(EX_USAGE, "--%s %s: %s is missing from the command; the "
		    "probe replaces it with the %s", option, command, missing,
		    missing[1] == 'k' ? "key" : "value");
}

/*
 * Warn if two nodes have one address.  That may be a typo, but is intended when
 * all clients use one primary.
 */
static void
warn_same_addr(const struct options *options)
{
	const char *commands[] = { options->get, options->put,
	    options->eventual_get, options->eventual_put };
	bool by_addr = false;

	for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++)
		by_addr |= commands[i] != NULL &&
		    strstr(commands[i], "{addr}") != NULL &&
		    strstr(commands[i], "{node}") == NULL;
	for (size_t i = 0; by_addr && i < options->nodes_cnt; i++)
		for (size_t k = 0; k < i; k++)
			if (strcmp(options->nodes[i].addr,
			    options->nodes[k].addr) == 0)
				warnx("%s and %s have the same address, %s, so "
				    "one node is reported as both; check "
				    "--node",
				    options->nodes[k].name,
				    options->nodes[i].name,
				    options->nodes[i].addr);
}

static void
default_and_validate_options(struct options *options)
{
	if (options->rate == 0)
		options->rate = DEFAULT_RATE;
	if (options->wait_ns == -1)
		options->wait_ns = LOAD_NS;
	if (!options->has_timeout)
		options->timeout_ns = TIMEOUT_NS;
	if (options->shape == NULL)
		options->shape = "majority";
	if (options->dir == NULL)
		options->dir = getenv("PARTSIM_NET");
	if (options->dir == NULL || options->dir[0] == '\0')
		errx(EX_USAGE, "no net given: use -C or set PARTSIM_NET; to "
		    "make one, type: partsim -C net up -n 3 &");
	if (options->nodes_cnt < 2)
		errx(EX_USAGE, "probe needs at least two nodes, each with "
		    "--node name=addr");
	if ((options->get == NULL) != (options->put == NULL) ||
	    (options->get == NULL && options->eventual_get == NULL))
		errx(EX_USAGE, "probe needs both --get and --put, or both "
		    "--eventual-get and --eventual-put");
	if (options->get == NULL && options->eventual_put == NULL)
		errx(EX_USAGE, "--eventual-get needs --eventual-put, or both "
		    "--get and --put");
	if (options->eventual_get == NULL && options->eventual_put != NULL)
		errx(EX_USAGE, "--eventual-put needs --eventual-get, to read "
		    "back what was written");
	require_placeholders("get", options->get, false);
	require_placeholders("put", options->put, true);
	require_placeholders("eventual-get", options->eventual_get, false);
	require_placeholders("eventual-put", options->eventual_put, true);
	warn_same_addr(options);
	options->level = options->get == NULL ? LEVEL_EVENTUAL :
	    options->eventual_get == NULL ? LEVEL_STRONG : LEVEL_MIX;
}

int
probe_main(struct options *options, char *operands[])
{
	static struct run run;
	char *partition;

	(void)operands;
	default_and_validate_options(options);
	experiment_init(&run, options);
	define_probe_keys(&run);
	net_attach(&run.net, options);
	net_refresh_links(&run.net, false);
	net_validate_node_names(&run.net);
	partition = build_partition_operands(&run);
	/* End any existing partition, which would spoil the baseline. */
	net_heal(&run.net);
	net_refresh_links(&run.net, true);
	commands_init_driver(&run);
	if (warm_up_store(&run)) {
		/* A scenario may have made a partition during the warm-up. */
		net_heal(&run.net);
		net_track_foreign_faults(&run.net);
		experiment_run_phases(&run, partition, NULL);
		load_drain(&run, FOREVER_NS);
		wait_until_converged(&run);
		net_find_other_faults(&run.net);
	} else {
		run.recording.cut_ns = run.recording.heal_ns =
		    run.recording.end_ns = load_now_ns(&run);
	}
	commands_kill_all();
	free(partition);
	return experiment_judge_and_report(&run);
}
