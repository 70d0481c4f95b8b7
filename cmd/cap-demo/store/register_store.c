/*
 * register_store: a hash table in memory, and a log of whole entries on disk.
 *
 * Changes queue up as records, and a commit appends all of them with one
 * sync.  A crash leaves at most one incomplete record, which is cut off on
 * opening.
 */

#include "register_store.h"

#include <sys/file.h>
#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "register_wire_format.h"
#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"

#define LOG_NAME	"log"
#define MAGIC		"capdemo1"
#define MAGIC_LEN	8
#define RECORD_HEAD	8
#define BUCKET_SHIFT	58	/* This leaves the top 6 bits of a hash. */
/* Rewrite a log that has grown beyond this size, and by this factor. */
#define REWRITE_MIN	(INT64_C(4) << 20)
#define REWRITE_TIMES	4

_Static_assert(REGSTORE_BUCKETS == REGWIRE_BUCKETS, "one digest");

struct regstore {
	char *dir;
	int dirfd, fd;
	off_t log_len;
	off_t live_len;			/* The length after the last rewrite. */
	size_t versions_max;
	struct buf queued;
	struct regstore_key **chains;
	size_t chains_cnt;		/* a power of two */
	uint64_t keys_cnt, discarded, clock, truncated_len;
	uint64_t digests[REGSTORE_BUCKETS];
};

/* --- the table ------------------------------------------------------------ */

static struct regstore_key *
find_key(const struct regstore *store, const void *key, size_t len,
    uint64_t hash)
{
	struct regstore_key *item =
	    store->chains[hash & (store->chains_cnt - 1)];

	while (item != NULL && (item->hash != hash || item->len != len ||
	    memcmp(item->key, key, len) != 0))
		item = item->next;
	return item;
}

static int
grow_table(struct regstore *store)
{
	size_t cnt = store->chains_cnt == 0 ? 64 : store->chains_cnt * 2;
	struct regstore_key **chains, *item, *next;

	if ((chains = calloc(cnt, sizeof(void *))) == NULL)
		return -1;
	for (size_t i = 0; i < store->chains_cnt; i++)
		for (item = store->chains[i]; item != NULL; item = next) {
			next = item->next;
			item->next = chains[item->hash & (cnt - 1)];
			chains[item->hash & (cnt - 1)] = item;
		}
	free(store->chains);
	store->chains = chains;
	store->chains_cnt = cnt;
	return 0;
}

static struct regstore_key *
find_or_add_key(struct regstore *store, const void *key, size_t len)
{
	uint64_t hash = hash64(key, len, 0);
	struct regstore_key *item = find_key(store, key, len, hash), **chain;

	if (item != NULL)
		return item;
	if (store->keys_cnt >= store->chains_cnt && grow_table(store) == -1)
		return NULL;
	if ((item = calloc(1, sizeof(*item) + len)) == NULL)
		return NULL;
	item->hash = hash;
	item->len = (unsigned char)len;
	memcpy(item->key, key, len);
	chain = &store->chains[hash & (store->chains_cnt - 1)];
	item->next = *chain;
	*chain = item;
	store->keys_cnt++;
	return item;
}

const struct regstore_key *
regstore_find(const struct regstore *store, const void *key, size_t len)
{
	return find_key(store, key, len, hash64(key, len, 0));
}

const struct regstore_key *
regstore_next(const struct regstore *store, const struct regstore_key *after)
{
	size_t i = 0;

	if (after != NULL) {
		if (after->next != NULL)
			return after->next;
		i = (after->hash & (store->chains_cnt - 1)) + 1;
	}
	for (; i < store->chains_cnt; i++)
		if (store->chains[i] != NULL)
			return store->chains[i];
	return NULL;
}

unsigned int
regstore_bucket_of(const struct regstore_key *item)
{
	/* The hash table uses the low bits, so buckets use the high ones. */
	return (unsigned int)(item->hash >> BUCKET_SHIFT);
}

/* --- records -------------------------------------------------------------- */

static uint32_t
checksum_record(const unsigned char *data, size_t len, uint64_t pos)
{
	return crc32c(data, len) ^ crc_position_hash(0, pos, len);
}

/* Append a key's record to a buffer that will be written at file offset pos. */
static int
encode_record(struct buf *out, uint64_t pos, const struct regstore_key *item)
{
	static const unsigned char head[RECORD_HEAD];
	size_t start = out->len, len;
	unsigned char *record;

	if (buf_put(out, head, sizeof(head)) == -1 ||
	    buf_put_byte(out, item->len) == -1 ||
	    buf_put(out, item->key, item->len) == -1 ||
	    regwire_encode_entry(out, &item->entry) == -1) {
		out->len = start;
		return -1;
	}
	record = out->data + start;
	len = out->len - start - RECORD_HEAD;
	le_put32(record, (uint32_t)len);
	le_put32(record + 4,
	    checksum_record(record + RECORD_HEAD, len, pos + start));
	return 0;
}

