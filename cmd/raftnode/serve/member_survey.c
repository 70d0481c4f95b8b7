/*
 * member_survey: what a leader has to know of the other members.
 *
 * Which commands may be in the log: a node of an older release would apply new
 * ones differently, so each is asked which level it understands (state/fsm.h),
 * and that of the cluster is raised once all have said so.
 *
 * Who has room on his disk: when the leader's is full, it hands leadership
 * over.
 */

#include <stdlib.h>
#include <string.h>

#include "serve.h"
#include "lib/service/log.h"

#define ROUNDS_MAX	4		/* a second each, of looking for room */

enum topic { LEVEL, ROOM, TOPICS };

static const char *const words[TOPICS] = { "LEVEL", "ROOM" };

struct member {
	struct call call;	/* must be first */
	uint64_t id;		/* 0: free */
	enum topic asked[TOPICS];
	size_t open;		/* questions */
	uint64_t answer[TOPICS];	/* 0: none, or an older node's */
};

static struct member members[CLUSTER_NODES_MAX];
static size_t members_cnt;	/* without this node */
static unsigned int rounds;	/* in which nobody with room was found */

/*
 * To the highest level that all have said they understand since they were asked
 * last.
 */
static void
raise_level(struct node *n)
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
	fsm_get_info(n->fsm, &info);
	if (level <= info.level || !consensus_is_serving(n->consensus) ||
	    n->entry_full)
		return;
	argv[1].len = (size_t)snprintf(text, sizeof(text), "%d", (int)level);
	argv[1].data = (const unsigned char *)text;
	round_propose(n, argv, 2);
	/* An older node must stop at this entry: there may never be a next. */
	if (n->next->batch.level < level)
		n->next->batch.level = level;
}

static void
on_answer(struct call *c, const unsigned char *data, size_t len)
{
	struct member *m = (struct member *)c;
	int64_t number = call_number(data, len);
	enum topic topic = m->asked[0];

	if (m->open == 0)
		return;
	m->answer[topic] = number < 0 ? 0 : (uint64_t)number;
	m->asked[0] = m->asked[1];
	m->open--;
	if (topic == LEVEL)
		raise_level(c->peers->arg);
}

static void
on_ended(struct call *c, const char *why)
{
	(void)why;		/* it is called again */
	((struct member *)c)->open = 0;
}

static void
forget(struct member *m)
{
	call_end(&m->call);
	memset(m, 0, sizeof(*m));
	m->call.answer = on_answer;
	m->call.ended = on_ended;
}

static void
ask(struct node *n, struct member *m, enum topic topic)
{
	m->answer[topic] = 0;
	if (m->open == TOPICS ||
	    (m->call.stream == NULL && !call_begin(&m->call, &n->peers, m->id)))
		return;
	call_ask(&m->call, words[topic], FSM_LEVEL, 0);
	m->asked[m->open++] = topic;
}

/* Those that are members now have a place each, in the order of the log. */
static void
find_members(const struct node *n)
{
	struct consensus_members m;
	size_t cnt = 0, i;

	consensus_get_members(n->consensus, false, &m);
	for (i = 0; i < m.cnt; i++) {
		if (m.list[i].id == n->o.id)
			continue;
		if (members[cnt].id != m.list[i].id) {
			forget(&members[cnt]);
			members[cnt].id = m.list[i].id;
		}
		cnt++;
	}
	for (i = cnt; i < members_cnt; i++)
		forget(&members[i]);
	members_cnt = cnt;
}

static void
forget_all(void)
{
	size_t i;

	for (i = 0; i < members_cnt; i++)
		forget(&members[i]);
	members_cnt = 0;
}

/* ------------------------------------------------------------------------- */

static void
ask_levels(struct node *n)
{
	size_t i;

	for (i = 0; i < members_cnt; i++)
		ask(n, &members[i], LEVEL);
	if (members_cnt == 0)
		raise_level(n);
}

/* A node with room may fail to take over, so each gets one attempt a round. */
static void
look_for_room(struct node *n)
{
	size_t i;

	if (consensus_is_transferring(n->consensus))
		return;
	for (i = 0; i < members_cnt; i++)
		if (members[i].answer[ROOM] != 0 &&
		    consensus_hand_over(n->consensus, members[i].id)) {
			members[i].answer[ROOM] = 0;
			rounds = 0;
			log_warn("handing_over to=n%llu why=disk_full",
			    (unsigned long long)members[i].id);
			return;
		}
	rounds++;
	for (i = 0; i < members_cnt; i++)
		ask(n, &members[i], ROOM);
}

void
survey_sweep(struct node *n)
{
	struct fsm_info info;

	fsm_get_info(n->fsm, &info);
	if (!consensus_is_serving(n->consensus) ||
	    (info.level >= FSM_LEVEL && !n->disk.full)) {
		forget_all();
	} else {
		find_members(n);
		if (info.level < FSM_LEVEL)
			ask_levels(n);
		if (n->disk.full)
			look_for_room(n);
	}
	if (!consensus_is_serving(n->consensus) || !n->disk.full)
		rounds = 0;
}

bool
survey_seeking(const struct node *n)
{
	struct consensus_status s;

	consensus_get_status(n->consensus, &s);
	return s.members_cnt > 1 &&
	    (consensus_is_transferring(n->consensus) || rounds < ROUNDS_MAX);
}
