/* powercut: the disks of nodes, and the verbs powercut and sync. */

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>

#include "inside.h"
#include "cmd/partsim/packet/packet.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define STALL_NS	(100 * NUM_NS_PER_MS)
#define DETAIL_LEN	(UNDO_NAME_LEN + 128)

static const char *const reasons[UNDO_REASONS] = {
	[UNDO_SYNCHRONOUS] = "written with O_SYNC or O_DSYNC",
	[UNDO_DIRECT] = "written with O_DIRECT",
	[UNDO_AIO] = "written with Linux AIO",
	[UNDO_MAPPED] = "mapped into memory for writing",
	[UNDO_OUTSIDE] = "linked or moved outside the disk",
	[UNDO_IMPORTED] =
	    "written before it came onto the disk, and not synced",
	[UNDO_OTHER_SYNC] =
	    "not synced, but an msync or syncfs of other files followed",
	[UNDO_RESIZED] = "resized, but not synced",
	[UNDO_FLUSHED] = "a range was flushed, but the file was not synced",
	[UNDO_RENAMED] = "renamed over another file, but not synced",
};

static const char *const gaps[NAMES_GAPS] = {
	[NAMES_SPARED] = "no directory was synced after them",
	[NAMES_CROSSED] = "moved onto or off the disk",
	[NAMES_TOO_MANY] = "too many without a sync",
	[NAMES_TOO_LARGE] = "too much was deleted without a sync",
	[NAMES_UNSEEN] = "a call could not be followed",
	[NAMES_DISTURBED] = "changed outside the node or its disk",
};

/* The totals for all nodes of a power cut. */
struct totals {
	uint64_t writes, missed, files, bytes;
	uint64_t changes, names;	/* Names changed, and changed back. */
	bool has_strict;
};

void
power_add_disk(struct net *net, struct node *node, const char *directory,
    bool strict, struct answer *answer)
{
	if (node->has_disk) {
		answer_fail(answer, EX_CONFIG, "%s has a disk already",
		    node->name);
		return;
	}
	/* The syncs of commands that came earlier would not be seen. */
	if (node->servers_cnt > 0 ||
	    net->traffic->count_processes(net, node) > 0) {
		answer_fail(answer, EX_CONFIG,
		    "%s runs commands already; partsim "
		    "disk must come before them", node->name);
		return;
	}
	if (host_add_disk(net->hosts, node->index, directory, strict) == -1) {
		answer_fail(answer, EX_OSERR, "%s: cannot set up its disk: %s",
		    node->name, strerror(errno));
		return;
	}
	node->has_disk = true;
	node->is_strict = strict;
}

/* Find the nodes of the line.  Each of them must have a disk. */
static int
select_nodes_with_disks(struct net *net, const struct netctl *command,
    bool *named, struct answer *answer)
{
	if (node_set_parse(net, command->a, named, answer) == -1)
		return -1;
	for (size_t i = 0; i < net->nodes_cnt; i++) {
		if (named[i] && !net->nodes[i]->has_disk) {
			answer_fail(answer, EX_CONFIG,
			    "%s has no disk; name one "
			    "first with: partsim disk %s DIR",
			    net->nodes[i]->name, net->nodes[i]->name);
			return -1;
		}
	}
	return 0;
}

/*
 * A server that answers before it syncs is at risk only for microseconds.  Make
 * that moment last, so that the answer arrives and the sync never happens.
 */
static void
stall_syncs(struct net *net, const bool *named)
{
	size_t processes = 0;

	for (unsigned int i = 0; i < net->nodes_cnt; i++) {
		if (!named[i])
			continue;
		host_stall_syncs(net->hosts, i);
		processes += net->traffic->count_processes(net, net->nodes[i]);
	}
	if (processes > 0)
		packets_forward_until(net, mono_after(STALL_NS));
}

/* A machine that loses its power closes no connection. */
static void
take_strict_nodes_offline(struct net *net, const bool *named,
    struct answer *answer)
{
	char detail[DETAIL_LEN];

	for (unsigned int i = 0; i < net->nodes_cnt; i++) {
		if (!named[i] || !net->nodes[i]->is_strict ||
		    host_go_offline(net->hosts, i) == 0)
			continue;
		(void)snprintf(detail, sizeof(detail), "peers may see their "
		    "connections close: %s", errno == EOPNOTSUPP ?
		    "Linux lacks CONFIG_INET_DIAG_DESTROY" : strerror(errno));
		log_node_event(net, "unsilenced", net->nodes[i], detail);
		answer_warn(answer, "%s: %s", net->nodes[i]->name, detail);
	}
}

