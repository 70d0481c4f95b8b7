/*
 * trust_store: the keys and the certificate of this node, and its log of
 * refusals.
 */
#ifndef CMD_RAFTNODE_NET_TRUST_STORE_H
#define CMD_RAFTNODE_NET_TRUST_STORE_H

#include "lib/raft/tls.h"

/*
 * Read the files.  The first call ends the process if it fails; a later one
 * logs the error, keeps what was read from that file before, and returns false.
 */
bool	trust_load(const char *dir, uint64_t id, const struct tls_files *files);

/* From now on, keys that admit plain peers fail to load, with this message. */
void	trust_forbid_plain(const char *why);

const struct keys	*trust_get_keys(void);
bool	trust_allows_plain_peers(void);
bool	trust_allows_plain_clients(void);

/*
 * Warn, unless the same event had the same cause a moment ago.  address may be
 * "".
 */
void	trust_log_refusal(const char *event, const char *why,
	    const char *address);

#endif /* CMD_RAFTNODE_NET_TRUST_STORE_H */
