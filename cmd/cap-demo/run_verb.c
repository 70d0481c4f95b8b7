/*
 * run_verb: run the experiment on replicas of our own, behind their own
 * partsim.
 */

#include <sys/param.h>

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "cap-demo.h"
#include "experiment.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define DEFAULT_RATE	200.0
#define LOAD_NS		(12 * NUM_NS_PER_S)
#define GRACE_NS	(2 * NUM_NS_PER_S)
#define SLOW_WRITE_MS	300	/* The longest delay of --no-write-back. */

static void
default_and_validate_options(struct options *options)
{
	if (options->rate == 0)
		options->rate =
		    options->no_write_back ? 2 * DEFAULT_RATE : DEFAULT_RATE;
	if (options->wait_ns == -1)
		options->wait_ns = LOAD_NS;
	if (options->wait_ns < 400 * NUM_NS_PER_MS)
		errx(EX_USAGE, "-W must be at least 400ms");
	if (options->shape == NULL)
		options->shape = "majority";
	/*
	 * Three replicas are too few to show the anomaly; see
	 * set_link_delays().
	 */
	if (options->no_write_back && options->replicas < 5)
		options->replicas = 5;
	if (options->replicas < 2)
		errx(EX_USAGE, "-n: a partition needs two replicas");
	if (options->skew_node > options->replicas)
		errx(EX_USAGE, "--skew: there is no n%u", options->skew_node);
	/* --skew shows its effect only if replicas accept the wrong clock. */
	if (options->skew_node != 0 && !options->has_max_skew)
		options->max_skew_ms += llabs(options->skew_ms);
}

/*
 * Carry out --amnesia: restart some replicas of the majority without their
 * data, and move the partition.  They now form a majority with the replicas
 * that were cut off, and none of these knows the writes acknowledged since the
 * cut.
 */
static void
erase_and_repartition(struct run *run)
{
	char names[DVV_NODES_MAX * 4] = "", name[8];
	unsigned int new_side_cnt = 0, id;

	for (id = 1; id <= run->recording.facts.nodes_cnt; id++)
		new_side_cnt += run->recording.facts.side[id] != MAJORITY;
	for (id = 1; id <= run->recording.facts.nodes_cnt; id++) {
		if (run->recording.facts.side[id] == MAJORITY) {
			if (new_side_cnt >=
			    abd_majority(run->recording.facts.nodes_cnt))
				continue;
			net_kill_node(&run->net, id);
			net_erase_node_data(&run->net, id);
			net_start_node(&run->net, run->options, id);
			net_wait_node_ready(&run->net, id);
			run->recording.erased = true;
			new_side_cnt++;
		}
		(void)snprintf(name, sizeof(name), "%sn%u",
		    names[0] != '\0' ? "," : "", id);
		(void)strlcat(names, name, sizeof(names));
	}
	/* Without an erased replica there is no new partition to make. */
	if (!run->recording.erased)
		return;
	net_set_fault(&run->net, "partition %s mode drop", names);
	run->recording.moved_ns = load_now_ns(run);
	/*
	 * Open operations of the old majority now belong to MOVED: if they
	 * fail, the first partition is not the cause.
	 */
	for (size_t i = 0; i < run->recording.ops_cnt; i++)
		if (!run->recording.ops[i].done &&
		    run->recording.ops[i].phase == DURING &&
		    run->recording.facts.side[run->recording.ops[i].node] ==
		    MAJORITY)
			run->recording.ops[i].phase = MOVED;
	load_run_until(run,
	    run->recording.moved_ns +
	    (run->recording.end_ns - run->recording.heal_ns) / 2,
	    MOVED);
}

static void
apply_amnesia_and_count_sync(struct run *run)
{
	if (run->options->amnesia)
		erase_and_repartition(run);
	clients_record_sync_bytes(run, run->recording.erased ? MOVED : DURING);
}

static void
set_link_delays(struct run *run)
{
	const struct options *options = run->options;
	int64_t round_trip_ns = 2 * options->delay_ns;

	if (options->delay_ns > 0)
		net_set_fault(&run->net, "delay all all %jdus",
		    (intmax_t)(options->delay_ns / NUM_NS_PER_US));
	/*
	 * --no-write-back shows only if reads meet a partly stored write.  So
	 * let n1's writes reach n2 long before n3, n4 and n5, which form a
	 * majority of their own.
	 */
	if (options->no_write_back) {
		net_set_fault(&run->net, "delay n1 n3,n4,n5 %dms oneway",
		    SLOW_WRITE_MS);
		net_set_fault(&run->net, "delay n2 n3,n4,n5 20ms oneway");
		round_trip_ns = MAX(round_trip_ns,
		    SLOW_WRITE_MS * NUM_NS_PER_MS + options->delay_ns);
	}
	/*
	 * Let the new delays settle, unless the partition is due before the
	 * first message could arrive.  Such a run has no usable baseline
	 * anyway, and its verdict asks for a longer one.
	 */
	if (run->recording.cut_ns >= options->delay_ns)
		clients_wait_two_round_trips(run, round_trip_ns);
}

int
run_main(struct options *options, char *operands[])
{
	static struct run run;
	char *partition;

	(void)operands;
	default_and_validate_options(options);
	/*
	 * With --amnesia, the partition drops messages rather than holding
	 * them, or they would later restore the erased writes.
	 */
	if (asprintf(&partition, "%s%s", options->shape, options->amnesia &&
	    strstr(options->shape, "mode") == NULL ? " mode drop" : "") == -1)
		err(EX_OSERR, NULL);
	experiment_init(&run, options);
	clients_define_keys(&run);
	net_start(&run.net, options);
	clients_wait_replicas_linked(&run);
	set_link_delays(&run);
	clients_begin(&run);
	experiment_run_phases(&run, partition, apply_amnesia_and_count_sync);
	free(partition);
	load_drain(&run, options->timeout_ns + GRACE_NS);
	clients_wait_converged(&run);
	(void)load_access_all_keys(&run, FINAL, false,
	    options->timeout_ns + GRACE_NS);
	clients_end(&run);
	net_detect_fault_changes(&run.net);
	return experiment_judge_and_report(&run);
}
