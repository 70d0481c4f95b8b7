/* dead: the dead letters: list, read, send back, throw away. */

#include "qctl.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/qcli/msgjson.h"

#define BEGINNING_MAX	64U	/* bytes of a message in a listing */

struct job {
	const struct options *o;
	const char *path;
	struct queue *q;
	uint32_t group;
	struct queue_dead d;		/* the one at hand */
	bool damaged;			/* one was */
	struct buf seqs;		/* what is to be requeued or removed */
};

/* "3", or "signal 9". */
static void
put_status(FILE *to, int status)
{
	if (status < 0)
		fprintf(to, "signal %d", -status);
	else
		fprintf(to, "%d", status);
}

/* The last line of the command's stderr that is not empty. */
static const unsigned char *
last_line(const struct queue_dead *d, size_t *len)
{
	const unsigned char *begin, *end = d->output + d->output_len;

	while (end > d->output && end[-1] == '\n')
		end--;
	for (begin = end; begin > d->output && begin[-1] != '\n'; begin--)
		;
	*len = (size_t)(end - begin);
	return begin;
}

static void
dead_json(const struct job *j)
{
	const struct queue_dead *d = &j->d;
	struct json_writer *object = d->damaged ? start_json() :
	    start_message_json(j->q, &d->m);

	if (d->damaged) {
		json_add_uint(object, "seq", d->m.seq);
		json_add_bool(object, "damaged", true);
	}
	json_add_uint(object, "tries", d->tries);
	msgjson_add_time(object, "died", d->died_ns);
	json_add_text(object, "reason", d->reason);
	if (d->status < 0)
		json_add_int(object, "signal", -d->status);
	else
		json_add_int(object, "status", d->status);
	json_add_bytes(object, "stderr", d->output, d->output_len);
	put_json_record(j->o, object);
}

/* --- what is done to each ------------------------------------------------ */

/* Print an indented line with the first bytes of the message. */
static void
put_beginning(const struct queue_message *m)
{
	const unsigned char *payload = m->payload;
	size_t len = m->payload_len;

	if (len > BEGINNING_MAX) {
		len = BEGINNING_MAX;
		/* The cut must not fall inside a character of UTF-8. */
		while (len > 0 && (payload[len] & 0xc0) == 0x80)
			len--;
	}
	putchar('\t');
	put_column(payload, len, false);
	puts(len < m->payload_len ? "..." : "");
}

static void
do_ls(struct job *j)
{
	const struct queue_dead *d = &j->d;
	char time[MSGJSON_TIME_MAX];
	const unsigned char *line;
	size_t len;

	if (j->o->json) {
		dead_json(j);
		return;
	}
	printf("%" PRIu64 "\t%s\t%" PRIu64 "\t%s\t", d->m.seq,
	    msgjson_time(d->died_ns, time), d->tries, d->reason);
	put_status(stdout, d->status);
	putchar('\t');
	if (d->m.key == NULL)
		putchar('-');
	else
		put_column(d->m.key, d->m.key_len, false);
	putchar('\t');
	line = last_line(d, &len);
	put_column(line, len, false);	/* so it is since the first release */
	putchar('\n');
	if (!d->damaged && isatty(STDOUT_FILENO))
		put_beginning(&d->m);
}

static void
do_peek(struct job *j)
{
	const struct queue_dead *d = &j->d;
	char time[MSGJSON_TIME_MAX];

	if (j->o->json) {
		dead_json(j);
		return;
	}
	if (j->o->verbose) {
		flush_output();
		fprintf(stderr, "%s: seq %" PRIu64 ", died %s of %s, status ",
		    getprogname(), d->m.seq, msgjson_time(d->died_ns, time),
		    d->reason);
		put_status(stderr, d->status);
		fprintf(stderr, ", tries %" PRIu64 "\n", d->tries);
		fwrite(d->output, 1, d->output_len, stderr);
		if (d->output_len > 0 && d->output[d->output_len - 1] != '\n')
			fputc('\n', stderr);
	}
	if (!d->damaged)
		put_record(j->o, &d->m);
}

/* --- the walk ------------------------------------------------------------ */

enum deed { DEED_LS, DEED_PEEK, DEED_REQUEUE, DEED_RM };

