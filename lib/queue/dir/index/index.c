/*
 * index: open the LMDB file, run its transactions, and keep its root entry.
 *
 * LMDB runs without its own locks, because readers and writers all hold
 * LOCK_INDEX.  It never syncs, because the file is discarded after a reboot.
 * Within one boot its pages can still be damaged, by a flipped bit or a copy.
 * entry_access.c and lmdb_crash_guard.c detect that, and the index is then
 * rebuilt.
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
#include "lib/os/multiuser_file.h"

/* At first, the memory map has this many spare bytes for new pages. */
#define HEADROOM	((size_t)16 << 20)
/* An index up to this size is verified completely when it is opened. */
#define VERIFY_BYTES_MAX		(UINT64_C(256) << 10)
/* After this many lookups (about 600 jobs), a commit is no longer put off. */
#define SUSPEND_LOOKUPS	16384U
#define ROOT_TABLE	0

/* --- the root ------------------------------------------------------------ */

static void
make_root_key(struct ikey *key)
{
	ikey_init(key, ROOT_TABLE);
}

static int
load_root(struct index *ix)
{
	struct ikey key;
	struct ival value;
	int got;

	value.words_cnt = 0;
	make_root_key(&key);
	got = index_get(ix, &key, &value);
	if (got == -1)
		return -1;
	if (got == 0 || value.words_cnt != ROOT_WORDS) {
		index_mark_broken(ix);
		return -1;
	}
	memcpy(&ix->root, value.words, sizeof(ix->root));
	if (ix->root.stamp != ix->disk->page.stamp) {
		index_mark_broken(ix);
		return -1;
	}
	return 0;
}

static int
save_root(struct index *ix)
{
	struct ikey key;
	struct ival value;

	make_root_key(&key);
	value.words_cnt = ROOT_WORDS;
	value.tail_len = 0;
	memcpy(value.words, &ix->root, sizeof(ix->root));
	return index_put(ix, &key, &value);
}

int
index_clear(struct index *ix)
{
	struct root *root = &ix->root;
	int rc;

	GUARDED(rc, mdb_drop(ix->txn, ix->dbi, 0));
	if (rc != 0)
		return index_fail_lmdb(ix, rc);
	memset(root, 0, sizeof(*root));
	root->stamp = ix->disk->page.stamp;
	root->next_claim = root->next_group = root->next_view = 1;
	return 0;
}

/* --- opening ------------------------------------------------------------- */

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

/*
 * An environment in which LMDB has crashed is never closed, because that might
 * crash too.  These pointers keep the leak checker from reporting it.
 */
static MDB_env *volatile crashed_envs[16];

void
index_close(struct index *ix)
{
	static _Atomic unsigned int crashed_cnt;
	const size_t crashed_max =
	    sizeof(crashed_envs) / sizeof(crashed_envs[0]);

	index_abort(ix);
	if (ix->env != NULL && !ix->faulted)
		mdb_env_close(ix->env);
	else if (ix->env != NULL)
		crashed_envs[crashed_cnt++ % crashed_max] = ix->env;
	ix->env = NULL;
	ix->gen = 0;
	ix->broken = ix->faulted = false;
	ix->lacks_room = ix->outgrew_map = false;
}

/*
 * Open the index file in LMDB.  LMDB takes only a path, and follows symbolic
 * links, so it gets the path of our descriptor in /proc.  Without /proc it gets
 * the file's own path.
 */
static int
open_lmdb_env(struct index *ix, uint64_t gen, int file_fd)
{
	char path[4096];
	MDB_txn *txn = NULL;
	int rc, lmdb_fd;

	if (access("/proc/self/fd", X_OK) == 0) {
		snprintf(path, sizeof(path), "/proc/self/fd/%d", file_fd);
	} else if (gen == INDEX_IN_MEMORY) {
		errno = ENOSPC;
		return -1;
	} else if (snprintf(path, sizeof(path), "%s/index/%" PRIu64,
	    ix->disk->files.path, gen) >= (int)sizeof(path)) {
		errno = ENAMETOOLONG;
		return -1;
	}
	if ((rc = mdb_env_create(&ix->env)) != 0)
		return index_fail_lmdb(ix, rc);
	/* LMDB enlarges the map if the file is larger. */
	mdb_env_set_mapsize(ix->env, 2 * ix->headroom);
	index_install_guard(ix->env);
	GUARDED(rc, mdb_env_open(ix->env, path, MDB_NOSYNC | MDB_NOLOCK |
	    MDB_NOSUBDIR | MDB_NORDAHEAD, ix->disk->files.file_mode));
	if (rc == 0 && mdb_env_get_fd(ix->env, &lmdb_fd) == 0)
		(void)fcntl(lmdb_fd, F_SETFD, FD_CLOEXEC);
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
		return index_fail_lmdb(ix, rc);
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
	int fd, rc = -1, saved_errno;

	assert(disk_holds_lock(ix->disk, LOCK_INDEX));
	snprintf(name, sizeof(name), "%" PRIu64, gen);
	fd = openat(ix->disk->files.index_fd, name, O_RDWR | FSDUR_INSIDE);
	if (fd == -1 && errno != ENOENT)
		return -1;
	if (fd == -1 || (fstat(fd, &file) == 0 && file.st_size == 0))
		index_mark_broken(ix);
	else if (file.st_size > 0)
		rc = open_lmdb_env(ix, gen, fd);
	saved_errno = errno;
	if (fd != -1)
		close(fd);
	errno = saved_errno;
	if (rc == -1)
		return -1;
	/*
	 * Verify a small file now.  In a large one, damage or truncation is
	 * found when the affected page is read.
	 */
	if ((uint64_t)file.st_size <= VERIFY_BYTES_MAX) {
		if (index_begin(ix) == -1)
			return -1;
		if (index_verify_and_dump(ix, NULL, NULL) == -1)
			return -1;
		index_abort(ix);
	}
	return 0;
}