static void
add_to_totals(struct totals *sum, const struct host_cut *cut)
{
	sum->writes += cut->writes.writes;
	sum->missed += cut->writes.missed;
	sum->files += cut->writes.files;
	sum->bytes += cut->writes.bytes;
	sum->changes += cut->names.changes;
	sum->names += cut->names.removed.files + cut->names.restored.files +
	    cut->names.renamed.files;
}

/* Append "emptied a, b and 3 more" to the description of a power cut. */
static void
append_file_list(char text[MODEL_UNDONE_LEN], const char *verb,
    const struct undo_changed *changed)
{
	char more[DETAIL_LEN];

	if (changed->files == 0)
		return;
	if (text[0] != '\0')
		(void)strlcat(text, "; ", MODEL_UNDONE_LEN);
	(void)strlcat(text, verb, MODEL_UNDONE_LEN);
	for (size_t i = 0; i < changed->files && i < UNDO_NAMES_MAX; i++) {
		(void)strlcat(text, i == 0 ? " " : ", ", MODEL_UNDONE_LEN);
		(void)strlcat(text, changed->names[i], MODEL_UNDONE_LEN);
	}
	if (changed->files <= UNDO_NAMES_MAX)
		return;
	(void)snprintf(more, sizeof(more), " and %" PRIu64 " more",
	    changed->files - UNDO_NAMES_MAX);
	(void)strlcat(text, more, MODEL_UNDONE_LEN);
}

/* Name the changed files in the log, and keep the names for the status. */
static void
log_undone_files(struct net *net, struct node *node, const struct host_cut *cut)
{
	const struct undo_report *report = &cut->writes;

	node->undone[0] = '\0';
	append_file_list(node->undone, "emptied", &report->emptied);
	append_file_list(node->undone, "rolled back", &report->rolled_back);
	append_file_list(node->undone, "renamed", &cut->names.renamed);
	append_file_list(node->undone, "restored", &cut->names.restored);
	append_file_list(node->undone, "removed", &cut->names.removed);
	if (node->undone[0] != '\0')
		log_node_event(net, "undone", node, node->undone);
}

static const char *
explain_missed_call(int errnum)
{
	if (errnum == ENOMEM)
		return "too much was overwritten without a sync";
	if (errnum == EMFILE)
		return "too many files were written without a sync";
	return "a process could not be inspected";
}

static void
describe_spared(char detail[DETAIL_LEN], const struct undo_spared *spared,
    const char *reason)
{
	if (spared->files > 1)
		(void)snprintf(detail, DETAIL_LEN, "%s and %" PRIu64
		    " more: %s", spared->name, spared->files - 1, reason);
	else
		(void)snprintf(detail, DETAIL_LEN, "%s: %s", spared->name,
		    reason);
}

static void
log_kept_files(struct net *net, const struct node *node,
    const struct undo_spared *spared, const char *reason)
{
	char detail[DETAIL_LEN];

	describe_spared(detail, spared, reason);
	log_node_event(net, "kept", node, detail);
}

/* Correct servers leave these gaps all the time, so they draw no warning. */
static void
log_routinely_kept_changes(struct net *net, const struct node *node,
    const struct host_cut *cut)
{
	static const struct undo_spared others = { .name = "other files" };
	static const struct undo_spared names = {
		.name = "earlier changes of names"
	};
	const struct undo_report *report = &cut->writes;

	for (size_t i = UNDO_FIRST_ROUTINE; i < UNDO_REASONS; i++)
		if (report->spared[i].files > 0)
			log_kept_files(net, node, &report->spared[i],
			    reasons[i]);
	if (report->may_have_spared_more)
		log_kept_files(net, node, &others, "too many to remember");
	if (cut->names.gap == NAMES_SPARED)
		log_kept_files(net, node, &names, gaps[NAMES_SPARED]);
}

static void
warn_not_undone(struct net *net, const struct node *node,
    const struct undo_spared *spared, const char *reason, struct answer *answer)
{
	char detail[DETAIL_LEN];

	describe_spared(detail, spared, reason);
	log_node_event(net, "spared", node, detail);
	answer_warn(answer, "%s: not undone: %s", node->name, detail);
}

/*
 * A strict disk promises to keep this data, so the cut itself is quiet.  But
 * ext4 can lose it, and this comment makes lincheck warn beside its verdict.
 */
static void
log_data_kept_by_rename(struct net *net, const struct node *node,
    const struct undo_spared *spared)
{
	char detail[DETAIL_LEN];

	describe_spared(detail, spared, reasons[UNDO_RENAMED]);
	log_node_event(net, "spared", node, detail);
}

/*
 * ext4 may also keep the new name of such a file and lose its data, as a plain
 * cut does.  These comments make lincheck advise a run with plain cuts.
 */
