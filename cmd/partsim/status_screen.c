/*
 * status_screen: summarize the status of a net on one screen of 80 by 24.
 *
 * The input is the answer to "status json", so the net needs to know nothing of
 * terminals.  A row that is too long ends with "...".
 */

#include <err.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "partsim.h"
#include "lib/base/exits.h"
#include "lib/json/json.h"
#include "lib/netctl/netctl.h"

#define COLUMNS		79
#define MATRIX_NODES_MAX 9
#define FAULT_ROWS_MAX	6	/* With these, the screen has 22 rows. */
#define STATE_WIDTH	7
#define CELL_WIDTH	4
#define SHORT_NAME_WIDTH 22	/* This leaves room for nine columns. */
#define CLIENTS		0	/* The index of the node "?". */
#define NODES_MAX	(NETCTL_NODES_MAX + 1)

/* A node with several processes has the highest of their states. */
enum node_state { UNKNOWN, DOWN, RUNNING, CRASHED, PAUSED, NODE_STATES };

static const char *const state_names[NODE_STATES] = {
	"unknown", "down", "running", "crashed", "paused"
};

/* One byte more than fits on the screen shows that the text is too long. */
struct row {
	char text[COLUMNS + 2];
};

struct link_set {
	bool has[NODES_MAX][NODES_MAX];		/* The sender comes first. */
};

/* All links that have a fault of one kind, with the same setting. */
struct fault_group {
	struct row label;
	struct link_set links;
};

struct summary {
	struct row heading;
	char names[NODES_MAX][NETCTL_NAME_MAX + 1];
	enum node_state states[NODES_MAX];
	size_t nodes_cnt;			/* This includes "?". */
	struct link_set blocked, partly_blocked, direct;
	struct fault_group faults[FAULT_ROWS_MAX];
	size_t faults_cnt;
	bool has_more_faults, has_direct;
};

static void __attribute__((format(printf, 2, 3)))
append_text(struct row *row, const char *format, ...)
{
	size_t len = strlen(row->text);
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(row->text + len, sizeof(row->text) - len, format,
	    arguments);
	va_end(arguments);
}

/* --- reading the status -------------------------------------------------- */

/* Return a member as it is spelt, or an empty text if it is missing. */
static struct row
read_member(const struct json_value *object, const char *name)
{
	struct json_value value = json_find_member(object, name);
	struct row row = { "" };

	if (json_is_set(&value))
		append_text(&row, "%.*s", (int)value.len, value.text);
	return row;
}

static bool
member_equals(const struct json_value *object, const char *name,
    const char *text)
{
	return strcmp(read_member(object, name).text, text) == 0;
}

static bool
member_is_truthy(const struct json_value *object, const char *name)
{
	struct json_value value = json_find_member(object, name);

	return json_is_truthy(&value);
}

/* Return the index of the node that a member names; add the node if new. */
static size_t
find_or_add_node(struct summary *summary, const struct json_value *line,
    const char *member)
{
	struct row name = read_member(line, member);

	for (size_t i = 0; i < summary->nodes_cnt; i++)
		if (strcmp(summary->names[i], name.text) == 0)
			return i;
	if (summary->nodes_cnt == NODES_MAX)
		errx(EX_PROTOCOL, "the net's status names too many nodes");
	(void)strlcpy(summary->names[summary->nodes_cnt], name.text,
	    sizeof(summary->names[0]));
	return summary->nodes_cnt++;
}

static void
build_heading(struct summary *summary, const struct json_value *line)
{
	struct row *heading = &summary->heading;

	append_text(heading, "%s %s, seed %s", read_member(line, "nodes").text,
	    member_equals(line, "nodes", "1") ? "node" : "nodes",
	    read_member(line, "seed").text);
	if (member_is_truthy(line, "chaos"))
		append_text(heading, ", chaos is running");
	if (member_is_truthy(line, "scheduled"))
		append_text(heading, ", scheduled verbs: %s",
		    read_member(line, "scheduled").text);
}

static void
read_node_state(struct summary *summary, const struct json_value *line)
{
	size_t node = find_or_add_node(summary, line, "node");
	enum node_state state = RUNNING;

	if (member_is_truthy(line, "paused"))
		state = PAUSED;
	else if (member_is_truthy(line, "crashed"))
		state = CRASHED;
	else if (member_is_truthy(line, "ended") ||
	    member_equals(line, "processes", "0"))
		state = DOWN;
	if (state > summary->states[node])
		summary->states[node] = state;
}

