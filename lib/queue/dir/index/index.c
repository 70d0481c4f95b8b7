/*
 * index: ordered entries in LMDB, with a tag on each and a sum over all
 * that is state.
 *
 * LMDB is used without its own locks and without syncs: INDEX (an OFD lock)
 * keeps everybody apart, readers too, and after a reboot the file is thrown
 * away.  Within one boot its pages can still be damaged, by a flipped bit or a
 * copy; so every value carries a tag over key and value, the root carries the
 * sum of all tags of state entries (a checkpoint is only made when it agrees),
 * and a fault inside LMDB is caught and means the same: rebuild.
 */

#include "index.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <lmdb.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/buf.h"
#include "lib/crc.h"
#include "lib/fsdur.h"
#include "lib/share.h"

#define MAP_SIZE	((size_t)64 << 30)
#define SMALL		(UINT64_C(256) << 10)	/* walked when opened */
#define TAG		8U

struct index {
	const struct disk *disk;
	MDB_env *env;		/* NULL: no file is open */
	MDB_dbi dbi;
	MDB_txn *txn;
	MDB_cursor *cur;
	uint64_t gen;		/* the open file's number */
	bool broken;		/* damage was met: rebuild */
	bool faulted;		/* LMDB itself crashed: never call it again */
	bool written;		/* this transaction has changed an entry */
	struct root root, begun;	/* now, and at index_begin() */
};

/* --- faults inside LMDB --------------------------------------------------- */

static _Thread_local sigjmp_buf fault_jump;
static _Thread_local volatile sig_atomic_t fault_armed;

static void
on_fault(int sig)
{
	if (fault_armed) {
		fault_armed = 0;
		siglongjmp(fault_jump, 1);
	}
	signal(sig, SIG_DFL);	/* not ours: the instruction faults again */
}

static void
on_assert(MDB_env *env, const char *msg)
{
	(void)env;
	(void)msg;
	if (fault_armed) {
		fault_armed = 0;
		siglongjmp(fault_jump, 1);
	}
}

static void
catch_faults(void)
{
	static bool done;
	struct sigaction sa = { .sa_handler = on_fault,
		.sa_flags = SA_NODEFER };

	if (done)
		return;
	done = true;
	sigaction(SIGSEGV, &sa, NULL);
	sigaction(SIGBUS, &sa, NULL);
}

/* x, an LMDB call, or MDB_PANIC if it faulted. */
#define GUARDED(rc, x) do {						\
	if (sigsetjmp(fault_jump, 0) != 0) {				\
		(rc) = MDB_PANIC;					\
	} else {							\
		fault_armed = 1;					\
		(rc) = (x);						\
		fault_armed = 0;					\
	}								\
} while (0)

void
index_broken(struct index *ix)
{
	ix->broken = true;
	errno = EBADMSG;
}

/* Errno for an LMDB code; what only damage explains is damage. */
static int
fail(struct index *ix, int rc)
{
	ix->faulted |= rc == MDB_PANIC;
	/* Its word for a write that the disk took in part. */
	if (rc == EIO && fs_full(&ix->disk->files))
		rc = ENOSPC;
	if (rc > 0)
		errno = rc;
	else if (rc == MDB_MAP_FULL || rc == MDB_TXN_FULL)
		errno = ENOSPC;
	else
		index_broken(ix);
	return -1;
}

/* --- values --------------------------------------------------------------- */

static uint64_t
tag_of(const void *key, size_t key_len, const void *val, size_t val_len)
{
	return hash64(val, val_len, hash64(key, key_len, 0));
}

static bool
is_state(const void *key)
{
	const unsigned char *b = key;

	return b[0] >= 'A' && b[0] <= 'Z';
}

/* Layout: u32 words, u32 tail_len, words, tail, tag. */
static bool
is_whole(const MDB_val *key, const MDB_val *val)
{
	const unsigned char *p = val->mv_data;
	size_t n, tail_len;

	if (val->mv_size < 8 + TAG || val->mv_size > 8 + TAG +
	    8 * IVAL_WORDS + IVAL_TAIL)
		return false;
	n = le_get32(p);
	tail_len = le_get32(p + 4);
	return n <= IVAL_WORDS && tail_len <= IVAL_TAIL &&
	    val->mv_size == 8 + 8 * n + tail_len + TAG &&
	    le_get64(p + val->mv_size - TAG) == tag_of(key->mv_data,
	    key->mv_size, p, val->mv_size - TAG);
}

