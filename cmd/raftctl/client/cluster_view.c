/* cluster_view: see cluster_view.h. */

#include "cluster_view.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/signals.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define LOOK_NS		(NUM_NS_PER_S / 2)

/* The newest leader knows the members best, then the node with the longest log. */
static void
choose(struct view *v)
{
	uint64_t commit, most = 0;
	char room[64];
	size_t i;

	v->leader = v->best = NULL;
	for (i = 0; i < v->cnt; i++) {
		const char *info;

		if (v->info[i] == NULL)
			continue;
		info = v->info[i]->str;
		if (info_is(info, "role", "leader") &&
		    info_is(info, "serving", "1") && (v->leader == NULL ||
		    info_number(info, "term") >
		    info_number(v->leader, "term")))
			v->leader = info;
		commit = info_number(info, "commit");
		if (v->best == NULL || commit > most ||
		    info_is(v->best, "members", "")) {
			v->best = info;
			most = commit;
		}
	}
	if (v->leader != NULL)
		v->best = v->leader;
	v->led = v->leader != NULL;
	v->leader_silent = false;
	for (i = 0; i < v->cnt && v->best != NULL; i++) {
		(void)snprintf(room, sizeof(room), "n%" PRIu64, v->ids[i]);
		if (v->info[i] != NULL || !info_is(v->best, "leader", room))
			continue;
		if (v->why[i] == node_older)
			v->led = true;
		else
			v->leader_silent = true;
	}
}

void
view_ask(struct client *c, struct view *v, size_t i)
{
	redisReply *r = client_node(c, v->ids[i], LOOK_NS, "INFO", &v->why[i]);

	if (r != NULL && r->type != REDIS_REPLY_STRING) {
		v->why[i] = node_silent;
		freeReplyObject(r);
		r = NULL;
	}
	v->info[i] = r;
}

/* Is it silent, and was it asked through another node? */
static bool
is_unreached(const struct client *c, const struct view *v, size_t i)
{
	return v->info[i] == NULL && v->why[i] == node_silent &&
	    !local_has(&c->here, v->ids[i]);
}

/* The node that asked the others for us may be the one that is cut off. */
static void
look_elsewhere(struct client *c, struct view *v)
{
	size_t first = c->next_door;

	for (size_t door = 0; door < c->doors_cnt && !v->led; door++) {
		for (size_t i = 0; door != first && i < v->cnt; i++) {
			if (!is_unreached(c, v, i))
				continue;
			if (!client_connect(c, &c->doors[door], LOOK_NS))
				break;
			c->next_door = door;
			view_ask(c, v, i);
			if (v->why[i] == node_unasked)	/* the first one could */
				v->why[i] = node_silent;
		}
		choose(v);
	}
}

const char *
view_peer(const struct view *v, uint64_t id, const char *field,
    char room[128])
{
	char name[32];
	const char *p;

	if (v->leader == NULL)
		return NULL;
	(void)snprintf(name, sizeof(name), "peer_n%" PRIu64, id);
	p = strstr(info_field(v->leader, name, room, 128), field);
	return p == NULL ? NULL : p + strlen(field);
}

int64_t
view_peer_number(const struct view *v, uint64_t id, const char *field)
{
	char room[128];
	const char *text = view_peer(v, id, field, room);

	return text == NULL ? -1 : strtoll(text, NULL, 10);
}

int64_t
view_get_lag(const struct view *v, size_t i)
{
	uint64_t leader_last, own_commit;

	/* The match index stays 0 until the node has answered this leader. */
	if (view_peer_number(v, v->ids[i], "match=") != 0)
		return view_peer_number(v, v->ids[i], "lag=");
	if (v->info[i] == NULL)
		return -1;
	/* The node's uncommitted entries may differ from the leader's. */
	own_commit = info_number(v->info[i]->str, "commit");
	leader_last = info_number(v->leader, "last");
	if (own_commit > leader_last)
		return 0;
	return (int64_t)(leader_last - own_commit);
}

bool
view_is_outside(const struct view *v, uint64_t id)
{
	char members[1024] = "", name[32];

	if (v->leader != NULL)
		(void)info_field(v->leader, "members", members, sizeof(members));
	(void)snprintf(name, sizeof(name), "n%" PRIu64 "=", id);
	return members[0] != '\0' && strstr(members, name) == NULL;
}

/* The directory of a former member may still be here. */
static void
forget_former(struct view *v)
{
	size_t kept = 0;

	for (size_t i = 0; i < v->cnt; i++) {
		if (v->info[i] == NULL && view_is_outside(v, v->ids[i]))
			continue;
		v->ids[kept] = v->ids[i];
		v->info[kept] = v->info[i];
		v->why[kept++] = v->why[i];
	}
	v->cnt = kept;
}

