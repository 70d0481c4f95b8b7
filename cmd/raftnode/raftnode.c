/* raftnode: one node of a Raft cluster; see raftnode(8). */

#include <sys/resource.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/raftnode/script/script.h"
#include "cmd/raftnode/serve/serve.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/opt.h"
#include "lib/cli/std_streams.h"
#include "lib/os/sock.h"
#include "lib/service/log.h"
#include "lib/service/ready.h"

#define ELECTION_MIN_MS		10
#define ELECTION_MAX_MS		60000
#define SNAPSHOT_ENTRIES	8192
/* The time that a shutdown may spend on handing over. */
#define LEAVE_MS		2000
#define LISTENERS		4
#define HOW_TO_WRITE		"a node reads no input; to write, type: " \
			"raftctl put KEY VALUE"
#define HOW_TO_BEGIN	"name the cluster with -C or RAFT_DIR; to create " \
			"one, type: raftctl -C cluster init -n 3\n" \
			"For a shell with a trial cluster, type: " \
			"raftctl run\n" \
			"To write there, type: raftctl put KEY VALUE"

/* Options without a letter. */
enum { OPT_LAST = 256, OPT_PASSWORD, OPT_READY_FD, OPT_SNAPSHOT, OPT_BIND,
    OPT_TIMES, OPT_TLS_CA, OPT_TLS_CERT, OPT_TLS_KEY, OPT_USERS };

static const struct opt options[] = {
	OPT_HEADING("Which node"),
	{ 'C', "dir", "dir", "use the cluster in this directory" },
	{ 'i', "id", "id", "be this node" },

	OPT_HEADING("Clients over TCP"),
	{ 'a', "listen", "addr", "listen for clients at tcp:HOST:PORT too" },
	{ OPT_PASSWORD, "password-file", "file", "ask clients over TCP for the "
	    "password in this file" },
	{ OPT_USERS, "users", "file", "give clients over TCP the names, roles "
	    "and passwords in this file" },
	{ OPT_TLS_CERT, "tls-cert", "file",
	    "use TLS for -a, with this certificate" },
	{ OPT_TLS_KEY, "tls-key", "file",
	    "read its private key from this file" },
	{ OPT_TLS_CA, "tls-ca", "file",
	    "ask clients for a certificate from these authorities" },
	{ 'm', "master-name", "name",
	    "answer as Redis Sentinel does for a master of this name" },

	OPT_HEADING("Other nodes"),
	{ OPT_BIND, "bind", "addr", "listen for other nodes here, not at the "
	    "address that they call" },
	{ 'l', "links", NULL, "reach other nodes only through the links of "
	    "partsim(1)" },
	{ 'b', "heartbeat", "heartbeat", "send a heartbeat this often (50ms)" },
	{ 'e', "election", "election", "wait this long for the leader before "
	    "an election (300ms)" },

	OPT_HEADING("The disk"),
	{ 'r', "reserve", "reserve", "refuse data when less than this is free "
	    "on the disk (64M)" },
	{ OPT_SNAPSHOT, "snapshot-entries", "count", "take a snapshot after "
	    "this many log entries (8192)" },
	{ OPT_LAST, "last", NULL, "print where the log ends, and exit" },

	OPT_OTHERS,
	{ 'q', "quiet", NULL, "log only warnings and errors" },
	{ OPT_READY_FD, "ready-fd", "fd", "write a newline to this descriptor "
	    "once ready" },
	{ OPT_TIMES, "times", NULL, "begin each line of the log with the "
	    "time" },
	{ 'v', "verbose", NULL, "log everything that libraft tells" },
	{ 0, NULL, NULL, NULL }
};

static const struct opt_guess guesses[] = {
	{ "--peer* --join --members --nodes --bootstrap* --init* --config*",
	    "the members are set when the cluster is created: raftctl -C "
	    "cluster init -n 3, or init n1=tcp:HOST:PORT ..." },
	{ "--port --host --addr* --client* --http*",
	    "to serve clients over TCP, use --listen tcp:HOST:PORT" },
	{ NULL, NULL }
};

