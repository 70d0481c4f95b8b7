/* orchestrate: run the load, the faults and the final reads, and then judge. */

#include "orchestrate.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "live_report.h"
#include "cmd/lincheck/run/drive/net_status.h"
#include "cmd/lincheck/show/show.h"
#include "lib/cli/quote.h"
#include "lib/os/durable_file.h"

/* After a signal, the report has to be written within two seconds. */
#define INTERIM_SEARCH_NS	(200 * NUM_NS_PER_MS)
/* That report covers at most this many bytes from the end of the history. */
#define INTERIM_LEN_MAX	(16 << 20)

/*
 * Create the history and the log.  Empty the report too, so that an earlier
 * run's report is not mistaken for this one's.
 */
static void
create_output_files(const struct run *run, struct recorder *recorder)
{
	const char *report_path = run->judging.report;

	recorder_init(recorder, run->history, run->workload);
	if (report_path != NULL) {
		FILE *report;

		options_refuse_history_as_report(&run->judging,
		    recorder->history_path);
		report = fsdur_fopen_private_output(report_path);
		if (report == NULL)
			err(exit_status_for_create(errno), "%s", report_path);
		(void)fclose(report);
	}
	fprintf(recorder->history, "# lincheck run %s -s %" PRIu64 "\n",
	    run->workload, run->plan.seed);
}

/* Warn of nodes that held no data, because their faults have tested nothing. */
static void
warn_of_nodes_without_data(struct run *run, uint64_t involved)
{
	struct buf text = { 0 };

	for (size_t i = 0; i < run->plan.nodes_cnt; i++)
		if (!(involved & NODE_BIT(i)))
			need(buf_printf(&text, "%s%s", text.len > 0 ? "," : "",
			    run->plan.nodes[i]));
	if (text.len == 0)
		return;
	need(buf_put_str(&text, " never took a write or returned a value"));
	if (run->plan.workload.type->takes_keys_option)
		need(buf_put_str(&text, "; if the store has shards, raise "
		    "--keys"));
	need(buf_put_byte(&text, '\0'));
	experiment_warn_if_passing(&run->experiment, (const char *)text.data);
	buf_release(&text);
}

static void
warn_of_refusing_nodes(struct run *run, uint64_t refusing_nodes)
{
	for (size_t i = 0; i < run->plan.nodes_cnt; i++) {
		const char *name = run->plan.nodes[i];

		if (refusing_nodes & NODE_BIT(i))
			experiment_warn_of(&run->experiment, name, "%s refused "
			    "the final read of keys that it had served; is it "
			    "a deposed primary?", name);
	}
}

/* Warn of keys that take no writes; the other keys may hide a dead shard. */
static void
warn_of_unwritable_keys(struct run *run, struct workload *workload)
{
	const struct writable_keys *writable = workload_writable_keys(workload);
	size_t asked_cnt = run->plan.workload.keys_cnt;
	size_t keys_cnt = MAX(asked_cnt, workload_coverage(workload)->keys_cnt);
	char name[WORKLOAD_KEY_MAX];

	if (keys_cnt == 1)
		return;
	for (size_t key = 0; key < keys_cnt; key++) {
		workload_name_key(workload, key, name);
		if (asked_cnt > 1 && !writable->keys[key].is_written)
			experiment_warn_of(&run->experiment, name, "the key %s "
			    "never took a write", name);
		else if (writable_is_stuck(writable, key, run->plan.nodes_cnt))
			experiment_warn_of(&run->experiment, name, "the key %s "
			    "took no writes at the end", name);
	}
}

static void
add_workload_warnings(struct run *run, struct workload *workload)
{
	const char *warning = workload_warning(workload);

	if (workload_missing_evidence(workload) == NULL) {
		warn_of_nodes_without_data(run,
		    workload_nodes_with_data(workload));
		warn_of_unwritable_keys(run, workload);
	}
	if (warning != NULL)
		experiment_warn(&run->experiment, "%s", warning);
}

