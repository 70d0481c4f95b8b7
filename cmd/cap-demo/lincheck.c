/* lincheck: see lincheck.h. */

#include "lincheck.h"

#include <sys/mman.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/cap-demo/base/signals.h"
#include "cmd/cap-demo/net/process.h"
#include "cmd/cap-demo/record/history.h"
#include "lib/child.h"
#include "lib/exits.h"

#define TEXT_MAX	65536
#define CITED		"\n  line "	/* how lincheck names an operation */

/*
 * Lines 2 and on, up to the diagram: what happened, in words.  If the words cite
 * no operation, the list below the diagram is kept, too.
 */
static void
take_words(struct judged *j)
{
	char *text = (char *)j->text.data, *line, *end, *list;
	size_t len = 0;

	(void)snprintf(j->verdict, sizeof(j->verdict), "%.*s",
	    (int)strcspn(text, "\n"), text);
	if ((line = strchr(text, '\n')) == NULL)
		return;
	line++;
	(void)snprintf(j->anomaly, sizeof(j->anomaly), "%.*s",
	    (int)strcspn(line, "\n"), line);
	if ((end = strstr(line, " operations show it")) == NULL)
		return;
	while (*end != '\n')
		end--;
	list = strstr(line, CITED);
	j->unnamed = list != NULL && list > end;
	if (j->unnamed) {
		while (strncmp(list + len, CITED, strlen(CITED)) == 0)
			len += 1 + strcspn(list + len + 1, "\n");
		memmove(end, list, len);
	}
	end[len] = '\0';
}

/* Let lincheck judge that history, whatever becomes of the user's copy. */
static void
check_one(const struct recording *r, enum history which, struct judged *j)
{
	char *path = process_path("lincheck");
	char *argv[] = { path, NULL };
	struct child_fd streams[2] = { { .its = STDIN_FILENO },
	    { .its = STDOUT_FILENO } };
	struct child_plan plan = { .argv = argv, .fds = streams, .fds_cnt = 2,
	    .on_death = SIGTERM };
	int fds[2], in = memfd_create("history", MFD_CLOEXEC), status;
	FILE *f = in == -1 ? NULL : fdopen(in, "w");
	ssize_t got;
	pid_t pid;

	if (f == NULL || pipe2(fds, O_CLOEXEC) == -1)
		err(EX_OSERR, "the history");
	j->ops = history_print(r, f, which);
	if (fflush(f) == EOF || ferror(f) || lseek(in, 0, SEEK_SET) == -1)
		err(EX_OSERR, "the history");
	streams[0].ours = in;
	streams[1].ours = fds[1];
	if ((pid = child_start(&plan)) <= 0)
		err(EX_SOFTWARE, "%s", path);
	(void)close(fds[1]);
	do {
		signals_check();
		if (buf_reserve(&j->text, 4096) == -1)
			err(EX_OSERR, NULL);
		got = read(fds[0], j->text.data + j->text.len, 4096);
		if (got > 0 && j->text.len < TEXT_MAX)
			j->text.len += (size_t)got;
	} while (got > 0 || (got == -1 && errno == EINTR));
	(void)close(fds[0]);
	while (waitpid(pid, &status, 0) == -1 && errno == EINTR)
		;
	(void)fclose(f);	/* not earlier: it may move the offset */
	if (buf_put_byte(&j->text, '\0') == -1)
		err(EX_OSERR, NULL);
	take_words(j);
	j->status = child_shell_status(status);
	if (j->status > 2)
		errx(EX_SOFTWARE, "lincheck failed with status %d", j->status);
	free(path);
}

void
lincheck_ask(const struct recording *r, struct results *res)
{
	for (int l = 0; l < LEVELS; l++)
		res->judged[l].status = -1;
	res->plain.status = -1;
	if (r->o->level != LEVEL_EVENTUAL)
		check_one(r, OF_STRONG, &res->judged[REGWIRE_STRONG]);
	if (r->o->level != LEVEL_STRONG)
		check_one(r, OF_EVENTUAL, &res->judged[REGWIRE_EVENTUAL]);
	if (r->o->weak_writer)
		check_one(r, OF_PLAIN, &res->plain);
}