static const struct opt_set set = {
	.guesses = guesses,
	.options = options,
	.synopses = (const char *const[]){ "[-C dir] -i id [-lqv] [-a addr] "
	    "[-b heartbeat] [-e election] [-m name] [-r reserve] [--bind addr] "
	    "[--password-file file] [--ready-fd fd] [--snapshot-entries count] "
	    "[--times] [--tls-ca file] [--tls-cert file] [--tls-key file] "
	    "[--users file]",
	    "[-C dir] -i id --last", NULL },
	.about = "Run one node of a cluster that raftctl init has created. "
	    "Write to it with raftctl put. raftctl run starts a whole cluster "
	    "to try.",
	.examples = {
		"raftctl -C cluster init -n 3",
		"for i in 1 2 3; do raftnode -C cluster -i $i & done",
	},
	.page = "raftnode(8)",
};

static struct node node;
static struct listener {
	int fd;			/* -1 if this listener is not configured. */
	bool peers, tcp;
	uv_poll_t poll;
} listeners[LISTENERS];
static uv_timer_t stop_timer;
static int caught_signal;

static int64_t
parse_timeout_ms(void)
{
	int64_t ms = opt_duration(NUM_NS_PER_MS) / NUM_NS_PER_MS;

	if (ms > ELECTION_MAX_MS)
		opt_refuse("must be at most 1m");
	return ms;
}

/*
 * Check a TCP address, and suggest the prefix "tcp:" if only that is missing.
 */
static void
check_address(const char *option)
{
	char with_prefix[128];

	if (sock_tcp_is_valid_address(optarg))
		return;
	(void)snprintf(with_prefix, sizeof(with_prefix), "tcp:%s", optarg);
	if (sock_tcp_is_valid_address(with_prefix))
		errx(EX_USAGE, "%s %s: not " SOCK_TCP_FORM "; write %s", option,
		    optarg, with_prefix);
	errx(EX_USAGE, "%s %s: not " SOCK_TCP_FORM, option, optarg);
}

static void
apply_option(struct options *opts, int ch)
{
	switch (ch) {
	case 'a':
		check_address("--listen/-a");
		if (opts->listen != NULL && strcmp(opts->listen, optarg) != 0)
			warnx("%s is ignored: only the last -a counts",
			    opts->listen);
		opts->listen = optarg;
		break;
	case 'b':
		opts->heartbeat_ms = parse_timeout_ms();
		break;
	case OPT_BIND:
		check_address("--bind");
		opts->bind = optarg;
		break;
	case 'C':
		opts->dir = optarg;
		break;
	case 'e':
		opts->election_ms = parse_timeout_ms();
		break;
	case 'i':
		if (cluster_parse_id(optarg, &opts->id) == -1)
			opt_refuse("not a node name, such as n2");
		break;
	case 'l':
		opts->links = true;
		break;
	case 'm':
		opts->master_name = optarg;
		break;
	case OPT_LAST:
		opts->last = true;
		break;
	case OPT_PASSWORD:
		opts->password_file = optarg;
		break;
	case 'q':
		opts->quiet = true;
		break;
	case 'r':
		opts->reserve = opt_size(0, INT64_MAX);
		break;
	case OPT_READY_FD:
		opts->ready_fd = opt_descriptor();
		break;
	case OPT_SNAPSHOT:
		opts->snapshot_entries = (unsigned int)opt_number(16, 1000000);
		break;
	case OPT_TIMES:
		opts->times = true;
		log_show_times();
		break;
	case OPT_TLS_CA:
		opts->tls.ca = optarg;
		break;
	case OPT_TLS_CERT:
		opts->tls.cert = optarg;
		break;
	case OPT_TLS_KEY:
		opts->tls.key = optarg;
		break;
	case OPT_USERS:
		opts->users_file = optarg;
		break;
	case 'v':
		opts->verbose = true;
		break;
	}
}

