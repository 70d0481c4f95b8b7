/*
 * connection_greeting: the state machine that connects to a node and logs in.
 */

#include "connection_greeting.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/quote.h"
#include "lib/os/sock.h"
#include "lib/raft/hello.h"
#include "lib/raft/password.h"

#define TCP_STEP_NS	NUM_NS_PER_S

/* --- secrets ------------------------------------------------------------- */

static bool
is_regular_file(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

/*
 * Return the password, or NULL if it cannot be read.  A regular file is reread,
 * because the password may change while we run.  Other files are read only
 * once: a second read could block, and in a lock's guardian, /dev/fd/N may be
 * another pipe.
 */
static const char *
read_password(struct client *client)
{
	static char password[PASSWORD_MAX];
	char newest[PASSWORD_MAX];

	if ((password[0] == '\0' || is_regular_file(client->password_file)) &&
	    password_read(client->password_file, newest) == 0) {
		(void)strlcpy(password, newest, sizeof(password));
	} else if (password[0] == '\0') {
		int status = errno == EBADMSG ? EX_DATAERR : exit_status(errno);

		refusal_record(client, status, "%s: %s", client->password_file,
		    password_strerror(errno));
		return NULL;
	}
	return password;
}

/* Were TLS files given, and are all of them regular files? */
static bool
can_reread_tls_files(const struct tls_files *files)
{
	const char *paths[] = { files->cert, files->key, files->ca };

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
		if (paths[i] != NULL && !is_regular_file(paths[i]))
			return false;
	return files->cert != NULL || files->ca != NULL;
}

/*
 * Reload the certificates if possible, since they may be renewed while we run.
 */
static bool
load_certificates(struct client *client)
{
	const struct tls_files *files = &client->tls;
	static bool loaded;

	if (!loaded || can_reread_tls_files(files))
		loaded = tls_load_certificates(files, false) == 0 || loaded;
	if (!loaded)
		refusal_record(client, EX_CONFIG, "%s", tls_last_error());
	return loaded;
}

static bool
load_peer_keys(struct client *client)
{
	if (endpoint_read_peer_keys(client))
		return true;
	refusal_record(client, errno == EACCES ? EX_NOPERM : EX_CONFIG,
	    "%s/n%" PRIu64 "/data/" CLUSTER_KEYS ": %s", client->dir,
	    client->local_file.id, keys_strerror(errno));
	return false;
}

/* --- what each step sends ------------------------------------------------ */

static bool
is_tcp(const struct greeting *greeting)
{
	return greeting->endpoint.address[0] != '\0';
}

static bool
is_step_needed(const struct client *client, const struct greeting *greeting)
{
	switch (greeting->step) {
	case GREETING_TLS:
		return greeting->link->tls != NULL;
	case GREETING_PASSWORD:
		return is_tcp(greeting) && !greeting->endpoint.is_peer_port &&
		    client->password_file != NULL;
	case GREETING_PING:
		/* TCP alone is slow to reveal that a node is gone. */
		return is_tcp(greeting) || greeting->must_ping;
	case GREETING_IDENTITY:
		/* With -i, check which node an address leads to. */
		return client->id != 0 && greeting->endpoint.id == 0;
	case GREETING_CONSISTENCY:
		return client->consistency != NULL;
	default:
		return true;
	}
}

static bool
send_password(struct client *client, struct greeting *greeting)
{
	const char *password = read_password(client);

	if (password == NULL)
		return false;
	if (client->user != NULL)
		link_send_command(greeting->link, "AUTH %s %s", client->user,
		    password);
	else
		link_send_command(greeting->link, "AUTH %s", password);
	return true;
}

/* On a peer port, a hello message must identify us before any command. */
static void
send_ping(const struct client *client, struct greeting *greeting)
{
	struct hello fields = { client->local_file.name, client->local_file.id,
	    greeting->endpoint.id, HELLO_CLIENT };
	unsigned char hello[HELLO_LEN];

	if (greeting->endpoint.is_peer_port) {
		hello_encode(&fields, hello);
		(void)link_write(greeting->link, hello, sizeof(hello));
	}
	link_send_command(greeting->link, "PING");
}

/* Send the next step's command.  A failed write shows in the link's state. */
static void
begin_next_step(struct client *client, struct greeting *greeting)
{
	do
		greeting->step++;
	while (!is_step_needed(client, greeting));
	greeting->event =
	    (struct pollfd){ .fd = greeting->link->fd, .events = POLLIN };
	greeting->due = mono_after(greeting->step_ns);
	if (greeting->step == GREETING_PASSWORD &&
	    !send_password(client, greeting))
		greeting->step = GREETING_FAILED;
	else if (greeting->step == GREETING_PING)
		send_ping(client, greeting);
	else if (greeting->step == GREETING_IDENTITY)
		link_send_command(greeting->link, "INFO");
	else if (greeting->step == GREETING_CONSISTENCY)
		link_send_command(greeting->link, "READCONSISTENCY %s",
		    client->consistency);
}

/* --- what ends a step ---------------------------------------------------- */

static void
record_failure_hint(struct client *client, const struct greeting *greeting,
    const char *why)
{
	(void)snprintf(client->hint, sizeof(client->hint), " (%s: %s)",
	    greeting->name, why);
}

static void
fail_after_link_error(struct client *client, struct greeting *greeting)
{
	if (greeting->link->state == LINK_BAD_TLS)
		refusal_record(client, EX_NOPERM, "%s: %s", greeting->name,
		    tls_last_error());
	if (greeting->link->state == LINK_CLOSED &&
	    greeting->endpoint.is_peer_port)
		record_failure_hint(client, greeting, "it hangs up; only one "
		    "side may have a key, or it is of another cluster");
	greeting->step = GREETING_FAILED;
}

static void
begin_tls(const struct client *client, struct greeting *greeting)
{
	char address[CLUSTER_ADDRESS_MAX], host[SOCK_ADDRESS_MAX];

	if (endpoint_tls_to_tcp(greeting->endpoint.address, address)) {
		(void)sock_tcp_split(address, host);
		link_start_tls(greeting->link, tls_connect_host(host));
	} else if (greeting->endpoint.is_peer_port &&
	    keys_get_outgoing(&client->keys) != NULL) {
		link_start_tls(greeting->link,
		    tls_connect_peer(keys_get_outgoing(&client->keys)));
	}
}

static void
advance_dial(struct client *client, struct greeting *greeting)
{
	enum dial_state state = dial_advance(&greeting->dial);

	greeting->event = greeting->dial.event;
	greeting->due = greeting->dial.due;
	if (state == DIAL_RESOLVING || state == DIAL_CONNECTING)
		return;
	if (state == DIAL_DONE)
		greeting->link = link_open(greeting->event.fd);
	if (greeting->link == NULL) {
		client->has_dns_timeout |= greeting->dial.name.unanswered;
		if (greeting->dial.name.why != NULL)
			record_failure_hint(client, greeting,
			    greeting->dial.name.why);
		greeting->step = GREETING_FAILED;
		return;
	}
	link_set_timeout(greeting->link, greeting->step_ns);
	begin_tls(client, greeting);
	begin_next_step(client, greeting);
}

/* Does this INFO come from the node that -i names? */
static bool
is_requested_node(const struct client *client, const redisReply *info)
{
	char line[32];

	(void)snprintf(line, sizeof(line), "\nid:n%" PRIu64 "\r", client->id);
	return info->type == REDIS_REPLY_STRING &&
	    strstr(info->str, line) != NULL;
}

/* Return true if the reply lets the greeting go on to its next step. */
static bool
is_step_reply_accepted(struct client *client, const struct greeting *greeting,
    const redisReply *reply)
{
	if (reply_is_error(reply, "WRONGPASS")) {
		refusal_record(client, EX_NOPERM,
		    "%s: the password in %s is wrong for the user %s",
		    greeting->name, client->password_file,
		    client->user != NULL ? client->user : "default");
		return false;
	}
	/* Any other error of AUTH means that the node needs no password. */
	if (greeting->step == GREETING_PASSWORD)
		return true;
	if (reply_is_error(reply, "NOAUTH"))
		refusal_record(client, EX_NOPERM, "%s: this node asks for a "
		    "password; see --password-file", greeting->name);
	if (greeting->step == GREETING_IDENTITY)
		return is_requested_node(client, reply);
	return reply->type == REDIS_REPLY_STATUS;
}

/*
 * Accept a reply even after the step's deadline, since we may have read it
 * late.
 */
static void
read_step_reply(struct client *client, struct greeting *greeting)
{
	bool is_late = mono_passed(greeting->due);
	redisReply *reply = link_poll_reply(greeting->link);
	bool is_good = greeting->link->state == LINK_GOOD;

	reply = refusal_record_from_reply(client, greeting->link,
	    greeting->name, reply);
	if (reply != NULL && greeting->step != GREETING_TLS) {
		if (is_step_reply_accepted(client, greeting, reply))
			begin_next_step(client, greeting);
		else
			greeting->step = GREETING_FAILED;
	} else if (is_good && greeting->step == GREETING_TLS &&
	    tls_is_ready(greeting->link->tls)) {
		begin_next_step(client, greeting);
	} else if (!is_good || is_late) {
		fail_after_link_error(client, greeting);
	}
	freeReplyObject(reply);
}

void
greeting_advance(struct client *client, struct greeting *greeting)
{
	while (greeting->step < GREETING_DONE) {
		enum greeting_step before = greeting->step;

		if (greeting->step == GREETING_DIAL)
			advance_dial(client, greeting);
		else
			read_step_reply(client, greeting);
		if (greeting->step == before)
			return;
	}
}

/* --- beginning and end --------------------------------------------------- */

static bool
begin_tcp_greeting(struct client *client, struct greeting *greeting)
{
	char address[CLUSTER_ADDRESS_MAX];
	bool uses_tls =
	    endpoint_tls_to_tcp(greeting->endpoint.address, address);

	(void)strlcpy(greeting->name, greeting->endpoint.address,
	    sizeof(greeting->name));
	if (uses_tls && !load_certificates(client))
		return false;
	if (greeting->endpoint.is_peer_port && !load_peer_keys(client))
		return false;
	greeting->step = GREETING_DIAL;
	greeting->step_ns = MIN(greeting->step_ns, TCP_STEP_NS);
	dial_begin(&greeting->dial, address, greeting->endpoint.ip_index,
	    greeting->step_ns);
	return true;
}

static int
connect_unix_socket(const struct client *client,
    const struct endpoint *endpoint)
{
	char path[PATH_MAX];

	if (client->by_address) {
		errno = ENOENT;
		return -1;
	}
	if (snprintf(path, sizeof(path), "%s/n%" PRIu64 "/client", client->dir,
	    endpoint->id) >= (int)sizeof(path))
		errc(EX_CANTCREAT, ENAMETOOLONG, "%s", client->dir);
	return sock_connect(path);
}

/*
 * Users may not expect that raftctl init starts no node.  errno is preserved.
 */
static void
hint_if_never_started(struct client *client, const struct greeting *greeting)
{
	struct cluster cluster;
	int errnum = errno;

	if (cluster_read(client->dir, greeting->endpoint.id, &cluster) == 0 &&
	    cluster.state == CLUSTER_NEW)
		(void)snprintf(client->hint, sizeof(client->hint),
		    " (%s has never run; start each node, as in: "
		    "raftnode -C %s -i %" PRIu64 " &)", greeting->name,
		    quote_word(client->dir), greeting->endpoint.id);
	errno = errnum;
}

static bool
begin_unix_greeting(struct client *client, struct greeting *greeting)
{
	(void)snprintf(greeting->name, sizeof(greeting->name), "n%" PRIu64,
	    greeting->endpoint.id);
	greeting->link =
	    link_open(connect_unix_socket(client, &greeting->endpoint));
	if (greeting->link == NULL) {
		if (errno == EACCES)
			refusal_record_wrong_owner(client);
		else if (errno == ENOENT && !client->by_address)
			hint_if_never_started(client, greeting);
		return false;
	}
	link_set_timeout(greeting->link, greeting->step_ns);
	greeting->step = GREETING_DIAL;
	begin_next_step(client, greeting);
	return true;
}

bool
greeting_begin(struct client *client, struct greeting *greeting,
    const struct endpoint *endpoint, int64_t timeout_ns, bool must_ping)
{
	*greeting = (struct greeting){ .step = GREETING_FAILED,
	    .endpoint = *endpoint, .step_ns = timeout_ns,
	    .must_ping = must_ping };
	if (is_tcp(greeting))
		return begin_tcp_greeting(client, greeting);
	return begin_unix_greeting(client, greeting);
}

void
greeting_close(struct greeting *greeting)
{
	dial_cancel(&greeting->dial);
	link_close(greeting->link);
	greeting->link = NULL;
	greeting->step = GREETING_FAILED;
}
