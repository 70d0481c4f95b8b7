/*
 * resp: bytes as requests of a client and as replies of another node; the
 * first byte chooses, and where they were cut on their way.  A part of a
 * request never passes for another one; a request written again as an array
 * is the same request; a reply ends where it ends, whatever follows.
 *
 * Words:  cmd/raftnode/state/command_table.c cmd/raftnode/state/read_commands.c
 */

#include <stdlib.h>
#include <string.h>

#include "cmd/raftnode/state/resp.h"
#include "fuzz.h"

#define ARG_MAX_LEN	1000U

/* The first `len` bytes, in memory that ends there. */
static int
read_part(const uint8_t *data, size_t len, struct resp_request *r,
    unsigned char **copy)
{
	must((*copy = malloc(len + (len == 0))) != NULL);
	memcpy(*copy, data, len);
	return resp_parse_request(*copy, len, ARG_MAX_LEN, r);
}

static void
same(const struct resp_request *a, const struct resp_request *b)
{
	must(a->argc == b->argc);
	for (size_t i = 0; i < a->argc; i++)
		must(a->argv[i].len == b->argv[i].len &&
		    memcmp(a->argv[i].data, b->argv[i].data,
		    a->argv[i].len) == 0);
}

static void
write_again(const struct resp_request *r)
{
	static struct resp_request again;
	struct buf b = { 0 };

	must(resp_array(&b, r->argc) == 0);
	for (size_t i = 0; i < r->argc; i++)
		must(resp_bulk(&b, r->argv[i].data, r->argv[i].len) == 0);
	must(resp_parse_request(b.data, b.len, ARG_MAX_LEN, &again) == 1 &&
	    again.used == b.len);
	same(r, &again);
	buf_release(&b);
}

/* Skipping, in two parts, ends where reading does. */
static void
check_skipping(const uint8_t *data, size_t size, size_t cut, size_t read_len)
{
	struct resp_skip skip = { 0 };
	size_t first, second = 0;
	int rc = resp_skip(&skip, data, cut, &first);

	if (rc == 0)
		rc = resp_skip(&skip, data + first, size - first, &second);
	must(first + second <= size);
	must(read_len == 0 || (rc == 1 && first + second == read_len));
}

static void
requests(const uint8_t *data, size_t size, size_t cut)
{
	static struct resp_request whole, part;
	unsigned char *copy, *half;
	int rc, early;

	for (int i = 0; i < 100 && size > 0; i++) {
		rc = read_part(data, size, &whole, &copy);
		early = read_part(data, cut % (size + 1), &part, &half);
		if (data[0] == '*')
			check_skipping(data, size, cut % (size + 1),
			    whole.argc > 0 ? whole.used : 0);
		must(early == 0 || early == rc);
		if (rc == 1) {
			must(whole.used > 0 && whole.used <= size);
			if (early == 1) {
				must(part.used == whole.used);
				same(&part, &whole);
			}
			write_again(&whole);
		} else {
			must(rc == -1 ? whole.why != NULL :
			    memcmp(copy, data, size) == 0);
		}
		free(copy);
		free(half);
		if (rc != 1)
			break;
		data += whole.used;
		size -= whole.used;
	}
}

/* Version 3 is never longer, and the same where there is no nil. */
static void
upgrade(const uint8_t *data, size_t size)
{
	unsigned char *copy = malloc(size);
	size_t len;

	must(copy != NULL);
	memcpy(copy, data, size);
	must((len = resp_convert_to_v3(copy, size)) <= size);
	must(memchr(data, '-', size) != NULL || memcmp(copy, data, len) == 0);
	free(copy);
}

static void
replies(const uint8_t *data, size_t size)
{
	size_t used, again;

	upgrade(data, size);
	while (size > 0 && resp_measure_reply(data, size, &used) == 1) {
		must(used > 0 && used <= size);
		must(resp_measure_reply(data, used, &again) == 1 &&
		    again == used);
		must(resp_measure_reply(data, used - 1, &again) == 0);
		data += used;
		size -= used;
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size < 2)
		return 0;
	if (data[0] % 2 == 0)
		requests(data + 1, size - 1, data[0]);
	else
		replies(data + 1, size - 1);
	return 0;
}