/* Generate the load, and then make the final reads.  nemesis may be NULL. */
static void
run_load_and_final_reads(struct run *run, struct nemesis *nemesis,
    struct drive *drive, struct final_result *reads)
{
	struct experiment *experiment = &run->experiment;
	struct recorder *recorder = drive->recorder;
	struct final_plan final_plan = { 0 };
	struct live_report live = { .judging = &run->judging, .drive = drive,
	    .recorder = recorder };

	live.shows_rows = run->plan.is_verbose ||
	    (!run->plan.quiet && isatty(STDERR_FILENO));
	experiment->from = mono_now().ns;
	experiment->to_wall_ns = wall_now_ns() - experiment->from;
	if (nemesis != NULL)
		final_plan = nemesis_run_faults(nemesis, drive,
		    live_report_fault, &live);
	drive_finish_load(drive);
	if (workload_needs_end_of_load_mark(drive->workload))
		recorder_mark_end_of_load(recorder);
	if (!drive_is_aborted(drive))
		final_read_all(drive, &final_plan, reads);
	experiment->until = mono_now().ns;
	experiment->settled_from = reads->settled_from.ns;
	experiment->last_attempt = drive->tally.last_attempt.ns;
	experiment->last_write = drive->tally.last_write.ns;
	warn_of_refusing_nodes(run, reads->refusing_nodes);
	add_workload_warnings(run, drive->workload);
	drive_end_clients(drive, 0);
}

/* The server may have exited before the run, or with status 0. */
static void
warn_of_dead_servers(const struct net_status *status,
    struct experiment *experiment)
{
	for (size_t i = 0; i < status->nodes_cnt; i++)
		if (status->nodes[i].has_crashed)
			experiment_warn_of(experiment, status->nodes[i].name,
			    "a server of %s was not running at the end",
			    status->nodes[i].name);
}

/*
 * Copy partsim's log to HISTORY.faults, and read the status of the net.  Return
 * the malloc'd path, or NULL if there is no net or the copy fails.
 */
static char *
save_fault_log_and_get_status(const char *history, struct net_status *status)
{
	const char *directory = net_directory_from_env();
	struct netctl_client net;
	char *path;

	if (directory == NULL)
		return NULL;
	need(asprintf(&path, "%s.faults", history));
	if (netctl_connect(&net, directory) == 0 &&
	    net_save_log(&net, path) == 0) {
		(void)net_read_status(&net, status);
	} else {
		warn("cannot copy the faults of the net %s to %s", directory,
		    path);
		free(path);
		path = NULL;
	}
	netctl_close(&net);
	return path;
}

/*
 * Return a malloc'd explanation of why the final reads are incomplete, or NULL
 * if they are complete.  A nemesis restarts servers that exit, so it knows more
 * about them than the net's last status does.
 */
static char *
explain_incomplete_reads(const struct run *run, const struct nemesis *nemesis,
    const struct net_status *status, const struct final_result *reads)
{
	struct diagnosis servers = { "" };
	char *doubt;

	if (reads->doubt[0] == '\0')
		return NULL;
	if (reads->suspects != 0 && nemesis != NULL)
		servers = nemesis_describe_servers(nemesis, reads->suspects);
	else if (reads->suspects != 0)
		servers = diagnose_servers_in_net(status, &run->plan,
		    reads->suspects);
	need(asprintf(&doubt, "%s%s", servers.text, reads->doubt));
	return doubt;
}

static void
print_judge_command(FILE *out, const struct run *run, const char *history)
{
	fprintf(out, "lincheck -m %s -c %s", run->model, run->level);
	if (run->judging.faults != NULL)
		fprintf(out, " --faults %s", quote_path(run->judging.faults));
	fprintf(out, " %s\n", quote_path(history));
}

static void
warn_of_unjudged_order(struct run *run)
{
	const struct question *question = &run->judging.question;
	enum linz_model model = question->linz.model;

	if (question->ask == ASK_EVENTUAL &&
	    (model == LINZ_FIFO || model == LINZ_STACK))
		experiment_warn(&run->experiment, "the order of the items was "
		    "not judged; add -c linearizable");
}

/*
 * Write a quick report in case the run is interrupted.  Such a report never
 * counts an item as lost, or the store as correct.
 */