static void
log_replaced_files(struct net *net, const struct node *node,
    struct undo_changed *replaced)
{
	for (size_t i = 0; i < replaced->files && i < UNDO_NAMES_MAX; i++)
		log_node_event(net, "replaced", node, replaced->names[i]);
}

static void
warn_of_kept_names(struct net *net, const struct node *node,
    const struct names_report *report, struct answer *answer)
{
	const char *reason = gaps[report->gap];
	char detail[DETAIL_LEN];

	if (report->gap == NAMES_FAILED)
		reason = strerror(report->errnum);
	if (report->gap_name[0] != '\0')
		(void)snprintf(detail, sizeof(detail), "changes of names up to "
		    "%s: %s", report->gap_name, reason);
	else
		(void)snprintf(detail, sizeof(detail), "earlier changes of "
		    "names: %s", reason);
	log_node_event(net, "spared", node, detail);
	answer_warn(answer, "%s: not undone: %s", node->name, detail);
}

/* Say where the cut of a node has tested less than the user may think. */
static void
warn_of_incomplete_undo(struct net *net, const struct node *node,
    const struct host_cut *cut, struct answer *answer)
{
	const struct undo_report *report = &cut->writes;
	static const struct undo_spared missed = { .name = "earlier writes" };
	char unused[] = "never wrote to its disk";

	for (size_t i = 0; i < UNDO_FIRST_ROUTINE; i++) {
		if (report->spared[i].files == 0)
			continue;
		if (i == UNDO_RENAMED)
			log_data_kept_by_rename(net, node, &report->spared[i]);
		else
			warn_not_undone(net, node, &report->spared[i],
			    reasons[i], answer);
	}
	if (report->missed > 0)
		warn_not_undone(net, node, &missed,
		    explain_missed_call(report->missed_errnum), answer);
	if (cut->names.gap != NAMES_NO_GAP && cut->names.gap != NAMES_SPARED)
		warn_of_kept_names(net, node, &cut->names, answer);
	if (!host_disk_was_written(net->hosts, node->index)) {
		log_node_event(net, "unused", node, unused);
		answer_warn(answer, "%s: %s", node->name, unused);
	}
}

void
verb_powercut(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	static struct host_cut reports[NETCTL_NODES_MAX + 1];
	struct totals sum = { 0 };
	bool named[NETCTL_NODES_MAX + 1];
	int killed = 0;

	if (select_nodes_with_disks(net, command, named, answer) == -1)
		return;
	stall_syncs(net, named);
	take_strict_nodes_offline(net, named, answer);
	/* All nodes fail at once, and none syncs while another is undone. */
	for (size_t i = 0; i < net->nodes_cnt; i++)
		if (named[i])
			killed += node_signal(net, net->nodes[i], SIGKILL,
			    answer);
	for (unsigned int i = 0; i < net->nodes_cnt; i++) {
		if (!named[i])
			continue;
		if (host_undo_writes(net->hosts, i, &reports[i]) == -1)
			answer_fail(answer, EX_IOERR, "%s: not all writes were "
			    "undone: %s", net->nodes[i]->name, strerror(errno));
		add_to_totals(&sum, &reports[i]);
		sum.has_strict |= net->nodes[i]->is_strict;
	}

	/* A careful server leaves nothing to undo, and was still tested. */
	fault_count_node_effects(net, FAULT_POWERCUT, sum.writes + sum.changes);
	answer_result(answer, "processes=%d writes=%" PRIu64 " files=%" PRIu64
	    " bytes=%" PRIu64, killed, sum.writes, sum.files, sum.bytes);
	if (sum.has_strict)
		answer_result(answer, "names=%" PRIu64, sum.names);
	if (sum.missed > 0)
		answer_result(answer, "missed=%" PRIu64, sum.missed);
	answer_log_as_comment(net, command, answer);
	for (size_t i = 0; i < net->nodes_cnt; i++) {
		if (!named[i])
			continue;
		log_undone_files(net, net->nodes[i], &reports[i]);
		log_replaced_files(net, net->nodes[i],
		    &reports[i].names.replaced);
		warn_of_incomplete_undo(net, net->nodes[i], &reports[i],
		    answer);
		log_routinely_kept_changes(net, net->nodes[i], &reports[i]);
	}
}

void
verb_sync(struct net *net, const struct netctl *command, struct answer *answer)
{
	bool named[NETCTL_NODES_MAX + 1];

	if (select_nodes_with_disks(net, command, named, answer) == -1)
		return;
	for (unsigned int i = 0; i < net->nodes_cnt; i++)
		if (named[i] && host_sync_disk(net->hosts, i) == -1)
			answer_fail(answer, EX_OSERR,
			    "%s: cannot sync its disk: %s", net->nodes[i]->name,
			    strerror(errno));
	answer_log_as_comment(net, command, answer);
}
