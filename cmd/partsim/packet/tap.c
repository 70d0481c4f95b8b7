/*
 * tap: frames from and to the hub.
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
#define SLOT_HEAD	128U		/* bytes before the frame, at most */

static const struct {
	unsigned int size, cnt;
} slots[HOST_TAPS] = { { 2048, 4096 }, { 16384, 512 }, { BLOCK, 256 } };

struct ring {
	int fd;
	unsigned int size, cnt, next;	/* of slots */
	unsigned int least, most;	/* bytes of its frames */
	unsigned char *map;		/* or NULL */
	int error;
};

struct tap {
	struct ring rings[HOST_TAPS];
	struct ring *peeked;
};

static int
set(int fd, int option, int value)
{
	return setsockopt(fd, SOL_PACKET, option, &value, sizeof(value));
}

static void *
ring_open(void *ring)
{
	struct ring *r = ring;
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0),
		BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, r->least, 0, 2),
		BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, r->most, 1, 0),
		BPF_STMT(BPF_RET | BPF_K, BLOCK),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	struct sock_fprog filter = { sizeof(code) / sizeof(code[0]), code };
	struct tpacket_req req = { BLOCK, r->size * r->cnt / BLOCK, r->size,
	    r->cnt };
	struct sockaddr_ll all = { .sll_family = AF_PACKET,
	    .sll_protocol = htons(ETH_P_IP) };
	void *map;

	if (set(r->fd, PACKET_VERSION, TPACKET_V2) == -1 ||
	    set(r->fd, PACKET_VNET_HDR, 1) == -1 ||
	    set(r->fd, PACKET_QDISC_BYPASS, 1) == -1 ||
	    setsockopt(r->fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter,
	    sizeof(filter)) == -1 || setsockopt(r->fd, SOL_PACKET,
	    PACKET_RX_RING, &req, sizeof(req)) == -1 ||
	    bind(r->fd, (struct sockaddr *)&all, sizeof(all)) == -1 ||
	    (map = mmap(NULL, (size_t)r->size * r->cnt, PROT_READ | PROT_WRITE,
	    MAP_SHARED, r->fd, 0)) == MAP_FAILED) {
		r->error = errno;
		return NULL;
	}
	(void)madvise(map, (size_t)r->size * r->cnt, MADV_DONTFORK);
	r->map = map;
	return NULL;
}

static void *
ring_close(void *ring)
{
	struct ring *r = ring;

	if (r->map != NULL)
		(void)munmap(r->map, (size_t)r->size * r->cnt);
	close(r->fd);
	return NULL;
}

/* Each ring makes the kernel wait for some 20 ms, so they wait together. */
static void
together(struct tap *t, void *(*job)(void *ring))
{
	pthread_t threads[HOST_TAPS];
	int cnt = 0;

	for (int i = 0; i < HOST_TAPS; i++)
		if (pthread_create(&threads[cnt], NULL, job, &t->rings[i]) == 0)
			cnt++;
		else
			(void)job(&t->rings[i]);
	while (cnt > 0)
		(void)pthread_join(threads[--cnt], NULL);
}

struct tap *
tap_open(const int fds[HOST_TAPS])
{
	struct tap *t = calloc(1, sizeof(*t));
	int error;

	if (t == NULL) {
		for (int i = 0; i < HOST_TAPS; i++)
			close(fds[i]);
		return NULL;
	}
	for (int i = 0; i < HOST_TAPS; i++)
		t->rings[i] = (struct ring){ .fd = fds[i], .size = slots[i].size,
		    .cnt = slots[i].cnt, .most = slots[i].size - SLOT_HEAD,
		    .least = i > 0 ? t->rings[i - 1].most + 1 : 0 };
	together(t, ring_open);
	for (int i = 0; i < HOST_TAPS; i++)
		if ((error = t->rings[i].error) != 0) {
			tap_close(t);
			errno = error;
			return NULL;
		}
	return t;
}

void
tap_close(struct tap *t)
{
	if (t != NULL)
		together(t, ring_close);
	free(t);
}

static struct tpacket2_hdr *
slot(const struct ring *r, unsigned int ahead)
{
	return (void *)(r->map + (size_t)((r->next + ahead) % r->cnt) * r->size);
}

static bool
is_filled(const struct tpacket2_hdr *h)
{
	return __atomic_load_n(&h->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER;
}

bool
tap_peek(struct tap *t, struct tap_frame *f)
{
	struct tpacket2_hdr *oldest = NULL, *h;
	const struct sockaddr_ll *from;

	/* After each find, look at the others: an older one may be there now. */
	for (int i = 0, left = HOST_TAPS; left-- > 0; i = (i + 1) % HOST_TAPS) {
		h = slot(&t->rings[i], 0);
		if (is_filled(h) && (oldest == NULL ||
		    (h->tp_sec != oldest->tp_sec ? h->tp_sec < oldest->tp_sec :
		    h->tp_nsec < oldest->tp_nsec))) {
			oldest = h;
			t->peeked = &t->rings[i];
			left = HOST_TAPS - 1;
		}
	}
	if (oldest == NULL)
		return false;
	from = (const void *)(oldest + 1);
	f->from = (unsigned int)(from->sll_ifindex - HOST_PORT(0));
	f->data = (unsigned char *)oldest + oldest->tp_mac - PACKET_ETHER_AT;
	f->len = oldest->tp_snaplen + PACKET_ETHER_AT;
	return true;
}

void
tap_release_frame(struct tap *t)
{
	struct ring *r = t->peeked;

	__atomic_store_n(&slot(r, 0)->tp_status, TP_STATUS_KERNEL,
	    __ATOMIC_RELEASE);
	r->next = (r->next + 1) % r->cnt;
}

bool
tap_is_crowded(const struct tap *t)
{
	for (int i = 0; i < HOST_TAPS; i++)
		if (is_filled(slot(&t->rings[i], t->rings[i].cnt / 8)))
			return true;
	return false;
}

uint64_t
tap_count_dropped(const struct tap *t)
{
	struct tpacket_stats stats;
	socklen_t len = sizeof(stats);
	uint64_t sum = 0;

	for (int i = 0; i < HOST_TAPS; i++)
		if (getsockopt(t->rings[i].fd, SOL_PACKET, PACKET_STATISTICS,
		    &stats, &len) == 0)
			sum += stats.tp_drops;
	return sum;
}

int
tap_send(const struct tap *t, unsigned int to, const struct packet *p)
{
	const unsigned char mac[] = HOST_MAC(to);
	struct sockaddr_ll port = { .sll_family = AF_PACKET,
	    .sll_protocol = htons(ETH_P_IP), .sll_ifindex = HOST_PORT(to) };

	/* Without ARP, the sender did not know the address. */
	memcpy(p->data + PACKET_ETHER_AT, mac, sizeof(mac));
	return sendto(t->rings[0].fd, p->data, p->len, 0,
	    (struct sockaddr *)&port, sizeof(port)) == -1 ? -1 : 0;
}
