/*
 * fault_bands: draw the faults in the picture of a run.  A fault is a band over
 * the lanes of its victims, and its label begins where the band does.
 */

#include <sys/param.h>

#include <string.h>

#include "overview_plot.h"
#include "lib/netctl/fault_change.h"

/* After this many bands, those that cover nothing new are left out. */
#define SPANS_MAX	1000
#define HEAD_ROWS_MAX	24
#define LANE_BIT(lane)	(1U << (lane))

/* One pass over the faults.  Without a file, it only places the labels. */
struct band_pass {
	const struct overview *view;
	FILE *out;
	/* The first x that no label occupies, in each row of each lane. */
	int free_from[LANES_MAX][HEAD_ROWS_MAX];
	int covered_until[LANES_MAX];
	size_t drawn_cnt, unlabelled_cnt;
};

struct band {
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
 * Return a bit for the lane of each victim.  If no lane matches, as when lanes
 * are named after addresses or processes, return all lanes.
 */
static unsigned int
find_lanes_of_victims(const struct overview *view, const struct span *span)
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
place_label(struct band_pass *pass, const struct band *band)
{
	int *free_from = pass->free_from[band->first_lane];
	int width = LETTER_WIDTH * (int)strlen(band->label);
	int x = MIN(band->from, WIDTH - width), row = 0;

	while (row < HEAD_ROWS_MAX && x < free_from[row])
		row++;
	if (row == HEAD_ROWS_MAX)
		return false;
	free_from[row] = x + width + LETTER_WIDTH;
	if (pass->out != NULL)
		xml_draw_text(pass->out, x, (row + 1) * LINE +
		    top_of_lane(pass->view, band->first_lane),
		    "fill=\"#54427e\"", band->label);
	return true;
}

static void
draw_band(struct band_pass *pass, const struct band *band)
{
	int top = top_of_lane(pass->view, band->first_lane);
	int bottom = top_of_lane(pass->view, band->end_lane);
	bool covers_more = false;

	for (int lane = band->first_lane; lane < band->end_lane; lane++) {
		covers_more |= band->to > pass->covered_until[lane];
		pass->covered_until[lane] = MAX(band->to,
		    pass->covered_until[lane]);
	}
	if (pass->drawn_cnt >= SPANS_MAX && !covers_more)
		return;
	pass->drawn_cnt++;
	fprintf(pass->out, "<rect class=\"fault\" x=\"%d\" y=\"%d\" "
	    "width=\"%d\" height=\"%d\" " BAND_STYLE "><title>", band->from,
	    top, band->to - band->from, bottom - top);
	xml_write_text(pass->out, band->label);
	fputs("</title></rect>\n", pass->out);
}

/* Place the bands of one fault.  Neighbouring lanes share a band. */
static void
place_fault_bands(struct band_pass *pass, const struct span *span,
    const char *label)
{
	const struct overview *view = pass->view;
	unsigned int lanes = find_lanes_of_victims(view, span);
	struct band band = { .label = label,
	    .from = x_of_column(column_of_time(view, span->from)),
	    .to = x_of_column(column_of_time(view, span->until) + 1) };
	bool has_label = false;

	for (int lane = 0; lane < view->lanes_cnt; lane++) {
		if (!(lanes & LANE_BIT(lane)))
			continue;
		band.first_lane = lane;
		while (lanes & LANE_BIT(lane))
			lane++;
		band.end_lane = lane;
		if (pass->out != NULL)
			draw_band(pass, &band);
		has_label |= place_label(pass, &band);
	}
	if (!has_label)
		pass->unlabelled_cnt++;
}

/*
 * The fault "stale" appears in partsim's log only as its separate verbs.  If
 * the span is part of such a compound fault, return its name; otherwise return
 * NULL.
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
place_all_bands(struct band_pass *pass)
{
	const struct overview *view = pass->view;
	const struct spans *spans = &view->report->faults->spans;
	struct buf label = { 0 };

	for (int lane = 0; lane < view->lanes_cnt; lane++)
		pass->free_from[lane][0] = LANE_NAME_X + (LETTER_WIDTH + 1) *
		    ((int)strlen(view->lanes[lane].name) + 1);
	for (size_t i = 0; i < spans->cnt; i++) {
		const struct span *span = &spans->list[i];
		const char *compound;

		if (!summary_overlaps_fault(&view->summary, span))
			continue;
		label.len = 0;
		compound = find_compound_fault(view->report->experiment, span);
		if (compound != NULL)
			need(buf_printf(&label, "%s: ", compound));
		need(op_print_text(span->text, strlen(span->text), false,
		    NAME_MAX_LEN, &label));
		need(buf_put_byte(&label, '\0'));
		place_fault_bands(pass, span, (const char *)label.data);
	}
	buf_release(&label);
}

void
fault_bands_reserve_label_rows(struct overview *view)
{
	struct band_pass pass = { .view = view };

	place_all_bands(&pass);
	for (int lane = 0; lane < view->lanes_cnt; lane++)
		for (int row = 0; row < HEAD_ROWS_MAX; row++)
			if (pass.free_from[lane][row] > 0)
				view->lanes[lane].head_rows = row + 1;
}

size_t
fault_bands_draw(const struct overview *view)
{
	struct band_pass pass = { .view = view, .out = view->out };

	place_all_bands(&pass);
	return pass.unlabelled_cnt;
}