/* Update the digests and the clock for a changed key, and queue its record. */
static int
update_digest_and_queue_key(struct regstore *store, struct regstore_key *item)
{
	uint64_t clock = dvv_newest_stamp(&item->entry).hlc, *digest;

	digest = &store->digests[regstore_bucket_of(item)];
	*digest ^= item->digest;
	item->digest = dvv_digest(&item->entry, item->key, item->len);
	*digest ^= item->digest;
	if (clock > store->clock)
		store->clock = clock;
	return encode_record(&store->queued, (uint64_t)store->log_len, item);
}

int
regstore_merge(struct regstore *store, const void *key, size_t len,
    const struct dvv *entry)
{
	struct regstore_key *item = find_or_add_key(store, key, len);

	if (item == NULL || dvv_merge(&item->entry, entry, store->versions_max,
	    &store->discarded) == -1)
		return -1;
	if (dvv_digest(&item->entry, item->key, item->len) == item->digest)
		return 0;
	return update_digest_and_queue_key(store, item) == -1 ? -1 : 1;
}

int
regstore_write(struct regstore *store, const void *key, size_t len,
    const uint64_t *context, uint16_t node, const struct dvv_version *version)
{
	struct regstore_key *item = find_or_add_key(store, key, len);

	if (item == NULL ||
	    dvv_write(&item->entry, context, node, version, store->versions_max,
	    &store->discarded) == -1)
		return -1;
	return update_digest_and_queue_key(store, item);
}

/* --- the log -------------------------------------------------------------- */

/* Replace the log with a new file that has one record for each key. */
static int
rewrite_log(struct regstore *store)
{
	const struct regstore_key *item;
	struct buf out = { 0 };
	int rc = -1, fd;

	if (buf_put(&out, MAGIC, MAGIC_LEN) == -1)
		goto out;
	for (item = regstore_next(store, NULL); item != NULL;
	    item = regstore_next(store, item))
		if (encode_record(&out, 0, item) == -1)
			goto out;
	if (share_write_atomically(store->dirfd, LOG_NAME, out.data, out.len,
	    0600, (gid_t)-1) == -1)
		goto out;
	fd = openat(store->dirfd, LOG_NAME, O_RDWR | O_CLOEXEC);
	if (fd == -1)
		goto out;
	if (store->fd != -1)
		(void)close(store->fd);
	store->fd = fd;
	store->log_len = store->live_len = (off_t)out.len;
	store->queued.len = 0;
	rc = 0;
out:
	buf_release(&out);
	return rc;
}

