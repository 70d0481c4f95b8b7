/* ip: see ip.h.  Headers are copied, since a packet has no alignment. */

#include "ip.h"

#include <linux/virtio_net.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <string.h>

#define DATAGRAM_HEAD	8U		/* bytes, of UDP and of ICMP */
#define TH_CWR		0x80

bool
packet_parse(struct packet *p, unsigned char *data, size_t len)
{
	struct virtio_net_hdr card;
	struct iphdr ip;
	struct tcphdr tcp;
	size_t at;

	if (len < PACKET_IP_AT + sizeof(ip))
		return false;
	memcpy(&card, data, sizeof(card));
	memcpy(&ip, data + PACKET_IP_AT, sizeof(ip));
	*p = (struct packet){ .data = data, .to = ntohl(ip.daddr),
	    .len = PACKET_IP_AT + ntohs(ip.tot_len),
	    .tcp = ip.protocol == IPPROTO_TCP };
	at = PACKET_IP_AT + 4U * ip.ihl;
	if (ip.version != IPVERSION || ip.ihl < 5 || p->len > len || at > p->len)
		return false;
	p->payload = p->len - at;
	if (ntohs(ip.frag_off) & IP_OFFMASK)	/* no further header */
		return true;
	if (!p->tcp) {
		p->payload -= p->payload < DATAGRAM_HEAD ? 0 : DATAGRAM_HEAD;
		return true;
	}
	if (p->payload < sizeof(tcp))
		return false;
	memcpy(&tcp, data + at, sizeof(tcp));
	if (tcp.doff < 5 || (size_t)4 * tcp.doff > p->payload)
		return false;
	p->payload -= (size_t)4 * tcp.doff;
	p->is_syn = tcp.syn && !tcp.ack;
	p->is_syn_ack = tcp.syn && tcp.ack;
	if (card.gso_size < p->payload &&
	    p->len - p->payload + card.gso_size <= PACKET_SEGMENT_MAX)
		p->mss = card.gso_size;
	return true;
}

/* The sum of RFC 1071, before its complement; in the order of the network. */
static uint16_t
sum_of(size_t sum, const unsigned char *data, size_t len)
{
	for (size_t i = 0; i < len; i += 2)
		sum += (size_t)data[i] << 8 | data[i + 1];
	while (sum > UINT16_MAX)
		sum = (sum & UINT16_MAX) + (sum >> 16);
	return htons((uint16_t)sum);
}

/* With a new checksum, which covers the options that follow it. */
static void
put_header(unsigned char *to, struct iphdr ip)
{
	ip.check = 0;
	memcpy(to, &ip, sizeof(ip));
	ip.check = (uint16_t)~sum_of(0, to, (size_t)4 * ip.ihl);
	memcpy(to, &ip, sizeof(ip));
}

void
packet_mark_congestion(const struct packet *p)
{
	struct iphdr ip;

	memcpy(&ip, p->data + PACKET_IP_AT, sizeof(ip));
	if (!p->tcp || IPTOS_ECN(ip.tos) == IPTOS_ECN_NOT_ECT)
		return;
	ip.tos |= IPTOS_ECN_CE;
	put_header(p->data + PACKET_IP_AT, ip);
}

bool
packet_segment(const struct packet *p, size_t i, struct packet *segment,
    unsigned char data[PACKET_SEGMENT_MAX])
{
	struct virtio_net_hdr card = { .flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
	    .csum_offset = offsetof(struct tcphdr, check) };
	size_t head = p->len - p->payload, from = i * p->mss, len, tcp_at;
	unsigned char *ip_bytes = data + PACKET_IP_AT;
	struct iphdr ip;
	struct tcphdr tcp;

	if (from >= p->payload)
		return false;
	len = p->payload - from < p->mss ? p->payload - from : p->mss;
	memcpy(data, p->data, head);
	memcpy(data + head, p->data + head + from, len);

	memcpy(&ip, ip_bytes, sizeof(ip));
	tcp_at = PACKET_IP_AT + 4U * ip.ihl;
	ip.tot_len = htons((uint16_t)(head + len - PACKET_IP_AT));
	ip.id = htons((uint16_t)(ntohs(ip.id) + i));
	put_header(ip_bytes, ip);

	memcpy(&tcp, data + tcp_at, sizeof(tcp));
	tcp.seq = htonl(ntohl(tcp.seq) + (uint32_t)from);
	if (from > 0)
		tcp.th_flags &= (uint8_t)~TH_CWR;
	if (from + len < p->payload)
		tcp.th_flags &= (uint8_t)~(TH_FIN | TH_PUSH);
	/* The card expects the sum of the pseudo header there. */
	tcp.check = sum_of(IPPROTO_TCP + head + len - tcp_at,
	    ip_bytes + offsetof(struct iphdr, saddr), 2 * sizeof(ip.saddr));
	memcpy(data + tcp_at, &tcp, sizeof(tcp));

	card.csum_start = (uint16_t)(tcp_at - PACKET_ETHER_AT);
	memcpy(data, &card, sizeof(card));
	return packet_parse(segment, data, head + len);
}