static void
parse_command_line(struct options *opts, int argc, char *argv[])
{
	const char *dir = getenv("RAFT_DIR");
	int ch;

	if (dir != NULL && dir[0] != '\0')
		opts->dir = dir;
	while ((ch = opt_next(&set, argc, argv)) != -1)
		apply_option(opts, ch);
	if (optind < argc && opts->id == 0)
		opt_usage_because(&set, "%s: unexpected operand; %s",
		    argv[optind],
		    opts->dir == NULL ? HOW_TO_BEGIN : HOW_TO_WRITE);
	opt_check_operands(&set, argv + optind, 0, 0);
	if (opts->dir == NULL)
		opt_usage_because(&set, HOW_TO_BEGIN);
	if (opts->id == 0)
		opt_usage_because(&set, "name the node to run, as in -i 1; "
		    HOW_TO_WRITE);
	if (opts->tls.cert != NULL ? opts->listen == NULL :
	    opts->tls.key != NULL || opts->tls.ca != NULL)
		errx(EX_USAGE,
		    "TLS for clients needs both --listen and --tls-cert");
	if (opts->election_ms < ELECTION_MIN_MS ||
	    opts->heartbeat_ms * 2 > opts->election_ms)
		errx(EX_USAGE, "the election timeout must be at least 10ms, "
		    "and at least twice the heartbeat");
	if (opts->master_name != NULL && opts->listen == NULL)
		errx(EX_USAGE, "--master-name needs --listen");
}

/*
 * Warn a user at a terminal that piped input is not read.  Stay silent if the
 * pipe may carry a password or a key that an option reads.
 */
static void
warn_of_piped_input(const struct options *opts)
{
	bool may_be_read = opts->password_file != NULL ||
	    opts->users_file != NULL || opts->tls.cert != NULL;
	struct stat st;

	if (opts->quiet || opts->last || may_be_read || !isatty(STDERR_FILENO))
		return;
	if (fstat(STDIN_FILENO, &st) == 0 && S_ISFIFO(st.st_mode))
		warnx(HOW_TO_WRITE);
}

/* Without a key, the cluster's name opens the peer port, and INFO shows it. */
static void
require_peer_key_if_users_file(const struct node *n)
{
	if (n->options.users_file != NULL && n->disk.cluster.address[0] != '\0')
		trust_forbid_plain("--users: any user could get all rights at "
		    "a port for nodes that needs no key; see raft-machines(7)");
}

/* --- the loop ------------------------------------------------------------ */

static void
stop_node(uv_timer_t *t)
{
	(void)uv_timer_stop(t);
	for (int i = 0; i < LISTENERS; i++)
		if (listeners[i].fd != -1)
			(void)uv_poll_stop(&listeners[i].poll);
	serve_stop(&node);
}

static void
run_pending_after_poll(uv_check_t *h)
{
	(void)h;
	serve_run_pending(&node);
}

static void
run_pending_before_poll(uv_prepare_t *h)
{
	(void)h;
	serve_run_pending(&node);
	if (node.leaving && !node.closing && !serve_is_draining(&node))
		(void)uv_timer_start(&stop_timer, stop_node, 0, 0);
	node_update_stall_detection(&node);
}

static void
on_shutdown_signal(uv_signal_t *h, int sig)
{
	(void)h;
	if (node.leaving)
		_exit(128 + sig);
	log_info("closing signal=%d", sig);
	ready_notify_systemd("STOPPING=1");
	caught_signal = sig;
	serve_begin_shutdown(&node);
	(void)uv_timer_start(&stop_timer, stop_node, LEAVE_MS, 0);
}

static void
reload_credentials(uv_signal_t *h, int sig)
{
	bool good = trust_load(node.options.dir, node.options.id,
	    &node.options.tls);

	(void)h;
	(void)sig;
	stream_end_all_revoked();
	if (access_reload(&node) && good)
		log_info("reloaded peer_keys=%s",
		    keys_format_names(trust_get_keys()));
}

