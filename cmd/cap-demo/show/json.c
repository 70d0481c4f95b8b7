/* json: print the results as JSON, one object a line. */

#include <stdlib.h>
#include <string.h>

#include "fields.h"
#include "show.h"

static void
print_run(const struct recording *r)
{
	struct json_object *o = json_begin("run");

	json_text(o, "job", r->o->job);
	json_count(o, "replicas", r->net.cnt);
	json_text(o, "shape", r->o->shape);
	json_text(o, "groups", r->net.groups);
	json_count(o, "seed", r->o->seed);
	json_decimal(o, "rate", r->o->rate);
	json_count(o, "unknown_bytes", facts_unknown_bytes(&r->net));
	json_ms(o, "load_ms", r->load_ns);
	json_ms(o, "cut_ms", r->cut_ns);
	if (r->erased)
		json_ms(o, "moved_ms", r->moved_ns);
	json_ms(o, "heal_ms", r->heal_ns);
	json_ms(o, "end_ms", r->end_ns);
	json_ms(o, "timeout_ms", r->o->timeout_ns);
	json_text(o, "reconcile", is_probe(r) ? NULL :
	    r->o->siblings ? "siblings" : "lww");
	json_end(o);
}

static void
print_cell(const struct cell *c, int phase, int side, int level)
{
	struct json_object *o = json_begin("phase");

	json_text(o, "phase", phase_names[phase]);
	json_text(o, "side", side_names[side]);
	json_text(o, "level", level_names[level]);
	json_fields(o, cell_fields, BOTH, c);
	json_end(o);
}

static void
print_fate(const struct recording *r, const struct fate *f, int class,
    int level)
{
	struct json_object *o = json_begin("writes");

	json_text(o, "keys", class_names[class]);
	json_text(o, "level", level_names[level]);
	json_fields(o, fate_fields, is_probe(r) ? OTHERS : OURS, f);
	json_end(o);
}

static void
print_rmw(const char *type, const struct rmw *m, int level)
{
	struct json_object *o;

	if (m->acked == 0 || !m->measured)
		return;
	o = json_begin(type);
	json_text(o, "level", level_names[level]);
	json_fields(o, rmw_fields, OURS, m);
	json_end(o);
}

static void
print_sessions(const struct recording *r, const struct results *res)
{
	for (int roaming = 0; roaming < 2 && r->sessions_cnt > 0; roaming++) {
		struct json_object *o = json_begin("sessions");

		json_text(o, "clients", roaming ? "roaming" : "sticky");
		for (int i = 0; i < GUARANTEES; i++) {
			char name[32], *blank;

			(void)strlcpy(name, guarantee_names[i], sizeof(name));
			while ((blank = strchr(name, ' ')) != NULL)
				*blank = '_';
			json_count(o, name, res->session[i][roaming]);
		}
		json_end(o);
	}
}

static void
print_links(const struct recording *r)
{
	for (size_t i = 0; i < r->net.proofs_cnt; i++) {
		const struct link_proof *p = &r->net.proofs[i];
		struct json_object *o;

		if (!p->blocked)
			continue;
		o = json_begin("link");
		json_text(o, "from", p->from_name);
		json_text(o, "to", p->to_name);
		json_count(o, "held", p->held);
		json_count(o, "dropped", p->dropped);
		json_count(o, "deferred", p->deferred);
		json_end(o);
	}
}

static void
print_verdict(const struct recording *r, const struct results *res, int level)
{
	const struct judged *j = &res->judged[level];
	struct json_object *o;
	char *sentence;

	if (res->verdict[level] == NOT_ASKED)
		return;
	o = json_begin("verdict");
	json_text(o, "level", level_names[level]);
	json_text(o, "verdict", verdict_names[res->verdict[level]]);
	json_text(o, "summary", sentence = judge_sentence(r, res, level));
	json_text(o, "lincheck", j->verdict);
	if (j->status == 1)
		json_text(o, "anomaly", j->anomaly);
	json_count(o, "operations", j->ops);
	json_count(o, "asked", res->available[level].asked);
	json_count(o, "unanswered", res->available[level].unanswered);
	json_end(o);
	free(sentence);
}

static void
print_plain(const struct results *res)
{
	struct json_object *o = json_begin("weak-writer");

	json_text(o, "lincheck", res->plain.verdict);
	if (res->plain.status == 1)
		json_text(o, "anomaly", res->plain.anomaly);
	json_end(o);
}

void
show_json(const struct recording *r, const struct results *res)
{
	print_run(r);
	for (int p = BEFORE; p < FINAL; p++)
		for (int s = 0; s < SIDES; s++)
			for (int l = 0; l < LEVELS; l++)
				if (res->cells[p][s][l].tried > 0)
					print_cell(&res->cells[p][s][l], p, s,
					    l);
	for (int k = 0; k < REGISTERS; k++)
		for (int l = 0; l < LEVELS; l++)
			if (judge_has_writes(&res->fates[k][l]))
				print_fate(r, &res->fates[k][l], k, l);
	for (int l = 0; l < LEVELS; l++) {
		print_rmw("set", &res->sets[l], l);
		print_rmw("counter", &res->counters[l], l);
	}
	print_sessions(r, res);
	if (r->net.old != NULL)		/* else no partition is ours */
		print_links(r);
	for (int l = 0; l < LEVELS; l++)
		print_verdict(r, res, l);
	if (res->plain.status >= 0)
		print_plain(res);
}

void
show_json_end(const struct recording *r, const struct results *res)
{
	struct json_object *o = json_begin("end");

	json_flag(o, "bit", res->bit);
	json_count(o, "skipped", r->skipped);
	json_count(o, "strange", r->strange_gets[REGWIRE_STRONG].cnt +
	    r->strange_gets[REGWIRE_EVENTUAL].cnt);
	if (r->healed_ns != -1)		/* there was a partition */
		json_flag(o, "converged", res->converged);
	if (!is_probe(r)) {
		json_ms(o, "converged_ms", r->converged_ns);
		json_count(o, "reconcile_bytes", r->sync_bytes);
		json_count(o, "declined", r->declined);
		json_count(o, "siblings_max", res->siblings_max);
	}
	json_count(o, "status", (uint64_t)res->status);
	json_end(o);
}
