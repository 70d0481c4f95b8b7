/*
 * tap_sockets: receive and send Ethernet frames on the packet sockets of the
 * hub.
 *
 * Nothing holds a sender back while partsim waits for a processor, and the
 * buffer of a socket is limited by rmem_max, often to six large frames.  A
 * receive ring has no such limit.  All slots of a ring have one size, so there
 * are rings for small, medium and large frames, merged by time of arrival.
 *
 * Source:  packet(7); Documentation/networking/packet_mmap.rst of Linux.
 */

#include <sys/mman.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"

#define BLOCK		65536U
#define CROWDED_PART	8		/* A ring is crowded at 1/8 full. */
/* The most bytes that a slot has before its frame. */
#define SLOT_HEAD	128U

static const struct {
	unsigned int size, cnt;
} slots[HOST_TAPS] = { { 2048, 4096 }, { 16384, 512 }, { BLOCK, 256 } };

struct ring {
	int fd;
	/* The size and number of the slots, and the next one to read. */
	unsigned int size, cnt, next;
	/* The lengths of the frames that it takes. */
	unsigned int min_len, max_len;
	unsigned char *map;		/* The mapped slots, or NULL. */
	int error;
};

struct tap {
	struct ring rings[HOST_TAPS];
	struct ring *peeked;
};

static int
set_packet_option(int fd, int option, int value)
{
	return setsockopt(fd, SOL_PACKET, option, &value, sizeof(value));
}

static void *
open_ring(void *arg)
{
	struct ring *ring = arg;
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0),
		BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, ring->min_len, 0, 2),
		BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, ring->max_len, 1, 0),
		BPF_STMT(BPF_RET | BPF_K, BLOCK),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	struct sock_fprog filter = { sizeof(code) / sizeof(code[0]), code };
	struct tpacket_req req = { BLOCK, ring->size * ring->cnt / BLOCK,
	    ring->size, ring->cnt };
	struct sockaddr_ll all = { .sll_family = AF_PACKET,
	    .sll_protocol = htons(ETH_P_IP) };
	void *map;

	if (set_packet_option(ring->fd, PACKET_VERSION, TPACKET_V2) == -1 ||
	    set_packet_option(ring->fd, PACKET_VNET_HDR, 1) == -1 ||
	    set_packet_option(ring->fd, PACKET_QDISC_BYPASS, 1) == -1 ||
	    setsockopt(ring->fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter,
	    sizeof(filter)) == -1 || setsockopt(ring->fd, SOL_PACKET,
	    PACKET_RX_RING, &req, sizeof(req)) == -1 ||
	    bind(ring->fd, (struct sockaddr *)&all, sizeof(all)) == -1 ||
	    (map = mmap(NULL, (size_t)ring->size * ring->cnt,
	    PROT_READ | PROT_WRITE, MAP_SHARED, ring->fd, 0)) == MAP_FAILED) {
		ring->error = errno;
		return NULL;
	}
	(void)madvise(map, (size_t)ring->size * ring->cnt, MADV_DONTFORK);
	ring->map = map;
	return NULL;
}

static void *
close_ring(void *arg)
{
	struct ring *ring = arg;

	if (ring->map != NULL)
		(void)munmap(ring->map, (size_t)ring->size * ring->cnt);
	close(ring->fd);
	return NULL;
}

/*
 * The kernel takes about 20 ms to open or close a ring, so use a thread for
 * each.
 */
static void
run_on_all_rings(struct tap *tap, void *(*task)(void *ring))
{
	pthread_t threads[HOST_TAPS];
	int cnt = 0;

	for (int i = 0; i < HOST_TAPS; i++)
		if (pthread_create(&threads[cnt], NULL, task,
		    &tap->rings[i]) == 0)
			cnt++;
		else
			(void)task(&tap->rings[i]);
	while (cnt > 0)
		(void)pthread_join(threads[--cnt], NULL);
}

