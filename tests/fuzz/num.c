/*
 * num: text as every small word that a user, a file or a peer may write: a
 * number, duration, size, rate, probability, delimiter, address, node.  Plain
 * numbers are those of strtoull(3); a duration or a size that is printed is
 * read again as the same, but for the decimals that were not printed.
 *
 * Words:   lib/base/num.c lib/netctl/parse_word.c lib/os/sock_tcp.c
 */

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "lib/base/num.h"
#include "lib/cli/record_framing.h"
#include "lib/netctl/netctl.h"
#include "lib/os/sock.h"
#include "lib/raft/cluster_file.h"

static void
number(const char *text)
{
	bool digits = isdigit((unsigned char)text[0]);
	unsigned long long want;
	uint64_t v = 0;
	char *end;

	errno = 0;
	want = strtoull(text, &end, 10);
	if (digits && *end == '\0' && errno == 0)
		must(num_u64(text, 0, UINT64_MAX, &v) == 0 && v == want);
	else
		must(num_u64(text, 0, UINT64_MAX, &v) == -1 &&
		    (errno == ERANGE || errno == EINVAL));
}

/* At most a tenth, or a tenth of the unit, is lost. */
static void
near(uint64_t v, uint64_t again)
{
	must(again <= v && v - again <= v / 10);
}

static void
amounts(const char *text)
{
	char print[24];
	int64_t ns, ns2;
	uint64_t n, n2;
	double p;

	if (num_duration(text, &ns) == 0) {
		must(ns >= 0);
		must(num_duration(num_format_duration(ns, print,
		    sizeof(print)), &ns2) == 0);
		if (ns >= NUM_NS_PER_US)
			near((uint64_t)ns, (uint64_t)ns2);
	}
	if (num_size(text, &n) == 0) {
		must(n <= INT64_MAX);
		must(num_size(num_format_size(n, print, sizeof(print)),
		    &n2) == 0);
		near(n, n2);
	}
	if (netctl_parse_rate(text, &n) == 0)
		must(n > 0);
	if (netctl_parse_probability(text, &p) == 0)
		must(p >= 0 && p <= 1);
}

static void
names(const char *text)
{
	char address[CLUSTER_ADDRESS_MAX];
	unsigned char delim;
	struct frame f;
	uint64_t id;

	if (cluster_parse_id(text, &id) == 0)
		must(id > 0 && id <= CLUSTER_ID_MAX);
	if (cluster_parse_member(text, &id, address) == 0)
		must(id > 0 && id <= CLUSTER_ID_MAX &&
		    (address[0] == '\0' || sock_tcp_is_valid_address(address)));
	must(num_parse_delimiter(text, &delim) ==
	    frame_set_from_option(&f, 'd', text));
	if (netctl_is_node_name(text))
		must(strlen(text) <= NETCTL_NAME_MAX &&
		    netctl_is_socket_name(text));
	(void)sock_tcp_is_valid_address(text);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text;

	must((text = malloc(size + 1)) != NULL);
	if (size > 0)
		memcpy(text, data, size);
	text[size] = '\0';
	number(text);
	amounts(text);
	names(text);
	free(text);
	return 0;
}
