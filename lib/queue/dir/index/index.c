/*
 * index: the LMDB file, its transactions and its root.
 *
 * LMDB is used without its own locks and without syncs: INDEX (an OFD lock)
 * keeps everybody apart, readers too, and after a reboot the file is thrown
 * away.  Within one boot its pages can still be damaged, by a flipped bit or a
 * copy.  entry.c and crash_guard.c detect that, and the index is then rebuilt.
 */

#include "index.h"

#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/os/durable_file.h"
#include "lib/os/shared_file.h"

#define HEADROOM	((size_t)16 << 20)	/* of the map, at first */
#define SMALL		(UINT64_C(256) << 10)	/* walked when opened */
#define SUSPEND_LOOKUPS	16384U	/* This is the work of about 600 jobs. */

/* --- the root ------------------------------------------------------------- */

static void
root_key(struct ikey *k)
{
	ikey_init(k, 0);
}

static int
root_load(struct index *ix)
{
	struct ikey k;
	struct ival v;
	int got;

	v.n = 0;
	root_key(&k);
	got = index_get(ix, &k, &v);
	if (got == -1)
		return -1;
	if (got == 0 || v.n != ROOT_WORDS) {
		index_mark_broken(ix);
		return -1;
	}
	memcpy(&ix->root, v.w, sizeof(ix->root));
	if (ix->root.stamp != ix->disk->page.stamp) {
		index_mark_broken(ix);
		return -1;
	}
	return 0;
}

static int
root_save(struct index *ix)
{
	struct ikey k;
	struct ival v;

	root_key(&k);
	v.n = ROOT_WORDS;
	v.tail_len = 0;
	memcpy(v.w, &ix->root, sizeof(ix->root));
	return index_put(ix, &k, &v);
}

/* Nothing is in it and nothing said; a transaction is open. */
int
index_clear(struct index *ix)
{
	struct root *root = &ix->root;
	int rc;

	GUARDED(rc, mdb_drop(ix->txn, ix->dbi, 0));
	if (rc != 0)
		return index_fail(ix, rc);
	memset(root, 0, sizeof(*root));
	root->stamp = ix->disk->page.stamp;
	root->next_claim = root->next_group = root->next_view = 1;
	return 0;
}

/* --- opening -------------------------------------------------------------- */

void
index_abort(struct index *ix)
{
	int rc = 0;

	if (ix->txn != NULL && !ix->faulted)
		GUARDED(rc, (mdb_txn_abort(ix->txn), 0));
	ix->faulted |= rc == MDB_PANIC;
	ix->txn = NULL;
	ix->suspended = false;
}

/* Where LMDB faulted it is left alone: closing it might fault too.  It is kept
 * in sight, so that the leak checker does not take it for forgotten. */
static MDB_env *volatile left_alone[16];

void
index_close(struct index *ix)
{
	static _Atomic unsigned int cnt;
	const size_t most = sizeof(left_alone) / sizeof(left_alone[0]);

	index_abort(ix);
	if (ix->env != NULL && !ix->faulted)
		mdb_env_close(ix->env);
	else if (ix->env != NULL)
		left_alone[cnt++ % most] = ix->env;
	ix->env = NULL;
	ix->gen = 0;
	ix->broken = ix->faulted = false;
	ix->lacks_room = ix->outgrew_map = false;
}

/*
 * LMDB opens by name, and follows links: it gets that of a descriptor.  Without
 * /proc, the file's own has to do.
 */
