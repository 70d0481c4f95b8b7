/* lifecycle: make a queue, set what it allows, tell of it, remove it. */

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

#define VALUE_MAX	128		/* bytes of an attribute as text */

/* NAME=VALUE: the value, and the length of the name. */
static const char *
value_of(const char *arg, size_t *name_len)
{
	const char *eq = strchr(arg, '=');

	if (eq == NULL || eq == arg)
		errx(EX_USAGE, "%s: expected an attribute as name=value", arg);
	*name_len = (size_t)(eq - arg);
	return eq + 1;
}

/* --- what is fixed at creation ------------------------------------------- */

static void
fixed_mode(struct queue_create *how, const char *value)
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
fixed_group(struct queue_create *how, const char *value)
{
	const struct group *gr;
	uint64_t v;

	if (num_u64(value, 0, INT32_MAX, &v) == 0)
		how->gid = (gid_t)v;
	else if ((gr = getgrnam(value)) != NULL)
		how->gid = gr->gr_gid;
	else
		errx(EX_USAGE, "group=%s: no such Unix group", value);
}

static void
fixed_groups(struct queue_create *how, const char *value)
{
	how->groups = value;
}

static void
fixed_segment(struct queue_create *how, const char *value)
{
	if (num_size(value, &how->segment) == -1 || how->segment == 0)
		errx(EX_USAGE, "segment=%s: not a size, such as 64k or 16M",
		    value);
}

static const struct {
	const char *name;
	void (*take)(struct queue_create *how, const char *value);
} fixed[] = {
	{ "mode", fixed_mode },
	{ "group", fixed_group },
	{ "groups", fixed_groups },
	{ "segment", fixed_segment },
};

/* Take name=value if it is one of those. */
static bool
take_fixed(struct queue_create *how, const char *arg)
{
	size_t len;
	const char *value = value_of(arg, &len);

	for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
		if (strlen(fixed[i].name) == len &&
		    strncmp(fixed[i].name, arg, len) == 0) {
			fixed[i].take(how, value);
			return true;
		}
	return false;
}

/* --- attributes ---------------------------------------------------------- */

/* Returns the exit status. */
static int
one(struct queue *q, const char *path, const char *arg,
    int (*set)(struct queue *q, const char *name, const char *value))
{
	size_t len;
	const char *value = value_of(arg, &len);
	char name[64];

	(void)snprintf(name, sizeof(name), "%.*s", (int)len, arg);
	return set(q, name, value) == 0 ? EX_OK : queue_warn(path, NULL);
}

int
qctl_set(const struct options *o, int argc, char *argv[])
{
	struct queue *q;
	size_t len;
	int status = EX_OK;

	(void)o;
	for (int i = 1; i < argc; i++)
		value_of(argv[i], &len);
	q = open_queue(argv[0], QUEUE_USE);
	/* All are checked before the first is set. */
	for (int i = 1; i < argc && status == EX_OK; i++)
		status = one(q, argv[0], argv[i], queue_check);
	for (int i = 1; i < argc && status == EX_OK; i++)
		status = one(q, argv[0], argv[i], queue_set);
	queue_close(q);
	return status;
}

static int
set_closed(const char *path, const char *value)
{
	struct queue *q = open_queue(path, QUEUE_USE);

	if (queue_set(q, "closed", value) == -1)
		die(path, "closed");
	queue_close(q);
	return EX_OK;
}

int
qctl_close(const struct options *o, int argc, char *argv[])
{
	(void)o;
	(void)argc;
	return set_closed(argv[0], "yes");
}

int
qctl_open(const struct options *o, int argc, char *argv[])
{
	(void)o;
	(void)argc;
	return set_closed(argv[0], "no");
}

/* --- create -------------------------------------------------------------- */

int
qctl_create(const struct options *o, int argc, char *argv[])
{
	struct queue_create how = {
		.mode = 0600, .gid = (gid_t)-1, .force_fs = o->force_fs,
	};
	int kept = 1;

	for (int i = 1; i < argc; i++)
		if (!take_fixed(&how, argv[i]))
			argv[kept++] = argv[i];
	argv[kept] = NULL;
	if (kept > 1)
		how.attributes = (const char *const *)argv + 1;
	queue_set_admin_warner(queue_warn_slow);
	if (queue_create(argv[0], &how) == -1)
		die(argv[0], NULL);
	return EX_OK;
}