struct tap *
tap_open(const int fds[HOST_TAPS])
{
	struct tap *tap = calloc(1, sizeof(*tap));
	int error;

	if (tap == NULL) {
		for (int i = 0; i < HOST_TAPS; i++)
			close(fds[i]);
		return NULL;
	}
	for (int i = 0; i < HOST_TAPS; i++)
		tap->rings[i] = (struct ring){ .fd = fds[i],
		    .size = slots[i].size, .cnt = slots[i].cnt,
		    .max_len = slots[i].size - SLOT_HEAD, .min_len = i > 0 ?
		    tap->rings[i - 1].max_len + 1 : 0 };
	run_on_all_rings(tap, open_ring);
	for (int i = 0; i < HOST_TAPS; i++)
		if ((error = tap->rings[i].error) != 0) {
			tap_close(tap);
			errno = error;
			return NULL;
		}
	return tap;
}

void
tap_close(struct tap *tap)
{
	if (tap != NULL)
		run_on_all_rings(tap, close_ring);
	free(tap);
}

static struct tpacket2_hdr *
get_slot(const struct ring *ring, unsigned int ahead)
{
	return (void *)(ring->map +
	    (size_t)((ring->next + ahead) % ring->cnt) * ring->size);
}

static bool
slot_has_frame(const struct tpacket2_hdr *header)
{
	return __atomic_load_n(&header->tp_status,
	    __ATOMIC_ACQUIRE) & TP_STATUS_USER;
}

bool
tap_peek(struct tap *tap, struct tap_frame *frame)
{
	struct tpacket2_hdr *oldest = NULL, *header;
	const struct sockaddr_ll *from;

	/*
	 * After finding a frame, check the other rings again: an older frame
	 * may have appeared meanwhile.
	 */
	for (int i = 0, left = HOST_TAPS; left-- > 0; i = (i + 1) % HOST_TAPS) {
		header = get_slot(&tap->rings[i], 0);
		if (slot_has_frame(header) && (oldest == NULL ||
		    (header->tp_sec != oldest->tp_sec ?
		    header->tp_sec < oldest->tp_sec :
		    header->tp_nsec < oldest->tp_nsec))) {
			oldest = header;
			tap->peeked = &tap->rings[i];
			left = HOST_TAPS - 1;
		}
	}
	if (oldest == NULL)
		return false;
	from = (const void *)(oldest + 1);
	frame->from = (unsigned int)(from->sll_ifindex - HOST_PORT(0));
	frame->data = (unsigned char *)oldest + oldest->tp_mac -
	    PACKET_ETHER_AT;
	frame->len = oldest->tp_snaplen + PACKET_ETHER_AT;
	return true;
}

void
tap_release_frame(struct tap *tap)
{
	struct ring *ring = tap->peeked;

	__atomic_store_n(&get_slot(ring, 0)->tp_status, TP_STATUS_KERNEL,
	    __ATOMIC_RELEASE);
	ring->next = (ring->next + 1) % ring->cnt;
}

bool
tap_has_backlog(const struct tap *tap)
{
	for (int i = 0; i < HOST_TAPS; i++)
		if (slot_has_frame(get_slot(&tap->rings[i],
		    tap->rings[i].cnt / CROWDED_PART)))
			return true;
	return false;
}

uint64_t
tap_count_dropped(const struct tap *tap)
{
	struct tpacket_stats stats;
	socklen_t len = sizeof(stats);
	uint64_t sum = 0;

	for (int i = 0; i < HOST_TAPS; i++)
		if (getsockopt(tap->rings[i].fd, SOL_PACKET, PACKET_STATISTICS,
		    &stats, &len) == 0)
			sum += stats.tp_drops;
	return sum;
}

int
tap_send(const struct tap *tap, unsigned int to, const struct packet *packet)
{
	const unsigned char mac[] = HOST_MAC(to);
	struct sockaddr_ll port = { .sll_family = AF_PACKET,
	    .sll_protocol = htons(ETH_P_IP), .sll_ifindex = HOST_PORT(to) };

	/*
	 * Hosts use no ARP, so the sender did not know the receiver's MAC
	 * address.
	 */
	memcpy(packet->data + PACKET_ETHER_AT, mac, sizeof(mac));
	return sendto(tap->rings[0].fd, packet->data, packet->len, 0,
	    (struct sockaddr *)&port, sizeof(port)) == -1 ? -1 : 0;
}
