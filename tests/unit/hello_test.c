/* hello and password: what nodes and clients must know of each other. */

#include "lib/raft/hello.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/raft/password.h"
#include "tap.h"

static void
test_hello(void)
{
	struct hello out = { "00112233445566778899aabbccddeeff", 2, 1,
	    HELLO_CLIENT }, in = { .cluster = out.cluster, .to = 1 };
	struct hello other = { "ff112233445566778899aabbccddeeff", 0, 1,
	    HELLO_ASK };
	unsigned char raw[HELLO_LEN];

	hello_encode(&out, raw);
	ok(hello_decode(raw, &in) == NULL, "understood");
	is_uint(in.from, 2, "from n2");
	is_int(in.kind, HELLO_CLIENT, "a client");
	is_str(hello_decode(raw, &other), "other_cluster", "another cluster");
	in.to = 3;
	is_str(hello_decode(raw, &in), "other_node", "n3 is not n1");
	in.to = 1;
	raw[12] = 4;
	is_str(hello_decode(raw, &in), "unknown_kind", "a later release");
	raw[12] = HELLO_RAFT;
	raw[32] = 1;
	is_str(hello_decode(raw, &in), "other_node", "from n1 itself");
	raw[8]++;
	is_str(hello_decode(raw, &in), "other_version", "another version");
	raw[0]++;
	is_str(hello_decode(raw, &in), "not_a_node", "something else");
}

static void
test_password(void)
{
	char path[] = "/tmp/hello_test.XXXXXX", got[PASSWORD_MAX];
	char big[PASSWORD_MAX + 1];
	int fd = mkstemp(path);

	if (fd == -1)
		tap_bail("set up");
	is_err(password_read(path, got), EBADMSG, "an empty file sets none");
	is_int(pwrite(fd, "open sesame\nmore\n", 17, 0), 17, "two lines");
	is_int(password_read(path, got), 0, "read");
	is_str(got, "open sesame", "the first one, without its newline");
	is_int(pwrite(fd, "open\r\n", 6, 0), 6, "saved with CR LF");
	is_int(password_read(path, got), 0, "read");
	is_str(got, "open", "without both");
	is_int(pwrite(fd, "o\0pen\n", 6, 0), 6, "with a NUL byte");
	is_err(password_read(path, got), EBADMSG, "does not end there");
	memset(big, 'x', sizeof(big));
	is_int(pwrite(fd, big, sizeof(big), 0), sizeof(big), "a long one");
	is_err(password_read(path, got), EBADMSG, "is not cut short");
	is_int(pwrite(fd, "\n", 1, PASSWORD_MAX - 1), 1, "a byte too long");
	is_err(password_read(path, got), EBADMSG, "is refused");
	is_int(pwrite(fd, "\r", 1, PASSWORD_MAX - 2), 1, "the longest, CR LF");
	is_int(password_read(path, got), 0, "is not");
	is_int(pwrite(fd, "\n", 1, 0), 1, "an empty line");
	is_err(password_read(path, got), EBADMSG, "sets none");
	(void)close(fd);
	(void)unlink(path);
	is_err(password_read(path, got), ENOENT, "no file");
}

int
main(void)
{
	test_hello();
	test_password();
	return tap_end();
}
