/* json: a verdict as a line of JSON. */

#include <json-c/json.h>
#include <string.h>

#include "lincheck.h"

static struct json_object *
made(struct json_object *j)
{
	if (j == NULL)
		errx(EX_OSERR, "out of memory");
	return j;
}

static void
put(struct json_object *to, const char *name, struct json_object *j)
{
	if (json_object_object_add(to, name, j) != 0)
		errx(EX_OSERR, "out of memory");
}

static struct json_object *
text(const char *s, size_t len)
{
	return made(json_object_new_string_len(s == NULL ? "" : s, (int)len));
}

/* What is not UTF-8 (a file's name) must not end up in JSON. */
static void
put_text(struct json_object *to, const char *name, const char *s)
{
	struct buf b = { 0 };

	need(op_print_text(s, strlen(s), false, SIZE_MAX / 2, &b));
	put(to, name, text((const char *)b.data, b.len));
	buf_release(&b);
}

static void
put_number(struct json_object *to, const char *name, uint64_t n)
{
	put(to, name, made(json_object_new_uint64(n)));
}

static void
put_value(struct json_object *to, const char *name, const struct op_values *v,
    uint32_t id)
{
	struct buf b = { 0 };

	if (op_kind(v, id) == OP_KIND_NIL) {
		put(to, name, NULL);
		return;
	}
	need(op_print(v, id, 4096, &b));
	put(to, name, text((const char *)b.data, b.len));
	buf_release(&b);
}

/* Up to two numbers; 0 is none. */
static struct json_object *
places_json(uint32_t from, uint32_t to)
{
	struct json_object *j = made(json_object_new_array());

	if (from != 0)
		need(json_object_array_add(j, made(json_object_new_int64(
		    from))));
	if (to != 0 && to != from)
		need(json_object_array_add(j, made(json_object_new_int64(to))));
	return j;
}

static struct json_object *
op_json(const struct op_history *h, uint32_t op)
{
	static const char *const classes[] = { [OP_OK] = "ok",
	    [OP_INFO] = "info", [OP_FAIL] = "fail" };
	const struct op *o = &h->ops[op];
	struct json_object *j = made(json_object_new_object());
	size_t len;

	put(j, "lines", h->crowded ? places_json(h->only_line, 0) :
	    places_json(o->call_line, o->ret_line));
	if (h->crowded)
		put(j, "records", places_json(o->call_line, o->ret_line));
	put_value(j, "process", h->values, o->proc);
	put_text(j, "f", op_text(h->values, o->f, &len));
	put_value(j, "key", h->values, o->key);
	put_value(j, "argument", h->values, o->arg);
	put_value(j, "result", h->values, o->result);
	put_text(j, "class", classes[o->class]);
	put(j, "start", made(json_object_new_int64(o->call)));
	put(j, "end", o->ret == OP_NEVER ? NULL :
	    made(json_object_new_int64(o->ret)));
	return j;
}

static struct json_object *
lines_json(const struct buf *b)
{
	struct json_object *j = made(json_object_new_array());
	const char *p = (const char *)b->data, *e = p + b->len, *nl;

	for (; b->len > 0 && p < e; p = nl + 1) {
		nl = memchr(p, '\n', (size_t)(e - p));
		if (nl == NULL)
			nl = e;
		need(json_object_array_add(j, text(p, (size_t)(nl - p))));
	}
	return j;
}

static struct json_object *
levels_json(const struct lincheck_levels *levels)
{
	struct json_object *j = made(json_object_new_object());

	for (int i = 0; i < 3; i++)
		put(j, linz_level_name((enum linz_level)i),
		    levels->of[i] == LINZ_UNKNOWN ? NULL :
		    made(json_object_new_boolean(levels->of[i] == LINZ_YES)));
	return j;
}

static struct json_object *
faults_json(const struct lincheck_faults *faults)
{
	struct json_object *all = made(json_object_new_array()), *one;

	for (size_t i = 0; i < faults->cnt; i++) {
		one = made(json_object_new_object());
		put(one, "at", made(json_object_new_int64(faults->f[i].at)));
		put_text(one, "text", faults->f[i].text);
		need(json_object_array_add(all, one));
	}
	return all;
}

