/* dial: look up a host name, and divide the time among its IP addresses. */

#include "dial.h"

#include <sys/param.h>

#include <string.h>
#include <unistd.h>

#include "lib/base/num.h"

/* If a new lookup takes longer than this, the cached addresses are used. */
#define REFRESH_NS	(50 * NUM_NS_PER_MS)

static void
begin_lookup(struct dial *dial, const char *address, int64_t timeout_ns)
{
	*dial = (struct dial){ .state = DIAL_RESOLVING };
	(void)strlcpy(dial->address, address, sizeof(dial->address));
	dns_cache_find(address, &dial->name);
	if (dial->name.places.cnt > 0)
		timeout_ns = MIN(timeout_ns, REFRESH_NS);
	dial->due = mono_after(timeout_ns);
}

static bool
has_lookup_ended(struct dial *dial)
{
	dns_cache_find(dial->address, &dial->name);
	dial->event.fd = dial->name.lookup_fd;
	dial->event.events = POLLIN;
	return dial->name.lookup_fd == -1 || mono_passed(dial->due);
}

void
dial_await_dns(const char *address, int64_t timeout_ns)
{
	struct dial dial;

	begin_lookup(&dial, address, timeout_ns);
	while (!has_lookup_ended(&dial))
		(void)poll(&dial.event, 1, mono_left_ms(dial.due));
}

void
dial_begin(struct dial *dial, const char *address, size_t first_ip,
    int64_t timeout_ns)
{
	/* Keep a quarter of the time for connecting after the lookup. */
	begin_lookup(dial, address, timeout_ns / 4 * 3);
	dial->first_ip = first_ip;
	dial->deadline = mono_after(timeout_ns);
}

static void
rotate_ip_addresses(struct sock_places *places, size_t first)
{
	struct sock_places found = *places;

	for (size_t i = 0; i < found.cnt; i++)
		places->list[i] = found.list[(first + i) % found.cnt];
}

static void
connect_to_next_ip(struct dial *dial)
{
	struct sock_places *places = &dial->name.places;
	int64_t ips_left;

	dial->event.fd = sock_tcp_connect(places);
	dial->event.events = POLLOUT;
	if (dial->event.fd == -1) {
		dial->state = DIAL_FAILED;
		return;
	}
	dial->state = DIAL_CONNECTING;
	ips_left = (int64_t)(places->cnt - places->tried) + 1;
	dial->due = mono_after(mono_left_ns(dial->deadline) / ips_left);
}

static void
finish_connect_or_try_next_ip(struct dial *dial)
{
	bool is_late = mono_passed(dial->due);
	bool has_ended = poll(&dial->event, 1, 0) == 1;

	if (has_ended && sock_tcp_connected(dial->event.fd)) {
		dial->state = DIAL_DONE;
	} else if (has_ended || is_late) {
		(void)close(dial->event.fd);
		connect_to_next_ip(dial);
	}
}

enum dial_state
dial_advance(struct dial *dial)
{
	if (dial->state == DIAL_RESOLVING && has_lookup_ended(dial)) {
		rotate_ip_addresses(&dial->name.places, dial->first_ip);
		connect_to_next_ip(dial);
	}
	if (dial->state == DIAL_CONNECTING)
		finish_connect_or_try_next_ip(dial);
	return dial->state;
}

void
dial_cancel(struct dial *dial)
{
	if (dial->state == DIAL_CONNECTING)
		(void)close(dial->event.fd);
	dial->state = DIAL_FAILED;
}
