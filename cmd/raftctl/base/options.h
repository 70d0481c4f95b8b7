/* options: what the command line asked for; see raftctl(1). */
#ifndef CMD_RAFTCTL_BASE_OPTIONS_H
#define CMD_RAFTCTL_BASE_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/cli/frame.h"
#include "lib/raft/tls.h"

#define CTL_TRY_RUN	"for a shell with a trial cluster, type: raftctl run"

struct options {
	const char *dir;	/* or tcp:HOST:PORT,... */
	bool by_address;		/* dir is such a list of addresses */
	uint64_t id;		/* -i: only this node; 0: any */
	const char *consistency, *password_file;
	const char *user;	/* whose password that is; NULL: default */
	struct tls_files tls;
	int64_t wait_ns;
	int64_t overtime_ns;	/* longer, when a write may be done; 0 with -W */
	bool quiet, verbose;

	/* options of verbs */
	const char *fence, *old_value, *value, *lost;
	int64_t ttl_ns;		/* 0: none */
	int64_t election_ns;	/* 0: the default */
	uint64_t rev, count;
	int busy_status;
	bool has_rev, absent, follow, long_format, json, yes, hold, metrics,
	    plain;
	bool check, prefix, all;
	struct frame framing;	/* of records, read or written */
};

struct client;

/* A verb: gets its operands, and returns the exit status. */
typedef int verb_fn(struct client *client, const struct options *opt, int argc,
    char *argv[]);

#endif /* CMD_RAFTCTL_BASE_OPTIONS_H */
