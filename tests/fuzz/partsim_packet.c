/*
 * partsim_packet: bytes as a frame from a host.  A packet lies within its
 * frame, and its segments hold exactly its payload.
 */

#include <string.h>

#include "cmd/partsim/packet/ip.h"
#include "fuzz.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	unsigned char room[PACKET_SEGMENT_MAX], *copy = malloc(size + !size);
	struct packet p, s;
	size_t at;

	must(copy != NULL);
	if (size > 0 && packet_parse(&p, memcpy(copy, data, size), size)) {
		must(p.len <= size && p.payload < p.len);
		at = p.len - p.payload;
		for (size_t i = 0;
		    p.mss > 0 && packet_get_segment(&p, i, &s, room);
		    i++, at += s.payload)
			must(s.payload <= p.mss && s.mss == 0 && s.to == p.to &&
			    memcmp(s.data + s.len - s.payload, data + at,
			    s.payload) == 0);
		must(p.mss == 0 || at == p.len);
	}
	free(copy);
	return 0;
}
