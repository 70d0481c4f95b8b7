/*
 * ip: parse, mark and segment IPv4 packets.  Headers are copied before use,
 * because a packet is not aligned in memory.
 */

#include "ip.h"

#include <linux/virtio_net.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <string.h>

#define DATAGRAM_HEAD	8U		/* The bytes of a UDP or ICMP header. */
/* An IP or TCP header without options. */
#define HEAD_WORDS_MIN	5
#define TH_CWR		0x80

bool
packet_parse(struct packet *packet, unsigned char *data, size_t len)
{
	struct virtio_net_hdr offload;
	struct iphdr ip;
	struct tcphdr tcp;
	size_t at;

	if (len < PACKET_IP_AT + sizeof(ip))
		return false;
	memcpy(&offload, data, sizeof(offload));
	memcpy(&ip, data + PACKET_IP_AT, sizeof(ip));
	*packet = (struct packet){ .data = data, .to = ntohl(ip.daddr),
	    .len = PACKET_IP_AT + ntohs(ip.tot_len),
	    .tcp = ip.protocol == IPPROTO_TCP };
	at = PACKET_IP_AT + 4U * ip.ihl;
	if (ip.version != IPVERSION || ip.ihl < HEAD_WORDS_MIN ||
	    packet->len > len || at > packet->len)
		return false;
	packet->payload = packet->len - at;
	/* Only the first fragment has a transport header. */
	if (ntohs(ip.frag_off) & IP_OFFMASK)
		return true;
	if (!packet->tcp) {
		packet->payload -= packet->payload < DATAGRAM_HEAD ? 0 :
		    DATAGRAM_HEAD;
		return true;
	}
	if (packet->payload < sizeof(tcp))
		return false;
	memcpy(&tcp, data + at, sizeof(tcp));
	if (tcp.doff < HEAD_WORDS_MIN || (size_t)4 * tcp.doff > packet->payload)
		return false;
	packet->payload -= (size_t)4 * tcp.doff;
	packet->is_syn = tcp.syn && !tcp.ack;
	packet->is_syn_ack = tcp.syn && tcp.ack;
	if (offload.gso_size < packet->payload && packet->len -
	    packet->payload + offload.gso_size <= PACKET_SEGMENT_MAX)
		packet->mss = offload.gso_size;
	return true;
}

/* Return the sum of RFC 1071, not complemented, in network byte order. */
static uint16_t
sum_for_checksum(size_t sum, const unsigned char *data, size_t len)
{
	for (size_t i = 0; i < len; i += 2)
		sum += (size_t)data[i] << 8 | data[i + 1];
	while (sum > UINT16_MAX)
		sum = (sum & UINT16_MAX) + (sum >> 16);
	return htons((uint16_t)sum);
}

/* Write the header with a new checksum, which also covers the IP options. */
static void
write_ip_header(unsigned char *to, struct iphdr ip)
{
	ip.check = 0;
	memcpy(to, &ip, sizeof(ip));
	ip.check = (uint16_t)~sum_for_checksum(0, to, (size_t)4 * ip.ihl);
	memcpy(to, &ip, sizeof(ip));
}

void
packet_mark_congestion(const struct packet *packet)
{
	struct iphdr ip;

	memcpy(&ip, packet->data + PACKET_IP_AT, sizeof(ip));
	if (!packet->tcp || IPTOS_ECN(ip.tos) == IPTOS_ECN_NOT_ECT)
		return;
	ip.tos |= IPTOS_ECN_CE;
	write_ip_header(packet->data + PACKET_IP_AT, ip);
}

bool
packet_get_segment(const struct packet *packet, size_t i,
    struct packet *segment, unsigned char data[PACKET_SEGMENT_MAX])
{
	struct virtio_net_hdr offload = { .flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
	    .csum_offset = offsetof(struct tcphdr, check) };
	size_t head = packet->len - packet->payload, from = i * packet->mss,
	    len, tcp_at;
	unsigned char *ip_bytes = data + PACKET_IP_AT;
	struct iphdr ip;
	struct tcphdr tcp;

	if (from >= packet->payload)
		return false;
	len = packet->payload - from < packet->mss ? packet->payload - from :
	    packet->mss;
	memcpy(data, packet->data, head);
	memcpy(data + head, packet->data + head + from, len);

	memcpy(&ip, ip_bytes, sizeof(ip));
	tcp_at = PACKET_IP_AT + 4U * ip.ihl;
	ip.tot_len = htons((uint16_t)(head + len - PACKET_IP_AT));
	ip.id = htons((uint16_t)(ntohs(ip.id) + i));
	write_ip_header(ip_bytes, ip);

	memcpy(&tcp, data + tcp_at, sizeof(tcp));
	tcp.seq = htonl(ntohl(tcp.seq) + (uint32_t)from);
	if (from > 0)
		tcp.th_flags &= (uint8_t)~TH_CWR;
	if (from + len < packet->payload)
		tcp.th_flags &= (uint8_t)~(TH_FIN | TH_PUSH);
	/*
	 * Checksum offload expects the sum of the pseudo header in this field.
	 */
	tcp.check = sum_for_checksum(IPPROTO_TCP + head + len - tcp_at,
	    ip_bytes + offsetof(struct iphdr, saddr), 2 * sizeof(ip.saddr));
	memcpy(data + tcp_at, &tcp, sizeof(tcp));

	offload.csum_start = (uint16_t)(tcp_at - PACKET_ETHER_AT);
	memcpy(data, &offload, sizeof(offload));
	return packet_parse(segment, data, head + len);
}
