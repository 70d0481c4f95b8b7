/*
 * fault_bands: the faults in the picture of a run.  A fault covers the lanes of
 * its victims, and its label begins where its shade does.
 */

#include <sys/param.h>

#include <string.h>

#include "lib/netctl/change.h"
#include "overview.h"

#define SPANS_MAX	1000		/* faults that are drawn */
#define HEAD_ROWS_MAX	24
#define LANE_BIT(lane)	(1U << (lane))

/* One pass over the faults.  Without a file, it only places the labels. */
struct shading {
	const struct overview *view;
	FILE *out;
	int free_from[LANES_MAX][HEAD_ROWS_MAX];	/* in each row */
	int shaded_until[LANES_MAX];
	size_t drawn_cnt, unlabelled_cnt;
};

struct shade {
	int from, to;
	int first_lane, end_lane;
	const char *label;
};

static size_t
count_names(const char *set)
{
	size_t cnt = 1;

	for (; *set != '\0'; set++)
		cnt += *set == ',';
	return cnt;
}

/*
 * A lane may be named after an address or a process.  If the victims have no
 * lane, the fault covers all of them.
 */
static unsigned int
find_lanes(const struct overview *view, const struct span *span)
{
	unsigned int all = LANE_BIT(view->lanes_cnt) - 1, lanes = 0;
	const struct lane *last = &view->lanes[LANES_MAX - 1];

	if (span->victims == NULL)
		return all;
	for (int lane = 0; lane < view->lanes_cnt; lane++)
		if (netctl_set_has(span->victims, view->lanes[lane].name))
			lanes |= LANE_BIT(lane);
	if (strcmp(last->name, OTHERS) == 0 &&
	    (size_t)__builtin_popcount(lanes) < count_names(span->victims))
		lanes |= LANE_BIT(LANES_MAX - 1);
	return lanes != 0 ? lanes : all;
}

/* A label goes into the first row that is free.  Returns false if none is. */
static bool
place_label(struct shading *shading, const struct shade *shade)
{
	int *free_from = shading->free_from[shade->first_lane];
	int width = LETTER_WIDTH * (int)strlen(shade->label);
	int x = MIN(shade->from, WIDTH - width), row = 0;

	while (row < HEAD_ROWS_MAX && x < free_from[row])
		row++;
	if (row == HEAD_ROWS_MAX)
		return false;
	free_from[row] = x + width + LETTER_WIDTH;
	if (shading->out != NULL)
		xml_draw_text(shading->out, x, (row + 1) * LINE +
		    top_of_lane(shading->view, shade->first_lane),
		    "fill=\"#54427e\"", shade->label);
	return true;
}

static void
draw_shade(struct shading *shading, const struct shade *shade)
{
	int top = top_of_lane(shading->view, shade->first_lane);
	int bottom = top_of_lane(shading->view, shade->end_lane);
	bool adds_shade = false;

	for (int lane = shade->first_lane; lane < shade->end_lane; lane++) {
		adds_shade |= shade->to > shading->shaded_until[lane];
		shading->shaded_until[lane] = MAX(shade->to,
		    shading->shaded_until[lane]);
	}
	/* Of very many faults, only those that add shade are drawn. */
	if (shading->drawn_cnt >= SPANS_MAX && !adds_shade)
		return;
	shading->drawn_cnt++;
	fprintf(shading->out, "<rect class=\"fault\" x=\"%d\" y=\"%d\" "
	    "width=\"%d\" height=\"%d\" " SHADE_STYLE "><title>", shade->from,
	    top, shade->to - shade->from, bottom - top);
	xml_write_text(shading->out, shade->label);
	fputs("</title></rect>\n", shading->out);
}

/* Neighbouring lanes share one shade. */
static void
shade_span(struct shading *shading, const struct span *span, const char *label)
{
	const struct overview *view = shading->view;
	unsigned int lanes = find_lanes(view, span);
	struct shade shade = { .label = label,
	    .from = x_of_column(column_of_time(view, span->from)),
	    .to = x_of_column(column_of_time(view, span->until) + 1) };
	bool has_label = false;

	for (int lane = 0; lane < view->lanes_cnt; lane++) {
		if (!(lanes & LANE_BIT(lane)))
			continue;
		shade.first_lane = lane;
		while (lanes & LANE_BIT(lane))
			lane++;
		shade.end_lane = lane;
		if (shading->out != NULL)
			draw_shade(shading, &shade);
		has_label |= place_label(shading, &shade);
	}
	if (!has_label)
		shading->unlabelled_cnt++;
}

/*
 * The nemesis makes some of its faults out of other verbs, and the log of
 * partsim has only these.  Returns the name of such a fault, or NULL.
 */
static const char *
find_compound_fault(const struct experiment *experiment,
    const struct span *span)
{
	if (experiment == NULL)
		return NULL;
	for (size_t i = 0; i < experiment->injections_cnt; i++) {
		const struct injection *injection = &experiment->injections[i];

		if (injection->is_compound && span->until >= injection->at &&
		    span->from <= injection->at + injection->lasted_ns)
			return injection->fault;
	}
	return NULL;
}

static void
shade_all(struct shading *shading)
{
	const struct overview *view = shading->view;
	const struct spans *spans = &view->report->faults->spans;
	struct buf label = { 0 };

	for (int lane = 0; lane < view->lanes_cnt; lane++)
		shading->free_from[lane][0] = LANE_NAME_X + (LETTER_WIDTH + 1) *
		    ((int)strlen(view->lanes[lane].name) + 1);
	for (size_t i = 0; i < spans->cnt; i++) {
		const struct span *span = &spans->list[i];
		const char *compound;

		if (!summary_meets_span(&view->summary, span))
			continue;
		label.len = 0;
		compound = find_compound_fault(view->report->experiment, span);
		if (compound != NULL)
			need(buf_printf(&label, "%s: ", compound));
		need(op_print_text(span->text, strlen(span->text), false,
		    NAME_MAX_LEN, &label));
		need(buf_put_byte(&label, '\0'));
		shade_span(shading, span, (const char *)label.data);
	}
	buf_release(&label);
}

void
shades_make_room(struct overview *view)
{
	struct shading shading = { .view = view };

	shade_all(&shading);
	for (int lane = 0; lane < view->lanes_cnt; lane++)
		for (int row = 0; row < HEAD_ROWS_MAX; row++)
			if (shading.free_from[lane][row] > 0)
				view->lanes[lane].head_rows = row + 1;
}

size_t
shades_draw(const struct overview *view)
{
	struct shading shading = { .view = view, .out = view->out };

	shade_all(&shading);
	return shading.unlabelled_cnt;
}