/* Requeue or remove what was gathered, and return how many that were. */
static uint64_t
do_all(struct job *j, enum deed deed)
{
	const uint64_t *seqs = (const void *)j->seqs.data;
	size_t cnt = j->seqs.len / sizeof(*seqs);
	int *errnums = calloc(cnt + 1, sizeof(*errnums));
	uint64_t n = 0;

	if (errnums == NULL)
		err(EX_OSERR, NULL);
	if (cnt > 0 && queue_dead_many(j->q, j->group, deed == DEED_REQUEUE,
	    seqs, errnums, cnt) == -1)
		die(j->path, NULL);
	/* Gone in between is as good as never there. */
	for (size_t i = 0; i < cnt; i++) {
		n += errnums[i] == 0;
		if (errnums[i] == EEXIST)
			warnx("message %" PRIu64 ": skipped: its id was pushed "
			    "again meanwhile", seqs[i]);
	}
	free(errnums);
	return n;
}

static void
do_one(struct job *j, enum deed deed, uint64_t seq)
{
	if (j->d.damaged && deed != DEED_RM) {
		warnx("%s: message %" PRIu64 " is damaged%s", j->path, seq,
		    deed == DEED_REQUEUE ? " and stays dead" : "");
		j->damaged = true;
		if (deed == DEED_REQUEUE)
			return;
	}
	if (deed == DEED_LS)
		do_ls(j);
	else if (deed == DEED_PEEK)
		do_peek(j);
	else if (buf_put(&j->seqs, &seq, sizeof(seq)) == -1)
		err(EX_OSERR, NULL);
}

static uint64_t
walk(struct job *j, enum deed deed, const struct seqs *seqs, uint64_t most)
{
	struct selection sel;
	uint64_t seq = 0, n = 0;
	int rc;

	selection_init(&sel, j->o, j->q);
	for (size_t i = 0; n < most && (seqs->cnt == 0 || i < seqs->cnt);
	    i++) {
		if (seqs->cnt > 0)
			seq = seqs->seq[i];
		rc = queue_dead_next(j->q, j->group, &seq, &j->d);
		if (rc == -1)
			die(j->path, NULL);
		if (rc == 0)
			break;
		if ((seqs->cnt == 0 || seq == seqs->seq[i]) &&
		    selected(&sel, &j->d.m)) {
			do_one(j, deed, seq);
			n++;
		}
		seq++;
	}
	selection_release(&sel);
	return n;
}

static int
dead(const struct options *o, int argc, char *argv[], enum deed deed)
{
	struct job *j = calloc(1, sizeof(*j));	/* holds 4 KiB of stderr */
	bool looks = deed == DEED_LS || deed == DEED_PEEK;
	struct seqs seqs;
	uint64_t n;
	int status;

	if (j == NULL)
		err(EX_OSERR, NULL);
	seqs_parse(&seqs, argc - 1, argv + 1);
	if (!looks && !o->all && seqs.cnt == 0 && o->key == NULL &&
	    o->id == NULL && o->match == NULL)
		errx(EX_USAGE, "%s: select messages by number, -i, -k or -m, "
		    "or all of them with -a",
		    o->verb);
	j->o = o;
	j->path = argv[0];
	j->q = open_queue(argv[0], looks ? QUEUE_READ : QUEUE_USE);
	j->group = group_number(j->q, argv[0], o->group);
	n = walk(j, deed, &seqs, deed == DEED_PEEK ?
	    shown_at_most(o, &seqs, 1) : o->count != 0 ? o->count : UINT64_MAX);
	if (!looks)
		n = do_all(j, deed);
	if (!looks && !o->quiet)
		printf("%" PRIu64 "\n", n);
	seqs_release(&seqs);
	queue_close(j->q);
	buf_release(&j->seqs);
	status = n > 0 && !j->damaged ? EX_OK : EX_NO;
	free(j);
	flush_output();
	return status;
}

int
qctl_dead_ls(const struct options *o, int argc, char *argv[])
{
	return dead(o, argc, argv, DEED_LS);
}

int
qctl_dead_peek(const struct options *o, int argc, char *argv[])
{
	return dead(o, argc, argv, DEED_PEEK);
}

int
qctl_dead_requeue(const struct options *o, int argc, char *argv[])
{
	return dead(o, argc, argv, DEED_REQUEUE);
}

int
qctl_dead_rm(const struct options *o, int argc, char *argv[])
{
	return dead(o, argc, argv, DEED_RM);
}
