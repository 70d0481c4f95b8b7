/*
 * queue: bytes as the files of a queue's directory: `queue`, segments of the
 * log and of the journal, checkpoints.  The queue is opened as after a boot and
 * used: looked at, verified, taken from.  Nothing fails for a reason that
 * queue.h does not name.  If queue_verify() finds nothing wrong, what the queue
 * holds is the same after a second boot and after a repair.
 *
 * An input is one file after the other: kind, name, length (8, 32 and 16 bits),
 * bytes.  New inputs begin with a queue in which something of everything has
 * happened; then one of its files is changed at a time, its name now and then.
 * Most changed checkpoints are given the hashes that they need to be believed;
 * what such a queue holds is not compared.
 */

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <malloc.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fuzz.h"
#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/queue/admin.h"
#include "lib/queue/claim.h"

#define HEAD		7U		/* of a file in an input */
#define FILES_MAX	16
#define FORGED		4U		/* in kind, of a checkpoint: see seal() */
#define BLOCK_HEAD	((size_t)16)	/* of a checkpoint */
#define CHECK_HEAD	160U		/* what stands before its entries */

static const char *const dirs[] = { "q", "q/log", "q/journal", "q/state",
	"q/index", "q/holders" };	/* by kind; the last two are empty */

struct file {
	uint8_t *head;			/* its bytes follow */
	size_t len;
};

/* The files of an input, up to the first that is not whole. */
static int
files_of(uint8_t *data, size_t size, struct file *files)
{
	int cnt = 0;

	while (cnt < FILES_MAX && size >= HEAD) {
		files[cnt].head = data;
		files[cnt].len = le_get16(data + 5);
		if (files[cnt].len > size - HEAD)
			break;
		data += HEAD + files[cnt].len;
		size -= HEAD + files[cnt].len;
		cnt++;
	}
	return cnt;
}

static void
path_of(const uint8_t *head, char path[64])
{
	unsigned int kind = head[0] % 4U;

	if (kind == 0)
		(void)snprintf(path, 64, "q/queue");
	else
		(void)snprintf(path, 64, "%s/%016" PRIx32, dirs[kind],
		    le_get32(head + 1));
}

/* --- a queue to begin with ----------------------------------------------- */

static void
push(struct queue *q, const char *key, const char *id, int64_t due_ns)
{
	struct queue_message m = { .payload = "payload", .payload_len = 7,
		.key = key, .key_len = key == NULL ? 0 : strlen(key),
		.id = id, .id_len = id == NULL ? 0 : strlen(id),
		.due_ns = due_ns };
	struct queue_batch b;
	struct queue_pushed p;

	queue_batch_init(&b);
	must(queue_batch_add(&b, &m) == 0 &&
	    queue_push(q, &b, 0, &p, NULL) == 0 &&
	    queue_push_commit(q, &p) == 0);
	queue_batch_release(&b);
}

static void
settle_one(struct queue *q, uint32_t group, enum queue_disposition_kind kind)
{
	struct queue_take how = { .max_messages = 1, .max_bytes = 100,
		.taker = QUEUE_LEASE, .lease_ns = INT64_C(3600000000000) };
	struct queue_disposition disposition =
	    { .kind = kind, .reason = "tries",
		.output = "no", .output_len = 2,
		.due_ns = kind == QUEUE_RETRY ? INT64_C(1) << 62 : 0 };
	struct queue_claim c;
	struct queue_message m;
	int64_t again_ns;

	if (queue_take(q, group, &how, &c, &again_ns) != 1)
		return;
	if (queue_claim_next(q, &c, &m) == 1) {
		disposition.seq = m.seq;
		(void)queue_settle_each(q, &c, &disposition, 1);
	}
	queue_claim_release(&c);
}

static void
make_queue(unsigned int seed)
{
	static const char *const keys[] = { NULL, "a", "b", "" };
	struct queue_create how = { .mode = 0600, .gid = (gid_t)-1,
		.segment = 65536, .groups = "main,b" };
	struct queue *q;
	uint64_t freed;

	must(queue_create("q", &how) == 0 &&
	    queue_open(&q, "q", QUEUE_USE, NULL, NULL) == 0);
	for (unsigned int i = 0; i < 5; i++) {
		push(q, keys[(seed + i) % 4], i % 3 == 0 ? "id" : NULL,
		    i == 4 ? INT64_C(1) << 62 : 0);
		settle_one(q, 1 + (i & 1),
		    (enum queue_disposition_kind)((seed >> i) % 5));
		if ((seed >> 8) % 8 == i)
			(void)queue_repair(q);	/* makes a checkpoint */
		if ((seed >> 11) % 8 == i)
			(void)queue_compact(q, &freed);
	}
	(void)queue_set_attribute(q, "tries", "3");
	queue_close(q);
}