static void
ask_all_nodes(struct client *c, struct view *v)
{
	size_t i = 0;

	if (c->id != 0)
		v->ids[v->cnt++] = c->id;
	for (; c->id == 0 && v->cnt < c->here.cnt; v->cnt++)
		v->ids[v->cnt] = c->here.ids[v->cnt];
	do {
		for (; i < v->cnt; i++)
			view_ask(c, v, i);
		choose(v);
		look_elsewhere(c, v);
		v->cnt = v->best != NULL ? info_members(v->best, v->ids,
		    v->cnt, SEEN_MAX) : i == v->cnt ? client_members(c, v->ids,
		    v->cnt, SEEN_MAX) : v->cnt;
	} while (i < v->cnt);
	forget_former(v);
}

void
view_release(struct view *v)
{
	while (v->cnt > 0)
		freeReplyObject(v->info[--v->cnt]);
}

void
view_look(struct client *c, struct view *v)
{
	ask_all_nodes(c, v);
	if (v->led || !client_lacks_names(c))
		return;
	/* A slow name server must not make the cluster seem down. */
	view_release(v);
	client_await_names(c);
	ask_all_nodes(c, v);
}

size_t
client_all_nodes(struct client *c, const uint64_t **ids)
{
	static struct view v;

	view_look(c, &v);
	if (v.best != NULL && info_is(v.best, "members", ""))
		errx(EX_UNAVAILABLE, CTL_NO_MEMBERS);
	for (size_t i = 0; i < v.cnt; i++)
		freeReplyObject(v.info[i]);
	*ids = v.ids;
	return v.cnt;
}

void
view_look_again(struct client *c, struct view *v)
{
	struct mono later = mono_after(NUM_NS_PER_MS * HEARD_MS * 2);
	size_t i, leader = v->cnt;
	bool silent = false;

	for (i = 0; i < v->cnt; i++)
		if (v->info[i] == NULL)
			silent = silent || (v->why[i] != node_down &&
			    v->why[i] != node_older);
		else if (v->info[i]->str == v->leader)
			leader = i;
	if (!silent || leader == v->cnt)
		return;
	while (!mono_passed(later))
		ctl_nap();
	freeReplyObject(v->info[leader]);
	view_ask(c, v, leader);
	choose(v);
}

/* The number of the node behind a door, and its cluster; 0 and "" if it does not tell. */
static uint64_t
node_at(struct client *c, const struct door *d, char *name, size_t name_len)
{
	redisReply *r = client_connect(c, d, LOOK_NS) ?
	    link_ask(c->link, "INFO") : NULL;
	uint64_t id = 0;
	char room[32];

	name[0] = '\0';
	if (r != NULL && r->type == REDIS_REPLY_STRING &&
	    cluster_parse_id(info_field(r->str, "id", room, sizeof(room)), &id) == 0)
		(void)info_field(r->str, "cluster", name, name_len);
	freeReplyObject(r);
	return id;
}

/*
 * With addresses of two clusters, two clients could hold one lock.  An address that
 * does not work would not show in the table: one node asks the others for us.  A removed
 * node does that too, but it serves no other request.
 */
void
view_check_addresses(struct client *c, const struct view *v)
{
	char first[sizeof(c->home.name)] = "", name[sizeof(first)];
	const char *known = NULL;
	static struct buf silent;	/* no leak when errx() ends us */

	for (size_t i = 0; i < c->doors_cnt; i++) {
		uint64_t id = node_at(c, &c->doors[i], name, sizeof(name));

		if (name[0] == '\0' && c->doors[i].place > 0)
			continue;
		if (name[0] == '\0') {
			ctl_must(buf_printf(&silent, "%s%s", silent.len > 0 ?
			    "," : "", c->doors[i].address));
			continue;
		}
		if (known != NULL && strcmp(name, first) != 0)
			errx(EX_DATAERR, "%s and %s belong to different "
			    "clusters; take one of them out of the list", known,
			    c->doors[i].address);
		if (view_is_outside(v, id) && info_is(v->leader, "cluster", name) &&
		    !c->quiet)
			warnx("%s: n%" PRIu64 " is not a member; take it out of "
			    "the list", c->doors[i].address, id);
		known = c->doors[i].address;
		(void)strlcpy(first, name, sizeof(first));
	}
	/* With -i, the addresses of the other nodes count as silent, too. */
	if (known != NULL && silent.len > 0 && c->id == 0 && !c->quiet)
		warnx("%.*s: not checked: no node answers there, or it refuses "
		    "this client", (int)silent.len, (const char *)silent.data);
	buf_release(&silent);
	client_drop(c);
}
