/*
 * sim_serve: puts a node together as serve_open() does.  libuv's loop never
 * runs: the timers of rounds and forwarding only cause turns, and every
 * heartbeat does that too.
 */

#include "sim_serve.h"

#include "cmd/raftnode/serve/serve.h"

struct server {
	struct node node;	/* must be first */
	struct server_hooks hooks;
	struct consensus_user real;
	struct runner *runner;
	bool scripts_wait;
};

static void
apply_entry(void *arg, const void *entry, size_t len)
{
	struct server *server = arg;

	server->hooks.applies(entry, len);
	server->real.apply(arg, entry, len);
}

static void
answer_read(struct node *n, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	((struct server *)n)->hooks.reads(argv);
	dispatch_local_read(n, argv, argc, out);
}

/* All nodes are of this release, so the leader needs no survey. */
static void
raise_level(void *arg)
{
	struct node *n = arg;
	char text[24];
	struct resp_arg argv[] = { resp_str_arg(FSM_RAISE_LEVEL),
	    resp_int_arg(text, FSM_LEVEL) };
	struct fsm_info info;

	fsm_get_info(n->fsm, &info);
	if (info.level < FSM_LEVEL)
		round_add_internal_write(n, argv, 2);
}

struct server *
server_open(const struct cluster *all, const struct server_hooks *hooks,
    struct consensus_host *host)
{
	struct server *server = node_alloc(sizeof(*server));
	struct node *n = &server->node;

	n->options = (struct options){ .id = all->id,
	    .election_ms = host->election_ms,
	    .heartbeat_ms = host->heartbeat_ms };
	n->disk.id = all->id;
	n->disk.cluster = *all;
	n->peers.disk = &n->disk;
	serve_init(n, &server->real);
	(void)uv_timer_init(n->loop, &n->sweep_timer);
	n->read = answer_read;
	server->hooks = *hooks;
	host->user = server->real;
	host->user.apply = apply_entry;
	host->user.serves = raise_level;
	return server;
}

void
server_start(struct server *server, struct consensus *consensus)
{
	server->node.consensus = consensus;
	server->node.peers.consensus = consensus;
	server->real.restored(server);
	consensus_start(consensus);
}

bool
server_turn(struct server *server)
{
	serve_run_pending(&server->node);
	node_update_stall_detection(&server->node);
	return uv_is_active((uv_handle_t *)&server->node.announce_timer);
}

void
server_accept(struct server *server, struct stream *stream, bool peer)
{
	(void)conn_new(&server->node, stream, peer);
}

void
server_propose(struct server *server, const struct resp_arg *argv, size_t argc)
{
	if (consensus_is_serving(server->node.consensus))
		round_add_internal_write(&server->node, argv, argc);
}

/* --- in place of serve/script_runner_process.c ---------------------------- */

int
runner_start(struct runner *r)
{
	((struct server *)r->node)->runner = r;
	return 0;
}

void
runner_flush(struct runner *r)
{
	struct server *server = (struct server *)r->node;

	if (r->out.len > 0 && !server->scripts_wait) {
		server->scripts_wait = true;
		server->hooks.scripts_wait();
	}
}

void
runner_stop(struct runner *r)
{
	(void)r;
}

/* run is "RUN time text numkeys [key] amount", and value is that of the key. */
static void
run_script(struct runner *r, const struct resp_request *run, uint64_t value)
{
	const struct resp_arg *last = &run->argv[run->argc - 1];
	struct buf result = { 0 };
	uint64_t amount = 0;

	(void)resp_parse_number(last, INT64_MAX, &amount);
	if (resp_is(&run->argv[3], "1"))
		r->on_message(r, (struct resp_arg[]){ resp_str_arg("INCRBY"),
		    run->argv[4], *last }, 3);
	reply_number(&result, (int64_t)(value + amount));
	r->on_message(r, (struct resp_arg[]){ resp_str_arg("DONE"),
	    { result.data, result.len } }, 2);
	buf_release(&result);
}

void
server_run_scripts(struct server *server)
{
	static struct resp_request request;
	struct runner *r = server->runner;
	struct resp_arg rest = { r->out.data, r->out.len };
	uint64_t value = 0;

	while (resp_take_request(&rest, &request)) {
		if (resp_is(request.argv, "SET")) {
			(void)resp_parse_number(&request.argv[2], INT64_MAX,
			    &value);
		} else if (resp_is(request.argv, "RUN")) {
			run_script(r, &request, value);
			value = 0;
		}
	}
	r->out.len = 0;
	server->scripts_wait = false;
}