/* Append the files of a directory; what is only allocated is left out. */
static void
pack_dir(unsigned int kind, struct buf *out)
{
	DIR *dir = opendir(dirs[kind]);
	struct dirent *e;
	unsigned char head[HEAD];
	char path[300], *bytes;
	ssize_t n;
	int fd;

	must(dir != NULL && (bytes = malloc(65536)) != NULL);
	while ((e = readdir(dir)) != NULL) {
		if (kind == 0 ? strcmp(e->d_name, "queue") != 0 :
		    e->d_name[0] == '.')
			continue;
		(void)snprintf(path, sizeof(path), "%s/%s", dirs[kind],
		    e->d_name);
		fd = open(path, O_RDONLY | O_CLOEXEC);
		must(fd != -1 && (n = read(fd, bytes, 65528)) != -1);
		close(fd);
		while (n > 0 && bytes[n - 1] == '\0')
			n--;
		memset(bytes + n, 0, 8);
		n = (n + 7) & ~(ssize_t)7;
		head[0] = (unsigned char)kind;
		le_put32(head + 1, kind == 0 ? 0 :
		    (uint32_t)strtoull(e->d_name, NULL, 16));
		le_put16(head + 5, (uint16_t)n);
		must(buf_put(out, head, HEAD) == 0 &&
		    buf_put(out, bytes, (size_t)n) == 0);
	}
	free(bytes);
	closedir(dir);
}

size_t
LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size,
    unsigned int seed)
{
	struct file files[FILES_MAX], *f;
	struct buf out = { 0 };
	uint8_t *bytes;
	size_t len, rest, most;
	int cnt = files_of(data, size, files);

	if (cnt == 0 || seed >> 24 == 0) {
		make_queue(seed);
		for (unsigned int kind = 0; kind < 4; kind++)
			pack_dir(kind, &out);
		must(queue_remove("q") == 0);
		size = out.len < max_size ? out.len : 0;
		memcpy(data, out.data, size);
		buf_release(&out);
		return size;
	}
	f = &files[seed % (unsigned int)cnt];
	/* Without this one nothing of the others is read. */
	if (f->head[0] % 4 == 0 && seed / 16 % 8 != 0)
		f = &files[(seed + 1) % (unsigned int)cnt];
	if ((seed >> 20) % 16 == 0)
		(void)LLVMFuzzerMutate(f->head + 1, 4, 4);
	bytes = f->head + HEAD;
	rest = (size_t)(data + size - bytes) - f->len;
	most = f->len + max_size - size;
	if (most > 65535)
		most = 65535;
	/* Apart, as it may grow into the files behind it. */
	must(buf_reserve(&out, most + rest + 1) == 0);
	memcpy(out.data, bytes, f->len);
	memcpy(out.data + most, bytes + f->len, rest);
	len = LLVMFuzzerMutate(out.data, f->len, most);
	le_put16(f->head + 5, (uint16_t)len);
	memcpy(bytes, out.data, len);
	memcpy(bytes + len, out.data + most, rest);
	buf_release(&out);
	if ((seed >> 16) % 16 != 0)
		f->head[0] |= FORGED;
	return (size_t)(bytes + len + rest - data);
}

/* --- using it ------------------------------------------------------------ */

/* Make a file one whole checkpoint of its name, in one block: dsqueue(5). */
static void
seal(uint8_t *head, size_t len)
{
	uint8_t *p = head + HEAD + BLOCK_HEAD, *key;
	size_t key_len, val_len, at;
	uint64_t hash;

	if (len < 2 * BLOCK_HEAD + CHECK_HEAD)
		return;
	len -= 2 * BLOCK_HEAD;
	le_put64(p + 32, le_get32(head + 1));
	for (at = CHECK_HEAD; len - at > 6; at += 6 + key_len + val_len) {
		key = p + at + 6;
		key_len = le_get16(p + at);
		val_len = le_get32(p + at + 2);
		if (val_len < 8 || key_len + val_len > len - at - 6)
			break;
		hash = hash64(key, key_len, 0);
		hash = hash64(key + key_len, val_len - 8, hash);
		le_put64(key + key_len + val_len - 8, hash);
	}
	hash = hash64(p, len, 0);
	le_put64(p - 16, len);
	le_put64(p - 8, hash);
	le_put64(p + len, 0);
	le_put64(p + len + 8, hash64(p, 0, hash));
}