int
qctl_rm(const struct options *o, int argc, char *argv[])
{
	(void)o;
	(void)argc;
	queue_set_admin_warner(queue_warn_slow);
	if (queue_remove(argv[0]) == -1)
		die(argv[0], NULL);
	return EX_OK;
}

/* --- info ---------------------------------------------------------------- */

struct info {
	const char *path;
	bool on_disk;			/* of this machine: it has an owner */
	struct stat st;
	struct queue_stats stats;
};

static void
info_text(struct queue *q, const struct info *info)
{
	const struct queue_stats *s = &info->stats;
	char value[VALUE_MAX];
	const char *name;

	printf("path\t");
	put_column(info->path, strlen(info->path), true);
	printf("\nid\t%s\n", queue_id(q));
	printf("file-system\t%s\ndurable\t%s\n", s->fs,
	    s->durable ? "yes" : "no");
	if (info->on_disk)
		printf("mode\t%03o\nowner\t%ld:%ld\n",
		    info->st.st_mode & 0666U, (long)info->st.st_uid,
		    (long)info->st.st_gid);
	printf("groups\t");
	for (size_t i = 0; i < s->groups_cnt; i++)
		printf("%s%s", i == 0 ? "" : ",", s->groups[i].name);
	printf("\nmessages\t%" PRIu64 "\ndead\t%" PRIu64 "\ndamaged\t%" PRIu64
	    "\n", s->depth, s->dead, s->damaged);
	printf("pushed\t%" PRIu64 "\nfinished\t%" PRIu64 "\n", s->pushed,
	    s->finished);
	printf("live-bytes\t%" PRIu64 "\ndisk-bytes\t%" PRIu64 "\n",
	    s->live_bytes, s->disk_bytes);
	for (size_t i = 0; (name = queue_attribute(q, i, value,
	    sizeof(value))) != NULL; i++)
		printf("%s\t%s\n", name, value);
	if (errno != 0)
		die(info->path, NULL);
}

static void
info_json(struct queue *q, const struct info *info)
{
	const struct queue_stats *s = &info->stats;
	struct json_writer *j = start_json();
	char value[VALUE_MAX], mode[8];
	const char *name;

	snprintf(mode, sizeof(mode), "%03o", info->st.st_mode & 0666U);
	json_add_bytes(j, "path", info->path, strlen(info->path));
	json_add_text(j, "id", queue_id(q));
	json_add_text(j, "file_system", s->fs);
	json_add_bool(j, "durable", s->durable);
	if (info->on_disk) {
		json_add_text(j, "mode", mode);
		json_add_uint(j, "uid", info->st.st_uid);
		json_add_uint(j, "gid", info->st.st_gid);
	}
	json_open_array(j, "groups");
	for (size_t i = 0; i < s->groups_cnt; i++)
		json_add_text(j, NULL, s->groups[i].name);
	json_close_array(j);
	json_add_uint(j, "messages", s->depth);
	json_add_uint(j, "dead", s->dead);
	json_add_uint(j, "damaged", s->damaged);
	json_add_uint(j, "pushed", s->pushed);
	json_add_uint(j, "finished", s->finished);
	json_add_uint(j, "live_bytes", s->live_bytes);
	json_add_uint(j, "disk_bytes", s->disk_bytes);
	json_open_object(j, "attributes");
	for (size_t i = 0; (name = queue_attribute(q, i, value,
	    sizeof(value))) != NULL; i++)
		json_add_text(j, name, value);
	if (errno != 0)
		die(info->path, NULL);
	json_close_object(j);
	put_json(j);
}

int
qctl_info(const struct options *o, int argc, char *argv[])
{
	struct info info = { .path = argv[0] };
	struct queue *q;

	(void)argc;
	q = open_queue(argv[0], QUEUE_READ);
	queue_warn_if_lossy(q);
	if (queue_stats(q, &info.stats) == -1)
		die(argv[0], NULL);
	info.on_disk = queue_needs_sync(q);	/* a server syncs itself */
	if (info.on_disk && stat(argv[0], &info.st) == -1)
		die(argv[0], NULL);
	(o->json ? info_json : info_text)(q, &info);
	free(info.stats.groups);
	queue_close(q);
	flush_output();
	return EX_OK;
}