static int
decode(struct index *ix, const MDB_val *key, const MDB_val *val, struct ival *v)
{
	const unsigned char *p = val->mv_data;

	if (!is_whole(key, val)) {
		index_broken(ix);
		return -1;
	}
	if (v == NULL)
		return 1;
	v->n = le_get32(p);
	v->tail_len = le_get32(p + 4);
	for (size_t i = 0; i < IVAL_WORDS; i++)
		v->w[i] = i < v->n ? le_get64(p + 8 + 8 * i) : 0;
	if (v->tail_len > 0)
		memcpy(v->tail, p + 8 + 8 * v->n, v->tail_len);
	return 1;
}

/* --- entries -------------------------------------------------------------- */

static uint64_t
be_get64(const unsigned char *p)
{
	uint64_t v;

	memcpy(&v, p, sizeof(v));
	return be64toh(v);
}

/* LMDB's own order, that of the bytes, but faster for keys as short as ours. */
static int
compare_keys(const MDB_val *a, const MDB_val *b)
{
	size_t len = a->mv_size < b->mv_size ? a->mv_size : b->mv_size;
	const unsigned char *p = a->mv_data, *q = b->mv_data;
	uint64_t x = 0, y = 0;

	for (size_t i = 0; len < 8 && i < len && x == y; i++) {
		x = p[i];
		y = q[i];
	}
	for (size_t i = 0; len >= 8 && i < len && x == y; i += 8) {
		size_t at = i < len - 8 ? i : len - 8;	/* the last overlaps */

		x = be_get64(p + at);
		y = be_get64(q + at);
	}
	if (x == y) {
		x = a->mv_size;
		y = b->mv_size;
	}
	return (x > y) - (x < y);
}

/* All calls use one cursor: a key on its page is found without a descent. */
static int
move(struct index *ix, MDB_val *key, MDB_val *val, MDB_cursor_op op)
{
	int rc;

	GUARDED(rc, mdb_cursor_get(ix->cur, key, val, op));
	return rc;
}

int
index_get(struct index *ix, const struct ikey *k, struct ival *v)
{
	struct ikey copy = *k;
	MDB_val key = { copy.len, copy.b }, val;
	int rc = move(ix, &key, &val, MDB_SET);

	if (rc != 0)
		return rc == MDB_NOTFOUND ? 0 : fail(ix, rc);
	return decode(ix, &key, &val, v);
}

static uint64_t
tag_in(const MDB_val *val)
{
	return le_get64((unsigned char *)val->mv_data + val->mv_size - TAG);
}

/* A state entry is about to be replaced or deleted: take it off the sum. */
static int
forget_tag(struct index *ix, const MDB_val *key, const MDB_val *val)
{
	if (decode(ix, key, val, NULL) == -1)
		return -1;
	ix->root.sum -= tag_in(val);
	return 0;
}

static int
insert(struct index *ix, MDB_val *key, MDB_val *val, unsigned int flags)
{
	int rc;

	ix->written = true;
	GUARDED(rc, mdb_cursor_put(ix->cur, key, val, flags));
	return rc;
}

static int
store(struct index *ix, MDB_val *key, MDB_val *val)
{
	MDB_val old = *val;
	int rc;

	if (is_state(key->mv_data)) {
		ix->root.sum += tag_in(val);
		if ((rc = insert(ix, key, &old, MDB_NOOVERWRITE)) != MDB_KEYEXIST)
			return rc == 0 ? 0 : fail(ix, rc);
		if (forget_tag(ix, key, &old) == -1)
			return -1;
	}
	return (rc = insert(ix, key, val, 0)) == 0 ? 0 : fail(ix, rc);
}

int
index_load(struct index *ix, unsigned char *key, size_t key_len,
    unsigned char *val, size_t val_len)
{
	static const unsigned char sizes['Z' + 1] = {	/* of keys */
		[T_GROUP] = 5, [T_DONE] = 13, [T_CLAIM] = 13, [T_HELD] = 21,
		[T_LEASE] = 21, [T_NOTE] = 13, [T_DEAD] = 13, [T_ID] = 33,
		[T_ID_ORDER] = 9, [T_ATTR] = 3,
	};
	MDB_val k = { key_len, key }, v = { val_len, val };

	if (key_len == 0 || *key >= sizeof(sizes) || sizes[*key] != key_len ||
	    !is_whole(&k, &v)) {
		errno = EBADMSG;
		return -1;
	}
	return store(ix, &k, &v);
}