/* True if a checkpoint among them is forged. */
static bool
unpack(uint8_t *data, size_t size)
{
	struct file files[FILES_MAX];
	bool forged = false;
	char path[64];
	int cnt = files_of(data, size, files), fd;

	for (size_t i = 0; i < sizeof(dirs) / sizeof(dirs[0]); i++)
		must(mkdir(dirs[i], 0700) == 0);
	for (int i = 0; i < cnt; i++) {
		if (files[i].head[0] % 8 == (3 | FORGED)) {
			seal(files[i].head, files[i].len);
			forged = true;
		}
		path_of(files[i].head, path);
		fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC,
		    0600);
		must(fd != -1 && write(fd, files[i].head + HEAD,
		    files[i].len) == (ssize_t)files[i].len);
		close(fd);
	}
	return forged;
}

/* It was damaged beyond use, or says so. */
static void
excused(int rc)
{
	must(rc != -1 || errno == EBADMSG || errno == EPROTONOSUPPORT ||
	    errno == EIO || errno == ENOENT || errno == ESRCH ||
	    errno == ESTALE || errno == ENOTSUP || errno == ENOSPC ||
	    errno == EFBIG || errno == EAGAIN || errno == ESHUTDOWN ||
	    errno == EMSGSIZE);
}

/* The unfinished messages of each group, as text. */
static int
held(struct queue *q, struct buf *out)
{
	struct queue_stats st = { 0 };
	enum queue_state state;
	struct queue_message m;
	uint64_t pos;
	int rc;

	if ((rc = queue_stats(q, &st)) == -1)
		goto out;
	for (size_t i = 0; i < st.groups_cnt; i++) {
		must(buf_printf(out, "%s:", st.groups[i].name) == 0);
		pos = 0;
		while ((rc = queue_browse(q, st.groups[i].group, &pos, &m,
		    &state)) == 1)
			if (state != QUEUE_FINISHED)
				must(buf_printf(out, " %" PRIu64 "%s",
				    m.seq, state == QUEUE_DEAD ? "d" : "") ==
				    0);
		if (rc == -1)
			break;
	}
out:
	free(st.groups);
	return rc;
}

static void
same(const struct buf *a, const struct buf *b)
{
	bool equal = a->len == b->len && (a->len == 0 ||
	    memcmp(a->data, b->data, a->len) == 0);

	if (!equal)
		fprintf(stderr, "first %.*s\nthen  %.*s\n", (int)a->len,
		    (char *)a->data, (int)b->len, (char *)b->data);
	must(equal);
}

static void
ignore(void *arg, const char *text)
{
	(void)arg;
	(void)text;
}

/* False if something is wrong with it. */
static bool
use(struct queue *q, unsigned int how)
{
	uint64_t findings = 1, freed, seq = 0;
	struct queue_dead d;

	excused(queue_verify(q, ignore, NULL, &findings));
	excused(queue_dead_next(q, 1, &seq, &d));
	settle_one(q, 1, (enum queue_disposition_kind)(how % 5));
	settle_one(q, 2, QUEUE_ACK);
	if (how & 8)
		excused(queue_compact(q, &freed));
	if (how & 16)
		excused(queue_repair(q));
	return findings == 0;
}

static int
boot(struct queue **q, const char *id)
{
	must(setenv("DSUTILS_BOOT_ID", id, 1) == 0);
	return queue_open(q, "q", QUEUE_USE, NULL, NULL);
}

static int
remove_one(const char *path, const struct stat *st, int kind, struct FTW *ftw)
{
	(void)st;
	(void)kind;
	(void)ftw;
	return remove(path);
}

static void
clean_up(void)
{
	(void)nftw("q", remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

/* The same again after another boot, and with a new index. */
static void
look_again(const struct buf *now)
{
	struct buf later = { 0 };
	struct queue *q;

	must(boot(&q, "2") == 0 && held(q, &later) == 0);
	same(now, &later);
	later.len = 0;
	must(queue_repair(q) == 0 && held(q, &later) == 0);
	same(now, &later);
	queue_close(q);
	buf_release(&later);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf now = { 0 };
	struct queue *q;
	uint8_t *copy;
	bool good = false, forged;
	int rc;

	/* LMDB's three megabytes shall not be zeroed for each index. */
	(void)mallopt(M_MMAP_THRESHOLD, 1 << 20);
	must((copy = malloc(size + 1)) != NULL);
	memcpy(copy, data, size);
	forged = unpack(copy, size);
	free(copy);
	if ((rc = boot(&q, "1")) == 0) {
		good = use(q, (unsigned int)size);
		excused(rc = held(q, &now));
		queue_close(q);
	} else {
		excused(rc);
	}
	if (rc == 0 && good && !forged)
		look_again(&now);
	buf_release(&now);
	clean_up();
	return 0;
}
