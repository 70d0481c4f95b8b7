/* hello: 48 bytes, little-endian. */

#include "hello.h"

#include <stdlib.h>
#include <string.h>

#include "cluster_file.h"
#include "lib/base/buf.h"

#define VERSION_1	1

static const unsigned char magic[8] = { 'R', 'A', 'F', 'T', 'N', 'O', 'D',
	'E' };

/* The 16 bytes whose hexadecimal digits are the name. */
static void
put_cluster(const char *name, unsigned char out[CLUSTER_NAME_LEN / 2])
{
	char pair[3] = "";
	size_t i;

	for (i = 0; i < CLUSTER_NAME_LEN / 2; i++) {
		memcpy(pair, name + 2 * i, 2);
		out[i] = (unsigned char)strtoul(pair, NULL, 16);
	}
}

void
hello_write(const struct hello *h, unsigned char out[HELLO_LEN])
{
	memcpy(out, magic, sizeof(magic));
	le_put32(out + 8, VERSION_1);
	le_put32(out + 12, (uint32_t)h->kind);
	put_cluster(h->cluster, out + 16);
	le_put64(out + 32, h->from);
	le_put64(out + 40, h->to);
}

const char *
hello_read(const unsigned char in[HELLO_LEN], struct hello *h)
{
	unsigned char cluster[CLUSTER_NAME_LEN / 2];
	uint32_t kind = le_get32(in + 12);

	h->from = le_get64(in + 32);
	put_cluster(h->cluster, cluster);
	if (memcmp(in, magic, sizeof(magic)) != 0)
		return "not_a_node";
	if (le_get32(in + 8) != VERSION_1)
		return "other_version";
	if (memcmp(in + 16, cluster, sizeof(cluster)) != 0)
		return "other_cluster";
	if (le_get64(in + 40) != h->to || h->from == 0 ||
	    h->from > CLUSTER_ID_MAX || h->from == h->to)
		return "other_node";
	if (kind < HELLO_RAFT || kind > HELLO_CLIENT)
		return "unknown_kind";
	h->kind = (enum hello_kind)kind;
	return NULL;
}