static void
put_failure(struct json_object *j, const struct lincheck_report *p)
{
	const struct linz_result *r = p->r;
	struct json_object *window = made(json_object_new_array()), *one;
	struct json_object *placed = made(json_object_new_array());

	put_text(j, "anomaly", linz_anomaly_name(r->anomaly));
	put(j, "words", lines_json(&r->words));
	for (size_t i = 0; i < r->window_cnt; i++) {
		one = op_json(p->h, r->window[i].op);
		put(one, "culprit", made(json_object_new_boolean(
		    r->window[i].op == r->culprit)));
		put(one, "needed", made(json_object_new_boolean(
		    !r->window[i].optional)));
		need(json_object_array_add(window, one));
	}
	put(j, "window", window);
	put(j, "least", made(json_object_new_boolean(r->window_least)));
	put(j, "whatever_before", made(json_object_new_boolean(r->cropped)));
	for (size_t i = 0; i < r->placed_cnt; i++)
		need(json_object_array_add(placed, made(json_object_new_int64(
		    p->h->ops[r->placed_ops[i]].call_line))));
	put(j, "placed", placed);
	put(j, "why", lines_json(&r->why));
	if (p->faults.cnt > 0)
		put(j, "faults", faults_json(&p->faults));
}

static void
put_result(struct json_object *j, const struct lincheck_report *p)
{
	const struct linz_result *r = p->r;

	if (p->levels->asked)
		put(j, "levels", levels_json(p->levels));
	if (r->keyed && r->verdict != LINZ_YES)
		put_value(j, "key", p->h->values, r->key);
	if (r->verdict == LINZ_UNKNOWN) {
		put_text(j, "reason", p->reason);
		put_number(j, "placed", r->placed);
		put_number(j, "to_place", r->to_place);
		if (r->reason == LINZ_AMBIGUOUS)
			put_text(j, "other_model", linz_model_name(r->other));
	} else if (r->verdict == LINZ_NO) {
		put_failure(j, p);
	}
}

static void
put_verdict(struct json_object *to, const char *name, enum finding_verdict v)
{
	put(to, name, v == FINDING_UNKNOWN ? NULL :
	    made(json_object_new_boolean(v == FINDING_YES)));
}

static void
put_isolation(struct json_object *j, const struct txn_levels *t)
{
	struct json_object *all = made(json_object_new_object());

	for (enum txn_level i = 0; i < TXN_LEVELS; i++)
		put_verdict(all, txn_level_name(i), t->of[i]);
	put(j, "levels", all);
	put(j, "strongest", t->strongest == NULL ? NULL :
	    text(t->strongest, strlen(t->strongest)));
}

static void
put_shown(struct json_object *j, const struct finding *f)
{
	struct json_object *window = made(json_object_new_array()), *one;
	struct json_object *cycle = made(json_object_new_array());

	for (size_t i = 0; i < f->shown_cnt; i++) {
		const struct finding_op *o = &f->shown[i];

		one = op_json(f->h, o->op);
		put_text(one, "name", o->name);
		need(json_object_array_add(window, one));
		if (o->edge == NULL)
			continue;
		one = made(json_object_new_object());
		put_text(one, "from", o->name);
		put_text(one, "to", f->shown[(i + 1) % f->shown_cnt].name);
		put_text(one, "edge", o->edge);
		put_text(one, "why", o->why);
		need(json_object_array_add(cycle, one));
	}
	put(j, "window", window);
	put(j, "cycle", cycle);
}

static void
put_finding(struct json_object *j, const struct lincheck_report *p)
{
	const struct finding *f = p->f;

	if (f->verdict == FINDING_UNKNOWN)
		put_text(j, "reason", p->reason);
	else if (p->isolation != NULL &&
	    (p->levels->asked || f->verdict == FINDING_NO))
		put_isolation(j, p->isolation);
	if (f->verdict != FINDING_NO)
		return;
	put_text(j, "anomaly", f->anomaly);
	if (f->term[0] != '\0')
		put_text(j, "term", f->term);
	put(j, "words", lines_json(&f->words));
	put_shown(j, f);
	if (p->faults.cnt > 0)
		put(j, "faults", faults_json(&p->faults));
}

void
report_json(const struct lincheck_report *p)
{
	struct json_object *j = made(json_object_new_object()), *order;

	put_text(j, "file", p->file);
	put_text(j, "verdict", p->verdict);
	put_text(j, "format", hist_format_name(p->note->format));
	put_text(j, "model", p->model);
	put_number(j, "operations", p->ops);
	put_number(j, "keys", p->keys);
	put_number(j, "states", p->r->states);
	if (p->f != NULL)
		put_finding(j, p);
	else
		put_result(j, p);
	if (report_order_cnt(p) > 0) {
		order = made(json_object_new_array());
		for (size_t i = 0; i < report_order_cnt(p); i++)
			need(json_object_array_add(order,
			    made(json_object_new_int64(
			    p->h->ops[report_order_op(p, i)].call_line))));
		put(j, "order", order);
	}
	if (p->converged != FINDING_UNKNOWN)
		put_verdict(j, "converged", p->converged);
	if (p->advice.len > 0)
		put(j, "advice", lines_json(&p->advice));
	printf("%s\n", json_object_to_json_string_ext(j,
	    JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE));
	json_object_put(j);
}