static bool
is_same_file(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/*
 * Return 1 if the log's path still names our open file, with the length that we
 * wrote, and 0 if not.  Return -1 on error, with ENOENT if the directory is no
 * longer ours either: a restart would then not find a new log.
 */
static int
is_log_file_unchanged(const struct regstore *store)
{
	struct stat ours, named;

	if (fstat(store->dirfd, &ours) == -1 || stat(store->dir, &named) == -1)
		return -1;
	if (!is_same_file(&named, &ours)) {
		errno = ENOENT;
		return -1;
	}
	if (fstat(store->fd, &ours) == -1)
		return -1;
	if (fstatat(store->dirfd, LOG_NAME, &named, 0) == -1)
		return errno == ENOENT ? 0 : -1;
	return is_same_file(&named, &ours) && named.st_size == store->log_len;
}

int
regstore_commit(struct regstore *store)
{
	int in_place;

	if (store->queued.len == 0)
		return 0;
	if ((in_place = is_log_file_unchanged(store)) == -1)
		return -1;
	if (!in_place || (store->log_len > REWRITE_MIN &&
	    store->log_len > REWRITE_TIMES * store->live_len))
		return rewrite_log(store);
	if (fsdur_pwrite_all(store->fd, store->queued.data, store->queued.len,
	    store->log_len) == -1 || fsdur_sync(store->fd) == -1)
		return -1;
	store->log_len += (off_t)store->queued.len;
	store->queued.len = 0;
	return 0;
}

/*
 * Merge one record into the store.  Return 1 and its length in *used, 0 if it
 * is incomplete or has a wrong checksum, and -1 on error.
 */
static int
load_record(struct regstore *store, const unsigned char *record, size_t left,
    uint64_t pos, size_t *used)
{
	struct dvv entry = { 0 };
	uint32_t len;
	size_t key_len;
	int rc;

	if (left < RECORD_HEAD ||
	    (len = le_get32(record)) > left - RECORD_HEAD || len < 2 ||
	    le_get32(record + 4) != checksum_record(record + RECORD_HEAD, len,
	    pos))
		return 0;
	record += RECORD_HEAD;
	key_len = record[0];
	/* The checksum was right, so a bad body is not a torn write. */
	if (key_len == 0 || key_len > len - 1 ||
	    regwire_decode_entry(record + 1 + key_len, len - 1 - key_len,
	    &entry) == -1) {
		if (errno != ENOMEM)
			errno = EBADMSG;
		return -1;
	}
	rc = regstore_merge(store, record + 1, key_len, &entry);
	dvv_release(&entry);
	*used = RECORD_HEAD + len;
	return rc == -1 ? -1 : 1;
}

static int
load_records(struct regstore *store, const unsigned char *data, size_t len)
{
	size_t at = MAGIC_LEN, used = 0;
	int rc;

	if (len < MAGIC_LEN || memcmp(data, MAGIC, MAGIC_LEN) != 0) {
		errno = EBADMSG;
		return -1;
	}
	while ((rc = load_record(store, data + at, len - at, at, &used)) == 1)
		at += used;
	store->truncated_len = len - at;
	/* Merging has queued the records, but the log has them already. */
	store->queued.len = 0;
	store->discarded = 0;
	return rc;
}

static int
read_log(struct regstore *store)
{
	struct stat st;
	unsigned char *data;
	ssize_t got;
	int rc = -1;

	if (fstat(store->fd, &st) == -1)
		return -1;
	if ((data = malloc((size_t)st.st_size + 1)) == NULL)
		return -1;
	got = fsdur_pread_all(store->fd, data, (size_t)st.st_size, 0);
	if (got != -1)
		rc = load_records(store, data, (size_t)got);
	free(data);
	return rc;
}

/* Open and lock the directory, and remove leftover temporary files. */
static int
lock_and_clean_dir(struct regstore *store)
{
	const struct dirent *dirent;
	DIR *dir;
	int fd;

	store->dirfd = open(store->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (store->dirfd == -1)
		return -1;
	if (flock(store->dirfd, LOCK_EX | LOCK_NB) == -1) {
		if (errno == EWOULDBLOCK)
			errno = EBUSY;
		return -1;
	}
	fd = openat(store->dirfd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd == -1 || (dir = fdopendir(fd)) == NULL)
		return -1;
	while ((dirent = readdir(dir)) != NULL)
		if (strncmp(dirent->d_name, FSDUR_TMP_PREFIX,
		    sizeof(FSDUR_TMP_PREFIX) - 1) == 0)
			(void)unlinkat(store->dirfd, dirent->d_name, 0);
	(void)closedir(dir);
	return 0;
}

int
regstore_open(struct regstore **storep, const char *dir, size_t limit)
{
	struct regstore *store = calloc(1, sizeof(*store));
	int saved_errno;

	if (store == NULL)
		return -1;
	store->fd = store->dirfd = -1;
	store->versions_max = limit;
	if ((store->dir = strdup(dir)) == NULL || grow_table(store) == -1 ||
	    lock_and_clean_dir(store) == -1)
		goto fail;
	store->fd = openat(store->dirfd, LOG_NAME, O_RDWR | O_CLOEXEC);
	if (store->fd == -1 && errno != ENOENT)
		goto fail;
	if (store->fd != -1 && read_log(store) == -1)
		goto fail;
	/* Rewriting compacts the log, and drops any torn record at its end. */
	if (rewrite_log(store) == -1)
		goto fail;
	*storep = store;
	return 0;
fail:
	saved_errno = errno;
	regstore_close(store);
	errno = saved_errno;
	return -1;
}

void
regstore_close(struct regstore *store)
{
	struct regstore_key *item, *next;

	if (store == NULL)
		return;
	for (size_t i = 0; i < store->chains_cnt; i++)
		for (item = store->chains[i]; item != NULL; item = next) {
			next = item->next;
			dvv_release(&item->entry);
			free(item);
		}
	free(store->chains);
	buf_release(&store->queued);
	if (store->fd != -1)
		(void)close(store->fd);
	if (store->dirfd != -1)
		(void)close(store->dirfd);
	free(store->dir);
	free(store);
}

const uint64_t *
regstore_bucket_digests(const struct regstore *store)
{
	return store->digests;
}

uint64_t
regstore_digest(const struct regstore *store)
{
	return hash64(store->digests, sizeof(store->digests), 0);
}

uint64_t
regstore_count_keys(const struct regstore *store)
{
	return store->keys_cnt;
}

uint64_t
regstore_count_discarded(const struct regstore *store)
{
	return store->discarded;
}

uint64_t
regstore_truncated_bytes(const struct regstore *store)
{
	return store->truncated_len;
}

uint64_t
regstore_newest_clock(const struct regstore *store)
{
	return store->clock;
}
