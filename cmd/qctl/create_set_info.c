/* create_set_info: the verbs create, set, close, open, info and rm. */

#include "qctl.h"

#include <err.h>
#include <errno.h>
#include <grp.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/qcli/diagnostics.h"

/* The text of an attribute's value has at most this many bytes. */
#define VALUE_MAX	128

/*
 * Return the value in "name=value", and set *name_len.  Exit if it is
 * malformed.
 */
static const char *
split_assignment(const char *arg, size_t *name_len)
{
	const char *equals = strchr(arg, '=');

	if (equals == NULL || equals == arg)
		errx(EX_USAGE, "%s: expected an attribute as name=value", arg);
	*name_len = (size_t)(equals - arg);
	return equals + 1;
}

/* --- settings that only create accepts ----------------------------------- */

static void
parse_file_mode(struct queue_create *how, const char *value)
{
	unsigned long mode;
	char *end;

	errno = 0;
	mode = strtoul(value, &end, 8);
	if (value[0] < '0' || value[0] > '7' || *end != '\0' || errno != 0 ||
	    mode > 0666 || (mode & 0111) != 0 || (mode & 0600) != 0600)
		errx(EX_USAGE, "mode=%s: not an octal number from 600 to 666; "
		    "the execute bits of directories are added automatically",
		    value);
	how->mode = (mode_t)mode;
}

static void
parse_unix_group(struct queue_create *how, const char *value)
{
	const struct group *group;
	uint64_t gid;

	if (num_u64(value, 0, INT32_MAX, &gid) == 0)
		how->gid = (gid_t)gid;
	else if ((group = getgrnam(value)) != NULL)
		how->gid = group->gr_gid;
	else
		errx(EX_USAGE, "group=%s: no such Unix group", value);
}

static void
parse_consumer_groups(struct queue_create *how, const char *value)
{
	how->groups = value;
}

static void
parse_segment_size(struct queue_create *how, const char *value)
{
	if (num_size(value, &how->segment) == -1 || how->segment == 0)
		errx(EX_USAGE, "segment=%s: not a size, such as 64k or 16M",
		    value);
}

static const struct {
	const char *name;
	void (*parse)(struct queue_create *how, const char *value);
} fixed_settings[] = {
	{ "mode", parse_file_mode },
	{ "group", parse_unix_group },
	{ "groups", parse_consumer_groups },
	{ "segment", parse_segment_size },
};

/*
 * Parse "name=value" into *how.  Return false if it is an ordinary attribute.
 */
static bool
parse_create_only_setting(struct queue_create *how, const char *arg)
{
	size_t len;
	const char *value = split_assignment(arg, &len);

	for (size_t i = 0;
	    i < sizeof(fixed_settings) / sizeof(fixed_settings[0]); i++)
		if (strlen(fixed_settings[i].name) == len &&
		    strncmp(fixed_settings[i].name, arg, len) == 0) {
			fixed_settings[i].parse(how, value);
			return true;
		}
	return false;
}

/* --- attributes ---------------------------------------------------------- */

/*
 * Pass "name=value" to queue_check_attribute() or queue_set_attribute().
 * Return the exit status.
 */
static int
apply_assignment(struct queue *q, const char *path, const char *arg,
    int (*set)(struct queue *q, const char *name, const char *value))
{
	size_t len;
	const char *value = split_assignment(arg, &len);
	char name[64];

	(void)snprintf(name, sizeof(name), "%.*s", (int)len, arg);
	return set(q, name, value) == 0 ? EX_OK :
	    queue_report_error(path, NULL);
}

int
qctl_set(const struct options *options, int argc, char *argv[])
{
	struct queue *q;
	size_t len;
	int status = EX_OK;

	(void)options;
	for (int i = 1; i < argc; i++)
		split_assignment(argv[i], &len);
	q = open_queue(argv[0], QUEUE_USE);
	/* Check all values first, so that an invalid one changes nothing. */
	for (int i = 1; i < argc && status == EX_OK; i++)
		status = apply_assignment(q, argv[0], argv[i],
		    queue_check_attribute);
	for (int i = 1; i < argc && status == EX_OK; i++)
		status = apply_assignment(q, argv[0], argv[i],
		    queue_set_attribute);
	queue_close(q);
	return status;
}

static int
set_closed(const char *path, const char *value)
{
	struct queue *q = open_queue(path, QUEUE_USE);

	if (queue_set_attribute(q, "closed", value) == -1)
		exit_with_queue_error(path, "closed");
	queue_close(q);
	return EX_OK;
}

int
qctl_close(const struct options *options, int argc, char *argv[])
{
	(void)options;
	(void)argc;
	return set_closed(argv[0], "yes");
}

int
qctl_open(const struct options *options, int argc, char *argv[])
{
	(void)options;
	(void)argc;
	return set_closed(argv[0], "no");
}

/* --- create -------------------------------------------------------------- */