int
index_put(struct index *ix, const struct ikey *k, const struct ival *v)
{
	unsigned char raw[8 + 8 * IVAL_WORDS + IVAL_TAIL + TAG];
	size_t len = 8 + 8 * v->n + v->tail_len;
	struct ikey copy = *k;
	MDB_val key = { copy.len, copy.b }, val = { len + TAG, raw };

	le_put32(raw, (uint32_t)v->n);
	le_put32(raw + 4, (uint32_t)v->tail_len);
	for (size_t i = 0; i < v->n; i++)
		le_put64(raw + 8 + 8 * i, v->w[i]);
	memcpy(raw + 8 + 8 * v->n, v->tail, v->tail_len);
	le_put64(raw + len, tag_of(k->b, k->len, raw, len));
	return store(ix, &key, &val);
}

int
index_del(struct index *ix, const struct ikey *k)
{
	struct ikey copy = *k;
	MDB_val key = { copy.len, copy.b }, val;
	int rc = move(ix, &key, &val, MDB_SET);

	if (rc != 0)
		return rc == MDB_NOTFOUND ? 0 : fail(ix, rc);
	if (is_state(k->b) && forget_tag(ix, &key, &val) == -1)
		return -1;
	ix->written = true;
	GUARDED(rc, mdb_cursor_del(ix->cur, 0));
	return rc == 0 ? 1 : fail(ix, rc);
}

/* What the cursor found, if it still begins with the prefix. */
static int
found(struct index *ix, struct ikey *k, size_t prefix, MDB_val *key,
    MDB_val *val, struct ival *v)
{
	if (key->mv_size < prefix || key->mv_size > sizeof(k->b) ||
	    memcmp(key->mv_data, k->b, prefix) != 0)
		return 0;
	if (decode(ix, key, val, v) == -1)
		return -1;
	memcpy(k->b, key->mv_data, key->mv_size);
	k->len = key->mv_size;
	return 1;
}

int
index_seek(struct index *ix, struct ikey *k, size_t prefix, struct ival *v)
{
	struct ikey copy = *k;
	MDB_val key = { copy.len, copy.b }, val;
	int rc;

	rc = move(ix, &key, &val, MDB_SET_RANGE);
	if (rc == MDB_NOTFOUND)
		return 0;
	if (rc != 0)
		return fail(ix, rc);
	return found(ix, k, prefix, &key, &val, v);
}

int
index_seek_back(struct index *ix, struct ikey *k, size_t prefix, struct ival *v)
{
	struct ikey copy = *k;
	MDB_val key = { copy.len, copy.b }, val;
	int rc;

	rc = move(ix, &key, &val, MDB_SET_RANGE);
	if (rc == 0 && key.mv_size == k->len &&
	    memcmp(key.mv_data, k->b, k->len) == 0)
		return found(ix, k, prefix, &key, &val, v);
	if (rc == MDB_NOTFOUND)
		rc = move(ix, &key, &val, MDB_LAST);
	else if (rc == 0)
		rc = move(ix, &key, &val, MDB_PREV);
	if (rc == MDB_NOTFOUND)
		return 0;
	if (rc != 0)
		return fail(ix, rc);
	return found(ix, k, prefix, &key, &val, v);
}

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
		index_broken(ix);
		return -1;
	}
	memcpy(&ix->root, v.w, sizeof(ix->root));
	if (ix->root.stamp != ix->disk->page.stamp) {
		index_broken(ix);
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
		return fail(ix, rc);
	memset(root, 0, sizeof(*root));
	root->stamp = ix->disk->page.stamp;
	root->next_claim = root->next_group = root->next_view = 1;
	return 0;
}

/* --- walking all ---------------------------------------------------------- */

/* Hand over every state entry as it is; -1 when put says so. */
int
index_dump(struct index *ix, int (*put)(void *arg, const void *key,
    size_t key_len, const void *val, size_t val_len), void *arg)
{
	MDB_val key, val;
	uint64_t sum = 0;
	int rc;

	rc = move(ix, &key, &val, MDB_FIRST);
	while (rc == 0) {
		if (key.mv_size == 0 || key.mv_size > sizeof(struct ikey) ||
		    decode(ix, &key, &val, NULL) == -1) {
			index_broken(ix);
			return -1;
		}
		if (is_state(key.mv_data)) {
			sum += tag_in(&val);
			if (put != NULL && put(arg, key.mv_data, key.mv_size,
			    val.mv_data, val.mv_size) == -1)
				return -1;
		} else if (put != NULL && *(unsigned char *)key.mv_data > 'Z') {
			break;		/* views come last */
		}
		rc = move(ix, &key, &val, MDB_NEXT);
	}
	if (rc != 0 && rc != MDB_NOTFOUND)
		return fail(ix, rc);
	if (sum != ix->root.sum) {
		index_broken(ix);
		return -1;
	}
	return 0;
}