static int
env_open(struct index *ix, uint64_t gen, int file)
{
	char path[4096];
	MDB_txn *txn = NULL;
	int rc, fd;

	if (access("/proc/self/fd", X_OK) == 0) {
		snprintf(path, sizeof(path), "/proc/self/fd/%d", file);
	} else if (gen == INDEX_IN_MEMORY) {
		errno = ENOSPC;
		return -1;
	} else if (snprintf(path, sizeof(path), "%s/index/%" PRIu64,
	    ix->disk->files.path, gen) >= (int)sizeof(path)) {
		errno = ENAMETOOLONG;
		return -1;
	}
	if ((rc = mdb_env_create(&ix->env)) != 0)
		return index_fail(ix, rc);
	/* LMDB raises this to the size of the file. */
	mdb_env_set_mapsize(ix->env, 2 * ix->headroom);
	index_install_guard(ix->env);
	GUARDED(rc, mdb_env_open(ix->env, path, MDB_NOSYNC | MDB_NOLOCK |
	    MDB_NOSUBDIR | MDB_NORDAHEAD, ix->disk->files.file_mode));
	if (rc == 0 && mdb_env_get_fd(ix->env, &fd) == 0)
		(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
	if (rc == 0)
		GUARDED(rc, mdb_txn_begin(ix->env, NULL, 0, &txn));
	if (rc == 0)
		GUARDED(rc, mdb_dbi_open(txn, NULL, 0, &ix->dbi));
	if (rc == 0)
		rc = mdb_set_compare(txn, ix->dbi, index_compare_keys);
	if (rc == 0)
		GUARDED(rc, mdb_txn_commit(txn));
	else if (txn != NULL && rc != MDB_PANIC)
		mdb_txn_abort(txn);
	if (rc != 0)
		return index_fail(ix, rc);
	ix->gen = gen;
	ix->broken = false;
	return 0;
}

int
index_open(struct index *ix)
{
	struct stat file = { .st_size = 0 };
	uint64_t gen = word_get(&ix->disk->page.ctl->index_gen);
	char name[24];
	int fd, r = -1, saved;

	assert(disk_holds(ix->disk, LOCK_INDEX));
	snprintf(name, sizeof(name), "%" PRIu64, gen);
	fd = openat(ix->disk->files.index_fd, name, O_RDWR | FSDUR_INSIDE);
	if (fd == -1 && errno != ENOENT)
		return -1;
	if (fd == -1 || (fstat(fd, &file) == 0 && file.st_size == 0))
		index_mark_broken(ix);
	else if (file.st_size > 0)
		r = env_open(ix, gen, fd);
	saved = errno;
	if (fd != -1)
		close(fd);
	errno = saved;
	if (r == -1)
		return -1;
	/* A file that ends early faults where it is looked at. */
	if ((uint64_t)file.st_size <= SMALL) {
		if (index_begin(ix) == -1)
			return -1;
		if (index_dump_state(ix, NULL, NULL) == -1)
			return -1;
		index_abort(ix);
	}
	return 0;
}

/*
 * The map cannot grow during a transaction.  So leave room to copy every page,
 * and the headroom for new ones.  Returns a code of LMDB.
 */
static int
fit_map(struct index *ix)
{
	MDB_envinfo info;
	MDB_stat stat;
	size_t needed;
	int rc;

	if ((rc = mdb_env_info(ix->env, &info)) != 0 ||
	    (rc = mdb_env_stat(ix->env, &stat)) != 0)
		return rc;
	if (info.me_last_pgno >= MAP_MAX / stat.ms_psize)
		return MDB_CORRUPTED;
	ix->used_bytes = (info.me_last_pgno + 1) * stat.ms_psize;
	needed = MIN(2 * ix->used_bytes + ix->headroom, MAP_MAX);
	if (info.me_mapsize >= needed)
		return 0;
	rc = mdb_env_set_mapsize(ix->env, MIN(needed + HEADROOM, MAP_MAX));
	if (rc != 0) {			/* The old map is gone, too. */
		mdb_env_close(ix->env);
		ix->env = NULL;
	}
	return rc;
}

static int
begin_only(struct index *ix)
{
	int rc;

	memset(ix->cursors, 0, sizeof(ix->cursors));
	ix->outgrew_map = false;
	GUARDED(rc, fit_map(ix));
	if (rc == 0)
		GUARDED(rc, mdb_txn_begin(ix->env, NULL, 0, &ix->txn));
	if (rc == 0)
		return 0;
	ix->txn = NULL;
	return index_fail(ix, rc);
}

int
index_create(struct index *ix, uint64_t gen)
{
	char name[24];
	int fd, r;

	assert(disk_holds(ix->disk, LOCK_INDEX));
	snprintf(name, sizeof(name), "%" PRIu64, gen);
	if (ix->disk->page.snapshot || gen == INDEX_IN_MEMORY)
		fd = memfd_create("index", MFD_CLOEXEC);
	else
		fd = share_new(ix->disk->files.index_fd, name,
		    ix->disk->files.file_mode, ix->disk->files.gid);
	if (fd == -1)
		return index_fail(ix, errno);
	wal_disable_cow(fd);
	r = env_open(ix, gen, fd);
	close(fd);
	return r == -1 ? -1 : begin_only(ix);
}

/* Has the journal gained or lost records since index_suspend()? */
static bool
journal_has_moved(const struct index *ix)
{
	return wal_tail(&ix->disk->journal) != ix->root.applied ||
	    wal_losses(&ix->disk->journal) != ix->journal_losses;
}

/* Drop a suspended transaction if another process has changed the queue. */
static int
notice_other_writers(struct index *ix)
{
	MDB_envinfo info;
	int rc;

	GUARDED(rc, mdb_env_info(ix->env, &info));
	if (rc != 0) {
		index_abort(ix);
		return index_fail(ix, rc);
	}
	ix->alone_cnt++;
	if (info.me_last_txnid != ix->last_commit ||
	    (ix->suspended && journal_has_moved(ix))) {
		ix->last_commit = info.me_last_txnid;
		ix->alone_cnt = 0;
		index_abort(ix);
	}
	return 0;
}

int
index_begin(struct index *ix)
{
	assert(disk_holds(ix->disk, LOCK_INDEX));
	if (notice_other_writers(ix) == -1)
		return -1;
	if (ix->suspended) {
		ix->suspended = false;
		return 0;
	}
	ix->lookups_begun = ix->lookups;
	ix->journal_losses = wal_losses(&ix->disk->journal);
	if (begin_only(ix) == -1 || root_load(ix) == -1)
		return -1;
	ix->begun = ix->root;
	ix->written = false;
	return 0;
}

bool
index_has_changed(const struct index *ix)
{
	return ix->written ||
	    memcmp(&ix->begun, &ix->root, sizeof(ix->root)) != 0;
}

int
index_commit(struct index *ix)
{
	int rc;

	assert(disk_holds(ix->disk, LOCK_INDEX));
	if (root_save(ix) == -1)
		return -1;
	GUARDED(rc, mdb_txn_commit(ix->txn));
	ix->txn = NULL;
	if (rc != 0)
		return index_fail(ix, rc);
	ix->last_commit++;
	return 0;
}

/*
 * LMDB keeps changed pages in private memory until the commit.  It writes some
 * earlier only if there are over 100,000, far more than these lookups can find.
 */
bool
index_suspend(struct index *ix, unsigned int alone_min)
{
	ix->suspended = ix->alone_cnt >= alone_min &&
	    ix->lookups - ix->lookups_begun < SUSPEND_LOOKUPS;
	return ix->suspended;
}

bool
index_is_suspended(const struct index *ix)
{
	return ix->suspended;
}

/* --- the handle ----------------------------------------------------------- */

struct index *
index_new(const struct disk *disk)
{
	struct index *ix = calloc(1, sizeof(*ix));

	if (ix != NULL) {
		ix->disk = disk;
		ix->headroom = HEADROOM;
	}
	return ix;
}

static void
log_lookups(const struct index *ix)
{
	const char *path = secure_getenv("DSUTILS_LOOKUP_LOG");
	FILE *log;

	if (path == NULL || (log = fopen(path, "ae")) == NULL)
		return;
	fprintf(log, "%" PRIu64 "\n", ix->lookups);
	fclose(log);
}

void
index_free(struct index *ix)
{
	if (ix == NULL)
		return;
	log_lookups(ix);
	index_close(ix);
	free(ix);
}

struct root *
index_root(struct index *ix)
{
	return &ix->root;
}

bool
index_is_broken(const struct index *ix)
{
	return ix->broken;
}

bool
index_lacks_room(const struct index *ix)
{
	return ix->lacks_room && ix->gen != INDEX_IN_MEMORY &&
	    !ix->disk->page.snapshot;
}

bool
index_outgrew_map(const struct index *ix)
{
	return ix->outgrew_map;
}

bool
index_is_in_memory(const struct index *ix)
{
	return ix->env != NULL && ix->gen == INDEX_IN_MEMORY;
}

uint64_t
index_used_bytes(const struct index *ix)
{
	return ix->used_bytes;
}

uint64_t
index_count_entries(const struct index *ix)
{
	MDB_stat stat;

	if (mdb_stat(ix->txn, ix->dbi, &stat) != 0)
		return 0;
	return stat.ms_entries;
}

bool
index_is_current(const struct index *ix)
{
	return ix->env != NULL &&
	    ix->gen == word_get(&ix->disk->page.ctl->index_gen);
}

/* --- removing files ------------------------------------------------------- */

void
index_remove(const struct disk *disk, uint64_t gen)
{
	char name[24];

	if (disk->page.snapshot)
		return;
	snprintf(name, sizeof(name), "%" PRIu64, gen);
	(void)unlinkat(disk->files.index_fd, name, 0);
}

static int
remove_numbered(void *arg, int dirfd, const char *name)
{
	(void)arg;
	if (name[strspn(name, "0123456789")] == '\0')
		files_discard(dirfd, name);
	return 0;
}

void
index_remove_all(const struct disk *disk)
{
	assert(disk_holds(disk, LOCK_INDEX));
	(void)for_each_dir_entry(disk->files.index_fd, ".", remove_numbered,
	    NULL);
}