int
qctl_create(const struct options *options, int argc, char *argv[])
{
	struct queue_create how = {
		.mode = 0600, .gid = (gid_t)-1, .force_fs = options->force_fs,
	};
	int kept = 1;

	for (int i = 1; i < argc; i++)
		if (!parse_create_only_setting(&how, argv[i]))
			argv[kept++] = argv[i];
	argv[kept] = NULL;
	if (kept > 1)
		how.attributes = (const char *const *)argv + 1;
	queue_set_admin_warn_fn(queue_print_warning);
	if (queue_create(argv[0], &how) == -1)
		exit_with_queue_error(argv[0], NULL);
	return EX_OK;
}

int
qctl_rm(const struct options *options, int argc, char *argv[])
{
	(void)options;
	(void)argc;
	queue_set_admin_warn_fn(queue_print_warning);
	if (queue_remove(argv[0]) == -1)
		exit_with_queue_error(argv[0], NULL);
	return EX_OK;
}

/* --- info ---------------------------------------------------------------- */

struct info {
	const char *path;
	/* The queue is a directory, and so has an owner and a mode. */
	bool on_disk;
	struct stat st;
	struct queue_stats stats;
};

static void
print_info_as_text(struct queue *q, const struct info *info)
{
	const struct queue_stats *stats = &info->stats;
	char value[VALUE_MAX];
	const char *name;

	printf("path\t");
	print_escaped_cell(info->path, strlen(info->path), true);
	printf("\nid\t%s\n", queue_id(q));
	printf("file-system\t%s\ndurable\t%s\n", stats->fs,
	    stats->durable ? "yes" : "no");
	if (info->on_disk)
		printf("mode\t%03o\nowner\t%ld:%ld\n",
		    info->st.st_mode & 0666U, (long)info->st.st_uid,
		    (long)info->st.st_gid);
	printf("groups\t");
	for (size_t i = 0; i < stats->groups_cnt; i++)
		printf("%s%s", i == 0 ? "" : ",", stats->groups[i].name);
	printf("\nmessages\t%" PRIu64 "\ndead\t%" PRIu64 "\ndamaged\t%" PRIu64
	    "\n", stats->depth, stats->dead, stats->damaged);
	printf("pushed\t%" PRIu64 "\nfinished\t%" PRIu64 "\n", stats->pushed,
	    stats->finished);
	printf("live-bytes\t%" PRIu64 "\ndisk-bytes\t%" PRIu64 "\n",
	    stats->live_bytes, stats->disk_bytes);
	for (size_t i = 0; (name = queue_format_attribute(q, i, value,
	    sizeof(value))) != NULL; i++)
		printf("%s\t%s\n", name, value);
	if (errno != 0)
		exit_with_queue_error(info->path, NULL);
}

static void
print_info_as_json(struct queue *q, const struct info *info)
{
	const struct queue_stats *stats = &info->stats;
	struct json_writer *json = start_json();
	char value[VALUE_MAX], mode[8];
	const char *name;

	snprintf(mode, sizeof(mode), "%03o", info->st.st_mode & 0666U);
	json_add_bytes(json, "path", info->path, strlen(info->path));
	json_add_text(json, "id", queue_id(q));
	json_add_text(json, "file_system", stats->fs);
	json_add_bool(json, "durable", stats->durable);
	if (info->on_disk) {
		json_add_text(json, "mode", mode);
		json_add_uint(json, "uid", info->st.st_uid);
		json_add_uint(json, "gid", info->st.st_gid);
	}
	json_open_array(json, "groups");
	for (size_t i = 0; i < stats->groups_cnt; i++)
		json_add_text(json, NULL, stats->groups[i].name);
	json_close_array(json);
	json_add_uint(json, "messages", stats->depth);
	json_add_uint(json, "dead", stats->dead);
	json_add_uint(json, "damaged", stats->damaged);
	json_add_uint(json, "pushed", stats->pushed);
	json_add_uint(json, "finished", stats->finished);
	json_add_uint(json, "live_bytes", stats->live_bytes);
	json_add_uint(json, "disk_bytes", stats->disk_bytes);
	json_open_object(json, "attributes");
	for (size_t i = 0; (name = queue_format_attribute(q, i, value,
	    sizeof(value))) != NULL; i++)
		json_add_text(json, name, value);
	if (errno != 0)
		exit_with_queue_error(info->path, NULL);
	json_close_object(json);
	put_json(json);
}

int
qctl_info(const struct options *options, int argc, char *argv[])
{
	struct info info = { .path = argv[0] };
	struct queue *q;

	(void)argc;
	q = open_queue(argv[0], QUEUE_READ);
	queue_warn_if_lossy(q);
	if (queue_stats(q, &info.stats) == -1)
		exit_with_queue_error(argv[0], NULL);
	/* Only a directory needs syncs from its clients. */
	info.on_disk = queue_needs_sync(q);
	if (info.on_disk && stat(argv[0], &info.st) == -1)
		exit_with_queue_error(argv[0], NULL);
	(options->json ? print_info_as_json : print_info_as_text)(q, &info);
	free(info.stats.groups);
	queue_close(q);
	flush_output();
	return EX_OK;
}