/* Return a label such as "partition", "cut drop" or "delay 50ms". */
static struct row
label_fault(const struct json_value *fault)
{
	struct row label = read_member(fault, "fault");

	if (!member_equals(fault, "with", "hold"))
		append_text(&label, " %s", read_member(fault, "with").text);
	if (member_equals(fault, "fault", "rate") ||
	    member_equals(fault, "fault", "chaos-rate"))
		append_text(&label, "B/s");
	if (member_is_truthy(fault, "jitter"))
		append_text(&label, " jitter %s",
		    read_member(fault, "jitter").text);
	return label;
}

static void
group_by_fault(struct summary *summary, struct row label, size_t from,
    size_t to)
{
	size_t group = 0;

	while (group < summary->faults_cnt &&
	    strcmp(summary->faults[group].label.text, label.text) != 0)
		group++;
	if (group == FAULT_ROWS_MAX) {
		summary->has_more_faults = true;
		return;
	}
	if (group == summary->faults_cnt)
		summary->faults[summary->faults_cnt++].label = label;
	summary->faults[group].links.has[from][to] = true;
}

static void
add_sender_node(struct summary *summary, const struct json_value *line)
{
	(void)find_or_add_node(summary, line, "from");
}

static void
read_link(struct summary *summary, const struct json_value *line)
{
	struct json_value faults = json_find_member(line, "faults"), fault;
	struct json_cursor cursor = json_iterate(&faults);
	size_t from = find_or_add_node(summary, line, "from");
	size_t to = find_or_add_node(summary, line, "to");

	if (member_equals(line, "state", "blocked"))
		summary->blocked.has[from][to] = true;
	if (member_equals(line, "state", "partly"))
		summary->partly_blocked.has[from][to] = true;
	if (member_is_truthy(line, "direct")) {
		summary->direct.has[from][to] = true;
		summary->has_direct = true;
	}
	if (member_is_truthy(line, "flapping") &&
	    member_equals(line, "state", "open"))
		group_by_fault(summary, (struct row){ "flap, now up" }, from,
		    to);
	while (json_next(&cursor, NULL, &fault))
		group_by_fault(summary, label_fault(&fault), from, to);
}

/* Call read_line for each line of the status that has this member. */
static void
visit_lines_with(struct summary *summary, const char *status,
    const char *member,
    void (*read_line)(struct summary *, const struct json_value *))
{
	while (*status != '\0') {
		size_t len = strcspn(status, "\n");
		struct json_value line;
		const char *why;

		if (json_parse(status, len, &line, &why) == -1)
			errx(EX_PROTOCOL, "cannot read the net's status: %s",
			    why);
		if (member_is_truthy(&line, member))
			read_line(summary, &line);
		status += len + strspn(status + len, "\n");
	}
}

/* --- printing ------------------------------------------------------------ */

static void
print_row(const struct row *row)
{
	if (strlen(row->text) > COLUMNS)
		printf("%.*s...\n", COLUMNS - (int)strlen("..."), row->text);
	else
		puts(row->text);
}

static void
append_nodes(struct row *row, const struct summary *summary, const bool *chosen)
{
	const char *separator = "";

	for (size_t i = 0; i < summary->nodes_cnt; i++) {
		if (!chosen[i])
			continue;
		append_text(row, "%s%s", separator, summary->names[i]);
		separator = ",";
	}
}

static bool
has_all_links(const struct link_set *links, const bool *senders,
    const bool *receivers)
{
	for (size_t from = 0; from < NODES_MAX; from++)
		for (size_t to = 0; to < NODES_MAX; to++)
			if (senders[from] && receivers[to] && from != to &&
			    !links->has[from][to])
				return false;
	return true;
}

static bool
has_link_from(const struct link_set *links, size_t from)
{
	for (size_t to = 0; to < NODES_MAX; to++)
		if (links->has[from][to])
			return true;
	return false;
}

static void
remove_links(struct link_set *links, const bool *senders, const bool *receivers)
{
	for (size_t from = 0; from < NODES_MAX; from++)
		for (size_t to = 0; to < NODES_MAX; to++)
			if (senders[from] && receivers[to])
				links->has[from][to] = false;
}

/*
 * Append a term such as "n1,n2 <-> n3" for a sender and all nodes that have the
 * same receivers, and remove its links from the set.
 */
static void
append_link_group(struct row *row, const struct summary *summary,
    struct link_set *links, size_t sender)
{
	bool left[NODES_MAX], right[NODES_MAX], is_mutual;

	memcpy(right, links->has[sender], sizeof(right));
	for (size_t i = 0; i < NODES_MAX; i++)
		left[i] = memcmp(links->has[i], right, sizeof(right)) == 0;
	is_mutual = has_all_links(links, right, left);

	append_nodes(row, summary, left);
	append_text(row, is_mutual ? " <-> " : " -> ");
	append_nodes(row, summary, right);

	remove_links(links, left, right);
	if (is_mutual)
		remove_links(links, right, left);
}

