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
serve_chunks(struct pace *pace, struct model *reader, unsigned int turns)
{
	uint64_t total = 0;

	for (unsigned int i = 0; i < turns; i++) {
		uint64_t cnt = pace->credit;

		pace_record(pace, cnt, reader->read_ns +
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
	struct pace pace = PACE_START;
	uint64_t mean;

	(void)serve_chunks(&pace, &reader, 20);
	mean = serve_chunks(&pace, &reader, 100);
	ok(mean >= 400 && mean <= 600, "a chunk lasts about 50 ms");
	reader.message_ns = 100 * MS;
	(void)serve_chunks(&pace, &reader, 10);
	is_uint(serve_chunks(&pace, &reader, 100), 1,
	    "a reader that becomes slow gets one message at a time");
	reader = (struct model){ .read_ns = 300 * MS, .in_hand = 1 };
	(void)serve_chunks(&pace, &reader, 60);
	ok(pace.credit >= 1000, "a fixed cost of reading does not limit it");
	reader.read_ns = 0;
	(void)serve_chunks(&pace, &reader, 20);
	is_uint(pace.credit, PACE_CREDIT_MAX, "the credit has a limit");
}

static void
test_gauge(void)
{
	struct gauge gauge = { .read = 0 };

	gauge_update(&gauge, 10, 0);
	ok(gauge.read == 10 && gauge.finished == 0, "read is not yet finished");
	gauge_update(&gauge, 20, 10);
	is_uint(gauge.finished, 0, "writing on proves nothing");
	gauge_update(&gauge, 20, 9);
	is_uint(gauge.finished, 10, "one more byte that is read proves it");

	gauge_update(&gauge, 20, 109);
	ok(gauge.read == 11 && gauge.finished == 10,
	    "bytes of another writer prove nothing");
	gauge_update(&gauge, 20, 100);
	is_uint(gauge.read, 20, "bytes after ours do not hide that read");
	gauge_update(&gauge, 30, 110);
	gauge_update(&gauge, 30, 10);
	ok(gauge.read == 20 && gauge.finished == 20,
	    "bytes before ours do not count as ours");
}

int
main(void)
{
	test_pace();
	test_gauge();
	return tap_end();
}
