/* netctl/client: replies are read whole, however their bytes arrive. */

#include "lib/netctl/client.h"

#include <sys/socket.h>

#include "tap.h"

static struct netctl_client client;
static struct netctl_reply reply;
static int net;

static int
receive_after(const char *bytes)
{
	if (write(net, bytes, strlen(bytes)) == -1)
		tap_bail("write");
	return netctl_receive(&client, &reply, mono_now());
}

static void
test_replies(void)
{
	is_err(receive_after(" ok\n  two"), ETIMEDOUT, "half of a body waits");
	is_err(receive_after("\nok lin"), ETIMEDOUT, "half of an end waits");
	is_int(receive_after("es=2\nerr 66 no node\n"), 0, "the rest ends it");
	is_str(reply.body, "ok\n two\n", "each line loses one blank");
	is_str(reply.text, "lines=2", "the words after ok");
	is_int(receive_after(""), 0, "a second reply was kept");
	is_int(reply.status, 66, "its status");
	is_str(reply.text, "no node", "its message");
	is_str(reply.body, "", "it has no body");
	is_err(receive_after("hello\n"), EPROTO, "another server");
	close(net);
	is_err(netctl_ask(&client, "heal", &reply, MONO_NEVER), EPIPE,
	    "a net that has ended");
}

static void
test_numbers(void)
{
	uint64_t number = 0;

	ok(netctl_find_number("ab=1 bc=2 b=3", "b", &number), "a whole name");
	is_uint(number, 3, "its number");
	ok(!netctl_find_number("b=x b", "b", &number), "no number");
}

int
main(void)
{
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == -1)
		tap_bail("socketpair");
	client.fd = pair[0];
	net = pair[1];
	test_replies();
	test_numbers();
	netctl_close(&client);
	return tap_end();
}