static int
check_sum(struct index *ix)
{
	return index_dump(ix, NULL, NULL);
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
	ix->cur = NULL;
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
	ix->broken = ix->faulted = false;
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

	catch_faults();
	if (access("/proc/self/fd", X_OK) == 0) {
		snprintf(path, sizeof(path), "/proc/self/fd/%d", file);
	} else if (snprintf(path, sizeof(path), "%s/index/%" PRIu64,
	    ix->disk->files.path, gen) >= (int)sizeof(path)) {
		errno = ENAMETOOLONG;
		return -1;
	}
	GUARDED(rc, mdb_env_create(&ix->env));
	if (rc != 0)
		return fail(ix, rc);
	mdb_env_set_mapsize(ix->env, MAP_SIZE);
	mdb_env_set_assert(ix->env, on_assert);
	GUARDED(rc, mdb_env_open(ix->env, path, MDB_NOSYNC | MDB_NOLOCK |
	    MDB_NOSUBDIR | MDB_NORDAHEAD, ix->disk->files.file_mode));
	if (rc == 0 && mdb_env_get_fd(ix->env, &fd) == 0)
		(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
	if (rc == 0)
		GUARDED(rc, mdb_txn_begin(ix->env, NULL, 0, &txn));
	if (rc == 0)
		GUARDED(rc, mdb_dbi_open(txn, NULL, 0, &ix->dbi));
	if (rc == 0)
		rc = mdb_set_compare(txn, ix->dbi, compare_keys);
	if (rc == 0)
		GUARDED(rc, mdb_txn_commit(txn));
	else if (txn != NULL && rc != MDB_PANIC)
		mdb_txn_abort(txn);
	if (rc != 0)
		return fail(ix, rc);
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

	snprintf(name, sizeof(name), "%" PRIu64, gen);
	fd = openat(ix->disk->files.index_fd, name, O_RDWR | FSDUR_INSIDE);
	if (fd == -1 && errno != ENOENT)
		return -1;
	if (fd == -1 || (fstat(fd, &file) == 0 && file.st_size == 0))
		index_broken(ix);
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
		if (check_sum(ix) == -1)
			return -1;
		index_abort(ix);
	}
	return 0;
}

static int
begin_only(struct index *ix)
{
	int rc;

	ix->cur = NULL;
	GUARDED(rc, mdb_txn_begin(ix->env, NULL, 0, &ix->txn));
	if (rc != 0) {
		ix->txn = NULL;
		return fail(ix, rc);
	}
	GUARDED(rc, mdb_cursor_open(ix->txn, ix->dbi, &ix->cur));
	return rc == 0 ? 0 : fail(ix, rc);
}

int
index_create(struct index *ix, uint64_t gen)
{
	char name[24];
	int fd, r;

	snprintf(name, sizeof(name), "%" PRIu64, gen);
	fd = ix->disk->page.snapshot ? memfd_create(name, MFD_CLOEXEC) :
	    share_new(ix->disk->files.index_fd, name, ix->disk->files.file_mode,
	    ix->disk->files.gid);
	if (fd == -1)
		return -1;
	wal_stay(fd);
	r = env_open(ix, gen, fd);
	close(fd);
	return r == -1 ? -1 : begin_only(ix);
}

int
index_begin(struct index *ix)
{
	if (begin_only(ix) == -1 || root_load(ix) == -1)
		return -1;
	ix->begun = ix->root;
	ix->written = false;
	return 0;
}

bool
index_changed(const struct index *ix)
{
	return ix->written ||
	    memcmp(&ix->begun, &ix->root, sizeof(ix->root)) != 0;
}

int
index_commit(struct index *ix)
{
	int rc;

	if (root_save(ix) == -1)
		return -1;
	GUARDED(rc, mdb_txn_commit(ix->txn));
	ix->txn = NULL;
	ix->cur = NULL;
	return rc == 0 ? 0 : fail(ix, rc);
}

/* --- the handle ----------------------------------------------------------- */

struct index *
index_new(const struct disk *disk)
{
	struct index *ix = calloc(1, sizeof(*ix));

	if (ix != NULL)
		ix->disk = disk;
	return ix;
}

void
index_free(struct index *ix)
{
	if (ix != NULL)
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
		(void)unlinkat(dirfd, name, 0);
	return 0;
}

void
index_remove_all(const struct disk *disk)
{
	(void)names_each(disk->files.index_fd, ".", remove_numbered, NULL);
}
