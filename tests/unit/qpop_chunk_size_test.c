/* pace and gauge: what qpop -u concludes about the reader of its pipe. */

#include "tap.h"
#include "cmd/qpop/sink/chunk_size.h"
#include "cmd/qpop/sink/read_position.h"
#include "lib/base/num.h"

#define MS	NUM_NS_PER_MS
#define US	(NUM_NS_PER_MS / 1000)

/* A reader that works on one chunk while the next is in the pipe. */
struct model {
	int64_t read_ns, message_ns;
	uint64_t in_hand;
};

/* Returns the mean size of the chunks. */
static uint64_t
serve_chunks(struct chunk_size *chunk_size, struct model *reader,
    unsigned int turns)
{
	uint64_t total = 0;

	for (unsigned int i = 0; i < turns; i++) {
		uint64_t cnt = chunk_size->credit;

		chunk_size_adapt(chunk_size, cnt, reader->read_ns +
		    reader->message_ns * (int64_t)reader->in_hand);
		reader->in_hand = cnt;
		total += cnt;
	}
	return total / turns;
}

static void
test_pace(void)
{
	struct model reader = { .message_ns = 100 * US };
	struct chunk_size chunk_size = CHUNK_SIZE_START;
	uint64_t mean;

	(void)serve_chunks(&chunk_size, &reader, 20);
	mean = serve_chunks(&chunk_size, &reader, 100);
	ok(mean >= 400 && mean <= 600, "a chunk lasts about 50 ms");
	reader.message_ns = 100 * MS;
	(void)serve_chunks(&chunk_size, &reader, 10);
	is_uint(serve_chunks(&chunk_size, &reader, 100), 1,
	    "a reader that becomes slow gets one message at a time");
	reader = (struct model){ .read_ns = 300 * MS, .in_hand = 1 };
	(void)serve_chunks(&chunk_size, &reader, 60);
	ok(chunk_size.credit >= 1000,
	    "a fixed cost of reading does not limit it");
	reader.read_ns = 0;
	(void)serve_chunks(&chunk_size, &reader, 20);
	is_uint(chunk_size.credit, CHUNK_CREDIT_MAX, "the credit has a limit");
}

static void
test_gauge(void)
{
	struct read_position position = { .read = 0 };

	read_position_update(&position, 10, 0);
	ok(position.read == 10 &&
	    position.finished == 0, "read is not yet finished");
	read_position_update(&position, 20, 10);
	is_uint(position.finished, 0, "writing on proves nothing");
	read_position_update(&position, 20, 9);
	is_uint(position.finished, 10, "one more byte that is read proves it");

	read_position_update(&position, 20, 109);
	ok(position.read == 11 && position.finished == 10,
	    "bytes of another writer prove nothing");
	read_position_update(&position, 20, 100);
	is_uint(position.read, 20, "bytes after ours do not hide that read");
	read_position_update(&position, 30, 110);
	read_position_update(&position, 30, 10);
	ok(position.read == 20 && position.finished == 20,
	    "bytes before ours do not count as ours");
}

int
main(void)
{
	test_pace();
	test_gauge();
	return tap_end();
}
