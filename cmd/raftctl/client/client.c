/* client: its settings, and the state that verbs may see. */

#include "client.h"

#include <string.h>

#include "inside.h"

struct client *
client_open(const struct options *opt)
{
	static struct client c;

	c = (struct client){ .dir = opt->dir, .away = opt->away, .id = opt->id,
	    .consistency = opt->consistency, .user = opt->user,
	    .password_file = opt->password_file, .tls = opt->tls,
	    .wait_ns = opt->wait_ns, .try_ns = CLIENT_TRY_NS,
	    .sure_ns = opt->sure_ns, .quiet = opt->quiet,
	    .verbose = opt->verbose };
	door_find_all(&c);
	(void)strlcpy(c.followed, c.home.name, sizeof(c.followed));
	return &c;
}

void
client_set_linear(struct client *c)
{
	c->consistency = NULL;
}

void
client_set_quiet(struct client *c)
{
	c->quiet = true;
}

void
client_set_patient(struct client *c)
{
	if (c->try_ns < c->wait_ns)
		c->try_ns = c->wait_ns;
}

void
client_set_undo(struct client *c, void (*undo)(void))
{
	c->undo = undo;
}

bool
client_begun(const struct client *c)
{
	return c->begun;
}

void
client_set_begun(struct client *c, bool begun)
{
	c->begun = begun;
}

bool
client_repeated(const struct client *c)
{
	return c->again;
}

const char *
client_error(const struct client *c)
{
	return c->error;
}

void
client_set_error(struct client *c, const char *text)
{
	(void)strlcpy(c->error, text, sizeof(c->error));
}

const char *
client_at(const struct client *c)
{
	return c->at;
}

size_t
client_door(const struct client *c)
{
	return c->next_door;
}

bool
client_is_fresh(const struct client *c)
{
	return c->fresh;
}

void
client_set_known(struct client *c)
{
	c->fresh = false;
}

bool
client_is_spread(const struct client *c)
{
	return c->spread || c->away;
}

bool
client_is_here(const struct client *c, uint64_t id)
{
	return local_has(&c->here, id);
}
