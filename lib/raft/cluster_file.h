/*
 * cluster_file: who a node is: the small file in its data directory that says
 * which cluster it belongs to and whether it has ever run.
 *
 * Source:  raft-wire(5), "The cluster file".
 * Layout:  DIR/nK/data/cluster, a few lines of text; replaced as a whole.
 * Errors:  0, or -1 with errno: ENOENT there is none; EBADMSG it is not one;
 *          EEXIST there is one already.
 */
#ifndef LIB_RAFT_CLUSTER_FILE_H
#define LIB_RAFT_CLUSTER_FILE_H

#include <stddef.h>
#include <stdint.h>

#define CLUSTER_NODES_MAX	32
#define CLUSTER_ID_MAX		UINT64_C(1000000)
#define CLUSTER_NAME_LEN	32	/* hexadecimal digits of a cluster's id */
#define CLUSTER_ADDRESS_MAX	80	/* of an address, with its NUL */
#define CLUSTER_FILE_MAX	8192
#define CLUSTER_KEYS		"peer-keys"	/* See peer_keys.h */
#define CLUSTER_KEYED		"keyed"

enum cluster_state {
	CLUSTER_NEW,		/* made by init, never started */
	CLUSTER_JOINING,	/* made by member add, never started */
	CLUSTER_STARTED,	/* its log must be there */
	CLUSTER_RECOVERING,	/* chosen by recover: the only voter next */
	CLUSTER_RETIRED,	/* recover went on without it: never again */
};

struct cluster {
	char name[CLUSTER_NAME_LEN + 1];
	uint64_t id;		/* this node's */
	enum cluster_state state;
	/* The first voters; once it runs, all members that it knows. */
	uint64_t voters[CLUSTER_NODES_MAX];
	size_t voters_cnt;
	/* "tcp:HOST:PORT", or "": reached in the file system */
	char address[CLUSTER_ADDRESS_MAX];	/* this node's */
	char addresses[CLUSTER_NODES_MAX][CLUSTER_ADDRESS_MAX];
};

/* "3" or "n3": 0, or -1 with EINVAL. */
int	cluster_parse_id(const char *text, uint64_t *id);

/* "n3" or "n3=tcp:HOST:PORT".  0, or -1 with EINVAL. */
int	cluster_parse_member(const char *text, uint64_t *id,
	    char address[CLUSTER_ADDRESS_MAX]);

#define CLUSTER_OWNER_LEN	64

/* What the file data/log/owner of this node contains; returns its length. */
int	cluster_format_owner(const struct cluster *c,
    char text[CLUSTER_OWNER_LEN]);

/* A random name. */
int	cluster_generate_name(char name[CLUSTER_NAME_LEN + 1]);

/* dir is the cluster's directory; c->id names the node. */
int	cluster_read(const char *dir, uint64_t id, struct cluster *c);

/*
 * Make DIR/nK and DIR/nK/data as needed and a new file: EEXIST.  keys is the text of
 * the key file; "": the node needs one, but the user must bring it; NULL: it needs none.
 */
int	cluster_create(const char *dir, const struct cluster *c, const char *keys);

/* Remove the files, and the directories if nothing else is in them. */
void	cluster_delete(const char *dir, uint64_t id);

/* Replace the file, durably. */
int	cluster_write(const char *dir, const struct cluster *c);

/*
 * DIR/nK/data/term: the term in which the node was added.  It starts in no earlier
 * one, or it could follow a deposed leader that takes it for a former member with
 * its number.  Without the file, *term is 0.
 */
int	cluster_term_read(const char *dir, uint64_t id, uint64_t *term);
int	cluster_term_write(const char *dir, uint64_t id, uint64_t term);

/* Any small text file in DIR/nK/data.  Reading returns the length. */
int	cluster_file_read(const char *dir, uint64_t id, const char *name,
	    char text[CLUSTER_FILE_MAX]);
int	cluster_file_write(const char *dir, uint64_t id, const char *name,
	    const char *text);

#endif /* LIB_RAFT_CLUSTER_FILE_H */
