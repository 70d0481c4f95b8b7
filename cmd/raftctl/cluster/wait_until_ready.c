/*
 * wait_until_ready: the verb that waits until the cluster answers a
 * linearizable read, or with --all until every member has caught up.
 *
 * --all polls INFO, so it needs nothing that released nodes lack.  Its target
 * is the leader's commit index when that leader is first seen.  Later writes do
 * not move the target, so a busy cluster does not prolong the wait.
 */

#include <err.h>
#include <inttypes.h>

#include "verbs.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "cmd/raftctl/client/cluster_view.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* The state that every member must reach. */
struct target {
	uint64_t term;
	uint64_t commit_index;
	int64_t heard_within_ms;	/* The time since the verb began. */
};

/* Return why we must still wait for the i-th node, or NULL if we need not. */
static const char *
explain_why_not_ready(const struct view *view, size_t i,
    const struct target *target)
{
	const char *info = view->info[i] == NULL ? NULL : view->info[i]->str;
	uint64_t id = view->ids[i];
	int64_t heard_ms = view_get_follower_int(view, id, "heard_ms=");
	uint64_t reached;

	if (view_is_non_member(view, id))
		return NULL;
	if (info == NULL && view->why[i] != node_too_old &&
	    view->why[i] != node_unasked)
		return view->why[i];
	if (view->leader == NULL)
		return "it has no leader";
	if (info != view->leader &&
	    (heard_ms < 0 || heard_ms >= target->heard_within_ms))
		return "it has not answered the leader";
	if (info != NULL && info_get_number(info, "term") != target->term)
		return "it is not in the leader's term";
	/* For a remote node of release 0.1, we know only what it has stored. */
	if (info == NULL)
		reached = (uint64_t)view_get_follower_int(view, id, "match=");
	else
		reached = info_get_number(info, "applied");
	return reached < target->commit_index ? "it has not caught up" : NULL;
}

static bool
have_all_caught_up(const struct view *view, const struct target *target)
{
	for (size_t i = 0; i < view->cnt; i++)
		if (explain_why_not_ready(view, i, target) != NULL)
			return false;
	return view->leader != NULL;
}

static _Noreturn void
exit_naming_late_members(const struct client *client, const struct view *view,
    const struct target *target)
{
	if (view->cnt == 0)
		errx(EX_UNAVAILABLE, "%s", client_describe_failure(client));
	for (size_t i = 0; i < view->cnt; i++) {
		const char *reason = explain_why_not_ready(view, i, target);

		if (reason != NULL)
			warnx("n%" PRIu64 ": %s", view->ids[i], reason);
	}
	errx(EX_UNAVAILABLE, "not every member is ready; see raftctl status");
}

/* A deposed leader may lack commits, so each new term sets the target again. */
static void
update_target_commit_index(struct target *target, const char *leader_info)
{
	uint64_t term = info_get_number(leader_info, "term");

	if (term == target->term)
		return;
	target->term = term;
	target->commit_index = info_get_number(leader_info, "commit");
}

static void
wait_for_all_members(struct client *client, int64_t wait_ns)
{
	static struct view view;
	struct mono start = mono_now(), deadline = mono_after(wait_ns);
	struct target target = { 0 };

	for (;;) {
		target.heard_within_ms =
		    (mono_now().ns - start.ns) / NUM_NS_PER_MS;
		view_collect(client, &view);
		if (view.leader != NULL)
			update_target_commit_index(&target, view.leader);
		else if (view.has_leader)
			errx(EX_CONFIG, "the leader's release is too old for "
			    "--all from here; run raftctl on its machine");
		if (have_all_caught_up(&view, &target))
			break;
		if (mono_passed(deadline))
			exit_naming_late_members(client, &view, &target);
		view_release(&view);
		/* The node that asks the others for us may not reach all. */
		client_switch_node(client);
		ctl_sleep_briefly();
	}
	view_release(&view);
}

void
ctl_wait_for_directory(struct options *opt)
{
	struct mono deadline = mono_after(opt->wait_ns);
	bool has_wait_option = opt->overtime_ns == 0;

	if (!has_wait_option || opt->by_address)
		return;
	local_await_node_dir(opt->dir, opt->id, deadline);
	opt->wait_ns = mono_left_ns(deadline);
}

int
ctl_wait(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	ctl_require_operand_count(argc, argv, 0, 0);
	/* A node would answer a weaker read without a majority. */
	client_use_linearizable_reads(client);
	client_set_quiet(client);
	/* Even with -W 0, the members need time to answer a heartbeat. */
	if (opt->all)
		wait_for_all_members(client,
		    opt->wait_ns > 0 ? opt->wait_ns : CLIENT_TRY_NS);
	(void)client_query_integer(client, "REVISION", 0);
	return EX_OK;
}