static void
write_interim_report(const struct run *run, const struct drive *drive)
{
	const char *history = drive->recorder->history_path;
	struct options judging = run->judging;
	off_t skipped_len = 0;
	struct stat st;

	if (stat(history, &st) == 0 && st.st_size > INTERIM_LEN_MAX)
		skipped_len = st.st_size - INTERIM_LEN_MAX;
	judging.copy = drive_copy_history(drive, skipped_len);
	if (judging.copy == NULL) {
		warn("cannot copy %s for the report", history);
		return;
	}
	judging.lacks_beginning = skipped_len > 0;
	judging.quiet = true;
	judging.doubts.was_interrupted = true;
	judging.wait_ns = MIN(judging.wait_ns, INTERIM_SEARCH_NS);
	(void)judge_and_report_file(&judging, history);
	(void)fclose(judging.copy);
}

static bool
needs_interim_report(const struct run *run, struct drive_result result)
{
	const char *path = run->judging.report;
	struct stat st;

	if (path == NULL)
		return false;
	if (result.signal != 0)
		return true;
	/*
	 * A signal may yet come during the search.  Only a regular file can
	 * take an interim report now, and the final one later.
	 */
	return result.status == EX_OK && lstat(path, &st) == 0 &&
	    S_ISREG(st.st_mode);
}

static void
print_labelled_path(const char *label, const char *path)
{
	printf("%s: ", label);
	print_safe_file_name(path, stdout);
	putchar('\n');
}

static int
judge_run(struct run *run, const struct recorder *recorder,
    const struct verdict_doubts *doubts)
{
	struct options judging = run->judging;
	int status;

	judging.doubts = *doubts;
	judging.explains_waits = run->plan.is_verbose;
	/* A terminal on standard error has got each row as its fault ended. */
	judging.omits_fault_table = isatty(STDOUT_FILENO) &&
	    isatty(STDERR_FILENO);
	status = judge_and_report_file(&judging, recorder->history_path);
	if (judging.quiet || judging.json)
		return status;
	if (status == EX_NO) {
		fputs("proof: ", stdout);
		print_judge_command(stdout, run, recorder->history_path);
	} else {
		print_labelled_path("history", recorder->history_path);
	}
	if (status == EX_NOVERDICT)
		print_labelled_path("output of the clients",
		    recorder->log_path);
	return status;
}

static _Noreturn void
end_interrupted_run(const struct run *run, const char *history, int signal)
{
	if (!run->plan.quiet) {
		warnx("interrupted; an item that seems lost may only be late");
		warnx("this command judges the history so far:");
		print_judge_command(stderr, run, history);
	}
	exit_by_signal(signal);
}

int
orchestrate_run(struct run *run)
{
	struct nemesis *nemesis = NULL;
	struct verdict_doubts doubts = { 0 };
	struct final_result reads = { 0 };
	struct net_status status = { 0 };
	struct drive_result result;
	struct recorder recorder;
	struct drive *drive;
	char *faults, *unread;

	if (run->has_nemesis)
		nemesis = nemesis_open(&run->nemesis, &run->plan,
		    &run->experiment);
	create_output_files(run, &recorder);
	drive = drive_open(&run->plan, &recorder);
	run_load_and_final_reads(run, nemesis, drive, &reads);
	warn_of_unjudged_order(run);
	faults = save_fault_log_and_get_status(recorder.history_path, &status);
	warn_of_dead_servers(&status, &run->experiment);
	run->judging.faults = faults;
	/* After a signal, the report must not wait for the clients to end. */
	if (needs_interim_report(run, drive->result))
		write_interim_report(run, drive);
	result = drive_close(drive);
	if (result.signal != 0)
		end_interrupted_run(run, recorder.history_path, result.signal);
	unread = explain_incomplete_reads(run, nemesis, &status, &reads);
	doubts.unread = unread;
	if (nemesis != NULL)
		doubts.untested = nemesis_inconclusive_reason(nemesis);
	if (result.status == EX_OK)
		result.status = judge_run(run, &recorder, &doubts);
	free(unread);
	free(faults);
	nemesis_close(nemesis);
	recorder_release(&recorder);
	return result.status;
}
