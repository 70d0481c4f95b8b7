/* options: the parsed command line, which every verb receives. */
#ifndef CMD_RAFTCTL_BASE_OPTIONS_H
#define CMD_RAFTCTL_BASE_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/cli/record_framing.h"
#include "lib/raft/tls.h"

#define CTL_TRY_RUN	"for a shell with a trial cluster, type: raftctl run"

struct options {
	const char *dir;	/* The argument of -C. */
	bool by_address;	/* dir is a list of node addresses. */
	uint64_t id;		/* The only node to ask (-i), or 0 for any. */
	const char *consistency, *password_file;
	/* The user to log in as, or NULL for the default. */
	const char *user;
	struct tls_files tls;
	int64_t wait_ns;	/* How long a request is retried (-W). */
	/*
	 * This time is added to wait_ns once a write may have been applied.  It
	 * is 0 if the user gave -W.
	 */
	int64_t overtime_ns;
	bool quiet, verbose;

	/* The remaining options belong to single verbs. */
	const char *fence, *old_value, *value, *lost;
	int64_t ttl_ns;		/* The time to live, or 0 without -t. */
	int64_t election_ns;	/* The election timeout, or 0 without -e. */
	uint64_t rev, count;
	int busy_status;
	bool has_rev, absent, follow, long_format, json, yes, hold, metrics,
	    plain;
	bool check, prefix, all;
	/* How input and output records are separated. */
	struct frame framing;
};

struct client;

/*
 * The function of a verb gets its operands, and returns the exit status.  The
 * client is NULL for a verb that does not talk to nodes.
 */
typedef int verb_fn(struct client *client, const struct options *opt, int argc,
    char *argv[]);

#endif /* CMD_RAFTCTL_BASE_OPTIONS_H */