static void
accept_connections(uv_poll_t *h, int status, int events)
{
	const struct listener *listener = h->data;

	(void)events;
	if (status == 0 && listener->peers)
		peer_accept(&node.peers, listener->fd, listener->tcp);
	else if (status == 0)
		conn_accept(&node, listener->fd, listener->tcp);
}

static int
listen_on_unix(struct node *n, const char *name)
{
	char path[PATH_MAX];
	int fd;

	if (snprintf(path, sizeof(path), "%s/n%" PRIu64 "/%s", n->options.dir,
	    n->options.id, name) >= (int)sizeof(path))
		errc(EX_CANTCREAT, ENAMETOOLONG, "%s", n->options.dir);
	if ((fd = sock_listen(path, 0600)) == -1)
		err(errno == EADDRINUSE ? EX_TEMPFAIL : exit_status(errno),
		    "%s", path);
	return fd;
}

static int
listen_on_tcp(const char *address)
{
	struct sock_places places;
	const char *why;
	int fd;

	if (address == NULL || address[0] == '\0')
		return -1;
	if ((fd = sock_tcp_start_lookup(address)) == -1)
		err(EX_OSERR, "%s", address);
	if ((why = sock_tcp_await_lookup(fd, &places)) != NULL)
		errx(EX_TEMPFAIL, "%s: %s", address, why);
	(void)close(fd);
	if ((fd = sock_tcp_listen(&places)) == -1)
		err(errno == EADDRINUSE ? EX_TEMPFAIL : exit_status(errno),
		    "%s", address);
	/*
	 * Debian's /etc/hosts gives the machine's own name the address
	 * 127.0.1.1.
	 */
	if (sock_tcp_has_host_name(address) && sock_tcp_is_loopback(fd) &&
	    strstr(address, "localhost") == NULL)
		log_warn(
		    "loopback_name address=%s advice=\"other machines cannot "
		    "reach it; give 0.0.0.0 to --bind or --listen\"",
		    address);
	return fd;
}

static void
warn_of_unprotected_ports(const struct node *n, int clients, int peers)
{
	if (clients != -1 && !sock_tcp_is_loopback(clients) &&
	    !node_needs_password(n) && n->options.tls.ca == NULL)
		log_warn("no_password address=%s advice=\"anybody who reaches "
		    "it may do everything; see --password-file\"",
		    n->options.listen);
	if (peers != -1 && !sock_tcp_is_loopback(peers) &&
	    trust_allows_plain_peers())
		log_warn("plain_peers address=%s advice=\"callers need no key; "
		    "see raft-machines(7)\"",
		    n->disk.cluster.address);
}

/* Always listen on the Unix sockets, and on TCP if an address is configured. */
static void
start_listeners(struct node *n)
{
	const char *own = n->disk.cluster.address;

	if (n->options.bind != NULL && own[0] == '\0')
		errx(EX_USAGE, "--bind: n%" PRIu64 " has no TCP address",
		    n->options.id);
	listeners[0] = (struct listener){ .fd = listen_on_unix(n, "client") };
	listeners[1] = (struct listener){ .fd = listen_on_unix(n, "raft"),
	    .peers = true };
	listeners[2] = (struct listener){
	    .fd = listen_on_tcp(n->options.listen), .tcp = true };
	listeners[3] = (struct listener){ .peers = true, .tcp = true,
	    .fd = listen_on_tcp(
	    n->options.bind != NULL ? n->options.bind : own) };
	warn_of_unprotected_ports(n, listeners[2].fd, listeners[3].fd);
	for (struct listener *listener = listeners;
	    listener < listeners + LISTENERS; listener++) {
		listener->poll.data = listener;
		if (listener->fd != -1 && (uv_poll_init(n->loop,
		    &listener->poll, listener->fd) != 0 ||
		    uv_poll_start(&listener->poll, UV_READABLE,
		    accept_connections) != 0))
			errx(EX_OSERR, "cannot start the event loop");
	}
}

