/*
 * poll_level_and_space: the leader asks the other members for two things.
 *
 * The first is the level that each supports (state/fsm.h).  The cluster level
 * is raised only when all support it, because an older node would apply new
 * commands differently.
 *
 * The second is free disk space.  A leader with a full disk hands over to a
 * member that has some.
 */

#include <stdlib.h>
#include <string.h>

#include "serve.h"
#include "lib/service/log.h"

#define SEARCHES_MAX	4		/* There is one search a second. */

enum topic { LEVEL, ROOM, TOPICS };

static const char *const words[TOPICS] = { "LEVEL", "ROOM" };

struct member {
	/* Callbacks cast this member to its struct, so it must be first. */
	struct call call;
	uint64_t id;		/* 0 marks an unused element. */
	enum topic asked[TOPICS];
	size_t pending_cnt;
	uint64_t answer[TOPICS];	/* 0 if no valid answer has come. */
};

static struct member members[CLUSTER_NODES_MAX];
static size_t members_cnt;	/* This node is not counted. */
static unsigned int failed_searches;

/*
 * Raise the cluster level to the highest that all members have just reported.
 */
static void
propose_feature_level(struct node *node)
{
	struct resp_arg argv[2] = {
	    { (const unsigned char *)FSM_RAISE_LEVEL,
	    strlen(FSM_RAISE_LEVEL) } };
	struct fsm_info info;
	uint64_t level = FSM_LEVEL;
	char text[16];
	size_t i;

	for (i = 0; i < members_cnt; i++)
		if (members[i].answer[LEVEL] < level)
			level = members[i].answer[LEVEL];
	fsm_get_info(node->fsm, &info);
	if (level <= info.level || !consensus_is_serving(node->consensus) ||
	    node->entry_full)
		return;
	argv[1].len = (size_t)snprintf(text, sizeof(text), "%d", (int)level);
	argv[1].data = (const unsigned char *)text;
	round_add_internal_write(node, argv, 2);
	/*
	 * Mark this entry with the new level, so that an older node stops even
	 * if no other entry follows.
	 */
	if (node->next->batch.level < level)
		node->next->batch.level = level;
}

static void
record_member_answer(struct call *call, const unsigned char *data, size_t len)
{
	struct member *member = (struct member *)call;
	int64_t number = call_parse_number(data, len);
	enum topic topic = member->asked[0];

	if (member->pending_cnt == 0)
		return;
	member->answer[topic] = number < 0 ? 0 : (uint64_t)number;
	member->asked[0] = member->asked[1];
	member->pending_cnt--;
	if (topic == LEVEL)
		propose_feature_level(call->peers->arg);
}

static void
forget_pending_queries(struct call *call, const char *why)
{
	(void)why;		/* The next poll reconnects. */
	((struct member *)call)->pending_cnt = 0;
}

static void
reset_member(struct member *member)
{
	call_close(&member->call);
	memset(member, 0, sizeof(*member));
	member->call.answer = record_member_answer;
	member->call.ended = forget_pending_queries;
}

static void
ask_member(struct node *node, struct member *member, enum topic topic)
{
	member->answer[topic] = 0;
	if (member->pending_cnt == TOPICS ||
	    (member->call.stream == NULL &&
	    !call_open(&member->call, &node->peers, member->id)))
		return;
	call_send_query(&member->call, words[topic], FSM_LEVEL, 0);
	member->asked[member->pending_cnt++] = topic;
}

/* Make members[] match the current configuration, without this node. */
static void
update_member_list(const struct node *node)
{
	struct consensus_members m;
	size_t cnt = 0, i;

	consensus_get_members(node->consensus, false, &m);
	for (i = 0; i < m.cnt; i++) {
		if (m.list[i].id == node->options.id)
			continue;
		if (members[cnt].id != m.list[i].id) {
			reset_member(&members[cnt]);
			members[cnt].id = m.list[i].id;
		}
		cnt++;
	}
	for (i = cnt; i < members_cnt; i++)
		reset_member(&members[i]);
	members_cnt = cnt;
}

static void
reset_all_members(void)
{
	size_t i;

	for (i = 0; i < members_cnt; i++)
		reset_member(&members[i]);
	members_cnt = 0;
}

/* ------------------------------------------------------------------------- */

static void
query_feature_levels(struct node *node)
{
	size_t i;

	for (i = 0; i < members_cnt; i++)
		ask_member(node, &members[i], LEVEL);
	if (members_cnt == 0)
		propose_feature_level(node);
}

/* A handover may fail, so each positive answer is used only once. */
static void
seek_successor_with_space(struct node *node)
{
	size_t i;

	if (consensus_is_transferring(node->consensus))
		return;
	for (i = 0; i < members_cnt; i++)
		if (members[i].answer[ROOM] != 0 &&
		    consensus_transfer_leader(node->consensus, members[i].id)) {
			members[i].answer[ROOM] = 0;
			failed_searches = 0;
			log_warn("handing_over to=n%llu why=disk_full",
			    (unsigned long long)members[i].id);
			return;
		}
	failed_searches++;
	for (i = 0; i < members_cnt; i++)
		ask_member(node, &members[i], ROOM);
}

void
poll_member_levels_and_space(struct node *node)
{
	struct fsm_info info;

	fsm_get_info(node->fsm, &info);
	if (!consensus_is_serving(node->consensus) ||
	    (info.level >= FSM_LEVEL && !node->disk.full)) {
		reset_all_members();
	} else {
		update_member_list(node);
		if (info.level < FSM_LEVEL)
			query_feature_levels(node);
		if (node->disk.full)
			seek_successor_with_space(node);
	}
	if (!consensus_is_serving(node->consensus) || !node->disk.full)
		failed_searches = 0;
}

bool
poll_is_seeking_successor(const struct node *node)
{
	struct consensus_status status;

	consensus_get_status(node->consensus, &status);
	return status.members_cnt > 1 &&
	    (consensus_is_transferring(node->consensus) ||
	    failed_searches < SEARCHES_MAX);
}
