/*
 * cluster_file: the file in a node's data directory that records its cluster,
 * its peers, and whether it has ever run.
 *
 * Source:  raft-wire(5), "The cluster file".
 * Layout:  DIR/nK/data/cluster has a few lines of text, and is replaced as a
 *          whole.  The parameter dir is always DIR.
 * Errors:  Functions return 0, or -1 with errno: ENOENT if the file is missing,
 *          EBADMSG if it is malformed, EEXIST if it exists already.
 */
#ifndef LIB_RAFT_CLUSTER_FILE_H
#define LIB_RAFT_CLUSTER_FILE_H

#include <stddef.h>
#include <stdint.h>

#define CLUSTER_NODES_MAX	32
#define CLUSTER_ID_MAX		UINT64_C(1000000)
/* A cluster's name has 32 hex digits. */
#define CLUSTER_NAME_LEN	32
#define CLUSTER_ADDRESS_MAX	80	/* This size includes the NUL. */
#define CLUSTER_FILE_MAX	8192
#define CLUSTER_KEYS		"peer-keys"	/* The name of the key file. */
/*
 * If a file of this name exists, the node must not start without its key file.
 */
#define CLUSTER_KEYED		"keyed"

enum cluster_state {
	CLUSTER_NEW,		/* init created the node; it has never run. */
	CLUSTER_JOINING,	/* member add created it; it has never run. */
	CLUSTER_STARTED,	/* The node has run, so its log must exist. */
	CLUSTER_RECOVERING,	/* recover chose it to be the only voter. */
	/* recover excluded it; it must not run again. */
	CLUSTER_RETIRED,
};

struct cluster {
	char name[CLUSTER_NAME_LEN + 1];
	uint64_t id;		/* The id of the node that owns the file. */
	enum cluster_state state;
	/*
	 * These are the initial voters, or all known members once the node has
	 * run.
	 */
	uint64_t voters[CLUSTER_NODES_MAX];
	size_t voters_cnt;
	/* An address is "tcp:HOST:PORT", or "" for a node on Unix sockets. */
	char address[CLUSTER_ADDRESS_MAX];	/* The node's own address. */
	char addresses[CLUSTER_NODES_MAX][CLUSTER_ADDRESS_MAX];
};

/* Parse a node name such as "3" or "n3".  Anything else fails with EINVAL. */
int	cluster_parse_id(const char *text, uint64_t *id);

/* Parse "n3" or "n3=tcp:HOST:PORT".  Anything else fails with EINVAL. */
int	cluster_parse_member(const char *text, uint64_t *id,
	    char address[CLUSTER_ADDRESS_MAX]);

#define CLUSTER_OWNER_LEN	64

/* Format the contents of the node's data/log/owner, and return their length. */
int	cluster_format_log_owner(const struct cluster *cluster,
    char text[CLUSTER_OWNER_LEN]);

/* Generate a random name for a new cluster. */
int	cluster_generate_name(char name[CLUSTER_NAME_LEN + 1]);

/* Read the cluster file of the node with this id. */
int	cluster_read(const char *dir, uint64_t id, struct cluster *cluster);

/*
 * Create the node's directories as needed, and a new cluster file.  keys is the
 * text of the key file, or "" if the user must supply that file, or NULL if the
 * node needs none.
 */
int	cluster_create_node_dir(const char *dir, const struct cluster *cluster,
    const char *keys);

/* Remove the files, and the directories if nothing else is in them. */
void	cluster_delete_node_dir(const char *dir, uint64_t id);

/* Replace the cluster file, and sync it to disk. */
int	cluster_write(const char *dir, const struct cluster *cluster);

/*
 * DIR/nK/data/term holds the term in which the node was added; without the
 * file, *term is 0.  The node must not start in an earlier term.  Otherwise it
 * could follow a deposed leader that mistakes it for a former member with the
 * same id.
 */
int	cluster_read_join_term(const char *dir, uint64_t id, uint64_t *term);
int	cluster_write_join_term(const char *dir, uint64_t id, uint64_t term);

/*
 * Read or write a small text file in DIR/nK/data.  Reading returns its length.
 */
int	cluster_read_data_file(const char *dir, uint64_t id, const char *name,
	    char text[CLUSTER_FILE_MAX]);
int	cluster_write_data_file(const char *dir, uint64_t id, const char *name,
	    const char *text);

#endif /* LIB_RAFT_CLUSTER_FILE_H */