static void
print_links(const struct summary *summary, struct row row,
    struct link_set links)
{
	bool all[NODES_MAX] = { false };
	const char *separator = ": ";

	for (size_t i = CLIENTS + 1; i < summary->nodes_cnt; i++)
		all[i] = true;
	/* Two nodes are clearer by name. */
	if (summary->nodes_cnt - 1 > 2 && has_all_links(&links, all, all)) {
		append_text(&row, ": between all nodes");
		remove_links(&links, all, all);
		separator = "; ";
	}
	for (size_t from = 0; from < summary->nodes_cnt; from++) {
		if (!has_link_from(&links, from))
			continue;
		append_text(&row, "%s", separator);
		append_link_group(&row, summary, &links, from);
		separator = "; ";
	}
	print_row(&row);
}

static const char *
label_link_state(const struct summary *summary, size_t from, size_t to)
{
	if (from == to)
		return "-";
	if (summary->blocked.has[from][to])
		return summary->direct.has[from][to] ? "LEAK" : "CUT";
	return summary->partly_blocked.has[from][to] ? "SOME" : "ok";
}

static int
measure_longest_name(const struct summary *summary)
{
	size_t longest = CELL_WIDTH;

	for (size_t i = 0; i < summary->nodes_cnt; i++)
		if (strlen(summary->names[i]) > longest)
			longest = strlen(summary->names[i]);
	return (int)longest;
}

/* If the names are too long to head the columns, the nodes are numbered. */
static void
print_matrix(const struct summary *summary)
{
	int name_width = measure_longest_name(summary);
	int cell_width = name_width;
	int full_width = (int)summary->nodes_cnt * (name_width + 1) +
	    STATE_WIDTH + 1;
	bool is_numbered = full_width > COLUMNS;

	if (is_numbered) {
		cell_width = CELL_WIDTH;
		if (name_width > SHORT_NAME_WIDTH)
			name_width = SHORT_NAME_WIDTH;
		printf("  ");
	}
	printf("%-*s  %*s", name_width, "from", STATE_WIDTH, "to:");
	for (size_t to = CLIENTS + 1; to < summary->nodes_cnt; to++) {
		if (is_numbered)
			printf(" %*zu", cell_width, to);
		else
			printf(" %*s", cell_width, summary->names[to]);
	}
	putchar('\n');

	for (size_t from = CLIENTS + 1; from < summary->nodes_cnt; from++) {
		if (is_numbered)
			printf("%zu ", from);
		printf("%-*.*s  %-*s", name_width, name_width,
		    summary->names[from], STATE_WIDTH,
		    state_names[summary->states[from]]);
		for (size_t to = CLIENTS + 1; to < summary->nodes_cnt; to++)
			printf(" %*s", cell_width,
			    label_link_state(summary, from, to));
		putchar('\n');
	}
}

static void
print_nodes_by_state(const struct summary *summary)
{
	for (enum node_state state = 0; state < NODE_STATES; state++) {
		bool chosen[NODES_MAX] = { false };
		struct row row = { "" };
		size_t cnt = 0;

		for (size_t i = CLIENTS + 1; i < summary->nodes_cnt; i++) {
			chosen[i] = summary->states[i] == state;
			cnt += chosen[i];
		}
		if (cnt == 0)
			continue;
		append_text(&row, "%zu %s: ", cnt, state_names[state]);
		append_nodes(&row, summary, chosen);
		print_row(&row);
	}
}

static void
print_faults(const struct summary *summary)
{
	for (size_t i = 0; i < summary->faults_cnt; i++)
		print_links(summary, summary->faults[i].label,
		    summary->faults[i].links);
	if (summary->faults_cnt == 0)
		puts("No link has a fault.");
	if (summary->has_more_faults)
		puts("... and more faults");
	if (summary->has_direct)
		print_links(summary,
		    (struct row){ "direct connections bypass all faults" },
		    summary->direct);
}

void
status_print_screen(const char *status)
{
	struct summary summary = { .names[CLIENTS] = "?", .nodes_cnt = 1 };
	size_t named_cnt;

	visit_lines_with(&summary, status, "net", build_heading);
	/* Only the senders appear in the order in which the nodes were made. */
	visit_lines_with(&summary, status, "from", add_sender_node);
	visit_lines_with(&summary, status, "from", read_link);
	visit_lines_with(&summary, status, "pid", read_node_state);
	named_cnt = summary.nodes_cnt - 1;

	print_row(&summary.heading);
	putchar('\n');
	if (named_cnt > 1 && named_cnt <= MATRIX_NODES_MAX)
		print_matrix(&summary);
	else
		print_nodes_by_state(&summary);
	putchar('\n');
	print_faults(&summary);
	puts("For every link and its counters, type: partsim status | cat");
}
