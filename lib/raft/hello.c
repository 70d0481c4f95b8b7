/*
 * hello: encode and check the 48 little-endian bytes that open a peer
 * connection.
 */

#include "hello.h"

#include <stdlib.h>
#include <string.h>

#include "cluster_file.h"
#include "lib/base/buf.h"

#define VERSION_1	1

#define OFFSET_VERSION	8
#define OFFSET_KIND	12
#define OFFSET_CLUSTER	16
#define OFFSET_FROM	32
#define OFFSET_TO	40

static const unsigned char magic[8] = { 'R', 'A', 'F', 'T', 'N', 'O', 'D',
	'E' };

/* Convert the cluster's name from 32 hexadecimal digits to 16 bytes. */
static void
pack_cluster_name(const char *name, unsigned char out[CLUSTER_NAME_LEN / 2])
{
	char pair[3] = "";
	size_t i;

	for (i = 0; i < CLUSTER_NAME_LEN / 2; i++) {
		memcpy(pair, name + 2 * i, 2);
		out[i] = (unsigned char)strtoul(pair, NULL, 16);
	}
}

void
hello_encode(const struct hello *hello, unsigned char out[HELLO_LEN])
{
	memcpy(out, magic, sizeof(magic));
	le_put32(out + OFFSET_VERSION, VERSION_1);
	le_put32(out + OFFSET_KIND, (uint32_t)hello->kind);
	pack_cluster_name(hello->cluster, out + OFFSET_CLUSTER);
	le_put64(out + OFFSET_FROM, hello->from);
	le_put64(out + OFFSET_TO, hello->to);
}

const char *
hello_decode(const unsigned char in[HELLO_LEN], struct hello *hello)
{
	unsigned char cluster[CLUSTER_NAME_LEN / 2];
	uint32_t kind = le_get32(in + OFFSET_KIND);

	hello->from = le_get64(in + OFFSET_FROM);
	pack_cluster_name(hello->cluster, cluster);
	if (memcmp(in, magic, sizeof(magic)) != 0)
		return "not_a_node";
	if (le_get32(in + OFFSET_VERSION) != VERSION_1)
		return "other_version";
	if (memcmp(in + OFFSET_CLUSTER, cluster, sizeof(cluster)) != 0)
		return "other_cluster";
	if (le_get64(in + OFFSET_TO) != hello->to || hello->from == 0 ||
	    hello->from > CLUSTER_ID_MAX || hello->from == hello->to)
		return "other_node";
	if (kind < HELLO_RAFT || kind > HELLO_CLIENT)
		return "unknown_kind";
	hello->kind = (enum hello_kind)kind;
	return NULL;
}