/*
 * libuv runs handles in the reverse order of their start.  Ours must run after
 * libraft's, so they are started first.
 */
static void
install_loop_and_signal_hooks(uv_loop_t *l)
{
	static uv_signal_t sighup, sigint, sigterm;
	static uv_prepare_t prepare;
	static uv_check_t check;

	(void)uv_check_init(l, &check);
	(void)uv_prepare_init(l, &prepare);
	(void)uv_timer_init(l, &stop_timer);
	(void)uv_signal_init(l, &sighup);
	(void)uv_signal_init(l, &sigint);
	(void)uv_signal_init(l, &sigterm);
	if (uv_check_start(&check, run_pending_after_poll) != 0 ||
	    uv_prepare_start(&prepare, run_pending_before_poll) != 0 ||
	    uv_signal_start(&sighup, reload_credentials, SIGHUP) != 0 ||
	    uv_signal_start(&sigint, on_shutdown_signal, SIGINT) != 0 ||
	    uv_signal_start(&sigterm, on_shutdown_signal, SIGTERM) != 0)
		errx(EX_OSERR, "cannot start the event loop");
}

/* Limit the clients, so that descriptors remain for peers and the disk. */
static size_t
choose_client_limit(void)
{
	struct rlimit rl, more;

	if (getrlimit(RLIMIT_NOFILE, &rl) == -1)
		err(EX_OSERR, "cannot get the limit on open files");
	more = (struct rlimit){ rl.rlim_max, rl.rlim_max };
	if (setrlimit(RLIMIT_NOFILE, &more) == 0)
		rl = more;
	if (rl.rlim_cur >= NODE_CONNS_MAX + NODE_FILES)
		return NODE_CONNS_MAX;
	log_warn("few_descriptors limit=%ju", (uintmax_t)rl.rlim_cur);
	return rl.rlim_cur / 2 > NODE_FILES ? rl.rlim_cur - NODE_FILES :
	    rl.rlim_cur / 2;
}

int
main(int argc, char *argv[])
{
	struct node *n = &node;
	char id[32];

	if (argc == 1 && strcmp(argv[0], SCRIPT_PROCESS) == 0)
		script_main();
	standard_streams();
	n->options = (struct options){ .election_ms = 300, .heartbeat_ms = 50,
	    .reserve = UINT64_C(64) << 20, .ready_fd = -1,
	    .snapshot_entries = SNAPSHOT_ENTRIES };
	parse_command_line(&n->options, argc, argv);
	warn_of_piped_input(&n->options);
	(void)snprintf(id, sizeof(id), "n%" PRIu64, n->options.id);
	log_init(id, n->options.quiet || n->options.last ? LOG_LEVEL_WARN :
	    n->options.verbose ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO);
	if (signal(SIGPIPE, SIG_IGN) == SIG_ERR)
		err(EX_OSERR, "cannot set up signal handling");
	n->conns_max = choose_client_limit();
	/* Two writers to one disk are enough; each thread has a stack. */
	(void)setenv("UV_THREADPOOL_SIZE", "2", 0);

	serve_open(n);
	access_load_credentials(n);
	if (n->options.last)
		disk_print_log_end_and_exit(&n->disk);
	require_peer_key_if_users_file(n);
	(void)trust_load(n->options.dir, n->options.id, &n->options.tls);
	start_listeners(n);
	install_loop_and_signal_hooks(n->loop);
	serve_start(n);
	if (n->options.times)
		log_info("ready");
	/* -q affects only the log, not this notice. */
	ready_announce(n->options.times, n->options.ready_fd);
	(void)uv_run(n->loop, UV_RUN_DEFAULT);

	consensus_close(n->consensus);
	if (caught_signal == SIGINT)
		exit_by_signal(SIGINT);
	return EX_OK;
}
