/* pcap: write Ethernet frames to a file in the format of pcap-savefile(5). */

#include "record.h"
#include "lib/base/num.h"

/* This variant has times in microseconds. */
#define MAGIC		0xa1b2c3d4U
#define SNAPSHOT_LEN	262144U
#define ETHERNET	1U

void
pcap_write_header(FILE *to)
{
	unsigned char head[24] = { 0 };

	le_put32(head, MAGIC);
	le_put16(head + 4, 2);		/* The format's version is 2.4. */
	le_put16(head + 6, 4);
	le_put32(head + 16, SNAPSHOT_LEN);
	le_put32(head + 20, ETHERNET);
	fwrite(head, 1, sizeof(head), to);
	fflush(to);
}

void
pcap_write_frame(FILE *to, const void *frame, size_t len)
{
	int64_t now = wall_now_ns();
	unsigned char head[16];

	le_put32(head, (uint32_t)(now / NUM_NS_PER_S));
	le_put32(head + 4, (uint32_t)(now % NUM_NS_PER_S / NUM_NS_PER_US));
	le_put32(head + 8, (uint32_t)len);
	le_put32(head + 12, (uint32_t)len);
	fwrite(head, 1, sizeof(head), to);
	fwrite(frame, 1, len, to);
}
