/* json_results: print the results as JSON, one object a line. */

#include <stdlib.h>
#include <string.h>

#include "result_fields.h"
#include "show.h"

static void
print_run_settings(const struct recording *recording)
{
	struct json_writer *json = start_json_line("run");

	json_add_text(json, "job", recording->options->verb);
	json_add_uint(json, "replicas", recording->facts.nodes_cnt);
	json_add_text(json, "shape", recording->options->shape);
	json_add_text(json, "groups", recording->facts.groups);
	json_add_uint(json, "seed", recording->options->seed);
	add_json_decimal(json, "rate", recording->options->rate);
	json_add_uint(json, "unknown_bytes",
	    facts_count_anonymous_bytes(&recording->facts));
	add_json_ms(json, "load_ms", recording->load_ns);
	add_json_ms(json, "cut_ms", recording->cut_ns);
	if (recording->erased)
		add_json_ms(json, "moved_ms", recording->moved_ns);
	add_json_ms(json, "heal_ms", recording->heal_ns);
	add_json_ms(json, "end_ms", recording->end_ns);
	add_json_ms(json, "timeout_ms", recording->options->timeout_ns);
	json_add_text(json, "reconcile", is_probe(recording) ? NULL :
	    recording->options->siblings ? "siblings" : "lww");
	print_json_line(json);
}

static void
print_op_stats(const struct results *results, int phase, int side, int level)
{
	const struct op_stats *stats = &results->op_stats[phase][side][level];
	struct json_writer *json;

	if (stats->tried == 0)
		return;
	json = start_json_line("phase");
	json_add_text(json, "phase", phase_names[phase]);
	json_add_text(json, "side", side_names[side]);
	json_add_text(json, "level", level_names[level]);
	add_json_fields(json, op_fields, FOR_BOTH, stats);
	print_json_line(json);
}

static void
print_write_stats(const struct recording *recording,
    const struct results *results, int class, int level)
{
	const struct write_stats *stats = &results->write_stats[class][level];
	struct json_writer *json;

	if (!judge_has_writes(stats))
		return;
	json = start_json_line("writes");
	json_add_text(json, "keys", class_names[class]);
	json_add_text(json, "level", level_names[level]);
	add_json_fields(json, write_fields,
	    is_probe(recording) ? FOR_PROBE : FOR_RUN, stats);
	print_json_line(json);
}

static void
print_rmw_stats(const char *type, const struct rmw_stats *stats, int level)
{
	struct json_writer *json;

	if (stats->acked == 0 || !stats->measured)
		return;
	json = start_json_line(type);
	json_add_text(json, "level", level_names[level]);
	add_json_fields(json, rmw_fields, FOR_RUN, stats);
	print_json_line(json);
}

static void
print_session_violations(const struct recording *recording,
    const struct results *results)
{
	for (int roaming = 0; roaming < 2 && recording->sessions_cnt > 0;
	    roaming++) {
		struct json_writer *json = start_json_line("sessions");

		json_add_text(json, "clients", roaming ? "roaming" : "sticky");
		for (int i = 0; i < GUARANTEES; i++) {
			char name[32], *blank;

			(void)strlcpy(name, guarantee_names[i], sizeof(name));
			while ((blank = strchr(name, ' ')) != NULL)
				*blank = '_';
			json_add_uint(json, name,
			    results->session_violations[i][roaming]);
		}
		print_json_line(json);
	}
}

static void
print_cut_links(const struct recording *recording)
{
	for (size_t i = 0; i < recording->facts.links_cnt; i++) {
		const struct link_facts *link = &recording->facts.links[i];
		struct json_writer *json;

		if (!link->blocked)
			continue;
		json = start_json_line("link");
		json_add_text(json, "from", link->from_name);
		json_add_text(json, "to", link->to_name);
		json_add_uint(json, "held", link->held);
		json_add_uint(json, "dropped", link->dropped);
		json_add_uint(json, "deferred", link->deferred);
		print_json_line(json);
	}
}

static void
print_verdict(const struct recording *recording, const struct results *results,
    int level)
{
	const struct check_result *check = &results->checks[level];
	struct json_writer *json;
	char *sentence;

	if (results->verdict[level] == NOT_ASKED)
		return;
	json = start_json_line("verdict");
	json_add_text(json, "level", level_names[level]);
	json_add_text(json, "verdict", verdict_names[results->verdict[level]]);
	json_add_text(json, "summary",
	    sentence = judge_explain_verdict(recording, results, level));
	json_add_text(json, "lincheck", check->verdict);
	if (check->status == CHECK_FAILED)
		json_add_text(json, "anomaly", check->anomaly);
	json_add_uint(json, "operations", check->ops);
	json_add_uint(json, "asked", results->availability[level].asked);
	json_add_uint(json, "unanswered",
	    results->availability[level].unanswered);
	print_json_line(json);
	free(sentence);
}

static void
print_weak_writer_check(const struct results *results)
{
	struct json_writer *json = start_json_line("weak-writer");

	json_add_text(json, "lincheck", results->weak_writer_check.verdict);
	if (results->weak_writer_check.status == CHECK_FAILED)
		json_add_text(json, "anomaly",
		    results->weak_writer_check.anomaly);
	print_json_line(json);
}

void
show_json(const struct recording *recording, const struct results *results)
{
	print_run_settings(recording);
	for (int phase = BEFORE; phase < FINAL; phase++)
		for (int side = 0; side < SIDES; side++)
			for (int level = 0; level < LEVELS; level++)
				print_op_stats(results, phase, side, level);
	for (int class = 0; class < REGISTERS; class++)
		for (int level = 0; level < LEVELS; level++)
			print_write_stats(recording, results, class, level);
	for (int level = 0; level < LEVELS; level++) {
		print_rmw_stats("set", &results->sets[level], level);
		print_rmw_stats("counter", &results->counters[level], level);
	}
	print_session_violations(recording, results);
	/* Without a partition of ours, there are no cut links to report. */
	if (recording->facts.links_before != NULL)
		print_cut_links(recording);
	for (int level = 0; level < LEVELS; level++)
		print_verdict(recording, results, level);
	if (results->weak_writer_check.status != CHECK_NOT_RUN)
		print_weak_writer_check(results);
}

void
show_json_end(const struct recording *recording, const struct results *results)
{
	struct json_writer *json = start_json_line("end");

	json_add_bool(json, "bit", results->cut_blocked_traffic);
	json_add_uint(json, "skipped", recording->skipped);
	json_add_uint(json, "strange",
	    recording->unexpected_gets[REGWIRE_STRONG].cnt +
	    recording->unexpected_gets[REGWIRE_EVENTUAL].cnt);
	if (recording->healed_ns != -1)		/* There was a partition. */
		json_add_bool(json, "converged", results->converged);
	if (!is_probe(recording)) {
		add_json_ms(json, "converged_ms", recording->converged_ns);
		json_add_uint(json, "reconcile_bytes", recording->sync_bytes);
		json_add_uint(json, "declined", recording->declined);
		json_add_uint(json, "siblings_max", results->siblings_max);
	}
	json_add_uint(json, "status", (uint64_t)results->status);
	print_json_line(json);
}