/*
 * LMDB's memory map cannot grow during a transaction.  So make it large enough
 * for a copy of every page, plus the headroom.  Return an LMDB code.
 */
static int
grow_map_if_needed(struct index *ix)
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
	/* After a failure, LMDB has already unmapped the old map. */
	if (rc != 0) {
		mdb_env_close(ix->env);
		ix->env = NULL;
	}
	return rc;
}

static int
begin_lmdb_txn(struct index *ix)
{
	int rc;

	memset(ix->cursors, 0, sizeof(ix->cursors));
	ix->outgrew_map = false;
	GUARDED(rc, grow_map_if_needed(ix));
	if (rc == 0)
		GUARDED(rc, mdb_txn_begin(ix->env, NULL, 0, &ix->txn));
	if (rc == 0)
		return 0;
	ix->txn = NULL;
	return index_fail_lmdb(ix, rc);
}

int
index_create(struct index *ix, uint64_t gen)
{
	char name[24];
	int fd, rc;

	assert(disk_holds_lock(ix->disk, LOCK_INDEX));
	snprintf(name, sizeof(name), "%" PRIu64, gen);
	if (ix->disk->page.snapshot || gen == INDEX_IN_MEMORY)
		fd = memfd_create("index", MFD_CLOEXEC);
	else
		fd = share_recreate_file(ix->disk->files.index_fd, name,
		    ix->disk->files.file_mode, ix->disk->files.gid);
	if (fd == -1)
		return index_fail_lmdb(ix, errno);
	wal_disable_cow(fd);
	rc = open_lmdb_env(ix, gen, fd);
	close(fd);
	return rc == -1 ? -1 : begin_lmdb_txn(ix);
}

/* Has the journal gained or lost records since index_suspend_txn()? */
static bool
has_journal_changed(const struct index *ix)
{
	return wal_tail(&ix->disk->journal) != ix->root.applied ||
	    wal_loss_count(&ix->disk->journal) != ix->journal_losses;
}

/* Drop a suspended transaction if another process has changed the queue. */
static int
abort_txn_if_others_wrote(struct index *ix)
{
	MDB_envinfo info;
	int rc;

	GUARDED(rc, mdb_env_info(ix->env, &info));
	if (rc != 0) {
		index_abort(ix);
		return index_fail_lmdb(ix, rc);
	}
	ix->alone_cnt++;
	if (info.me_last_txnid != ix->last_commit ||
	    (ix->suspended && has_journal_changed(ix))) {
		ix->last_commit = info.me_last_txnid;
		ix->alone_cnt = 0;
		index_abort(ix);
	}
	return 0;
}

int
index_begin(struct index *ix)
{
	assert(disk_holds_lock(ix->disk, LOCK_INDEX));
	if (abort_txn_if_others_wrote(ix) == -1)
		return -1;
	if (ix->suspended) {
		ix->suspended = false;
		return 0;
	}
	ix->lookups_at_begin = ix->lookups;
	ix->journal_losses = wal_loss_count(&ix->disk->journal);
	if (begin_lmdb_txn(ix) == -1 || load_root(ix) == -1)
		return -1;
	ix->root_at_begin = ix->root;
	ix->written = false;
	return 0;
}

bool
index_has_changed(const struct index *ix)
{
	return ix->written ||
	    memcmp(&ix->root_at_begin, &ix->root, sizeof(ix->root)) != 0;
}

int
index_commit(struct index *ix)
{
	int rc;

	assert(disk_holds_lock(ix->disk, LOCK_INDEX));
	if (save_root(ix) == -1)
		return -1;
	GUARDED(rc, mdb_txn_commit(ix->txn));
	ix->txn = NULL;
	if (rc != 0)
		return index_fail_lmdb(ix, rc);
	ix->last_commit++;
	return 0;
}

/*
 * A suspended transaction must not have written to the file.  LMDB writes
 * changed pages before the commit only if there are over 100,000, far more than
 * SUSPEND_LOOKUPS lookups can reach.
 */
bool
index_suspend_txn(struct index *ix, unsigned int alone_min)
{
	ix->suspended = ix->alone_cnt >= alone_min &&
	    ix->lookups - ix->lookups_at_begin < SUSPEND_LOOKUPS;
	return ix->suspended;
}

bool
index_txn_is_suspended(const struct index *ix)
{
	return ix->suspended;
}

/* --- the handle ---------------------------------------------------------- */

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

/* Tests measure the work of a process by its number of index lookups. */
static void
log_lookup_count(const struct index *ix)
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
	log_lookup_count(ix);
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
index_hit_full_disk(const struct index *ix)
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
index_file_is_current(const struct index *ix)
{
	return ix->env != NULL &&
	    ix->gen == word_get(&ix->disk->page.ctl->index_gen);
}

/* --- removing files ------------------------------------------------------ */

void
index_remove_file(const struct disk *disk, uint64_t gen)
{
	char name[24];

	if (disk->page.snapshot)
		return;
	snprintf(name, sizeof(name), "%" PRIu64, gen);
	(void)unlinkat(disk->files.index_fd, name, 0);
}

static int
remove_if_index_file(void *arg, int dirfd, const char *name)
{
	(void)arg;
	if (name[strspn(name, "0123456789")] == '\0')
		files_unlink_and_truncate(dirfd, name);
	return 0;
}

void
index_remove_all_files(const struct disk *disk)
{
	assert(disk_holds_lock(disk, LOCK_INDEX));
	(void)for_each_dir_entry(disk->files.index_fd, ".",
	    remove_if_index_file, NULL);
}
