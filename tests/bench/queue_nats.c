/*
 * queue_nats: what a plain program with libnats does for the work of qpush and
 * qpop: every line of the standard input is published with an id, many at a
 * time, and each answer checked; messages are fetched in batches, written and
 * acknowledged, and the last acknowledgement of each batch is waited for.
 *
 *	queue_nats push URL STREAM SUBJECT <lines
 *	queue_nats same URL STREAM SUBJECT <lines	with ids as long as qpush's
 *	queue_nats once URL STREAM SUBJECT	one message, as short as can be
 *	queue_nats pop URL STREAM SUBJECT COUNT >lines
 *	queue_nats each URL STREAM SUBJECT COUNT >lines	batches of one
 */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <nats/nats.h>

#define BATCH	1000
#define PENDING	4000

static int failed;

static void
check(natsStatus s, const char *what)
{
	if (s == NATS_OK)
		return;
	fprintf(stderr, "%s: %s\n", what, natsStatus_GetText(s));
	exit(1);
}

static void
on_error(jsCtx *js, jsPubAckErr *e, void *arg)
{
	(void)js;
	(void)arg;
	fprintf(stderr, "publish: %s\n", e->ErrText);
	failed = 1;
}

static void
push(natsConnection *nc, const char *subject, const char *id_format)
{
	char *line = NULL, id[64];
	size_t cap = 0;
	ssize_t len;
	jsPubOptions po;
	jsOptions o;
	jsCtx *js;

	check(jsOptions_Init(&o), "options");
	o.PublishAsync.MaxPending = PENDING;
	o.PublishAsync.StallWait = 60000;
	o.PublishAsync.ErrHandler = on_error;
	check(natsConnection_JetStream(&js, nc, &o), "JetStream");
	check(jsPubOptions_Init(&po), "options");
	for (long n = 0; (len = getline(&line, &cap, stdin)) > 0; n++) {
		if (line[len - 1] == '\n')
			len--;
		snprintf(id, sizeof(id), id_format, (int)getpid(), n);
		po.MsgId = id;
		check(js_PublishAsync(js, subject, line, (int)len, &po),
		    "publish");
	}
	check(jsPubOptions_Init(&po), "options");
	po.MaxWait = 60000;
	check(js_PublishAsyncComplete(js, &po), "publish");
	jsCtx_Destroy(js);
	free(line);
}

static void
once(natsConnection *nc, const char *subject)
{
	jsPubAck *ack;
	jsErrCode code;
	jsCtx *js;

	check(natsConnection_JetStream(&js, nc, NULL), "JetStream");
	check(js_Publish(&ack, js, subject, "x", 1, NULL, &code), "publish");
	jsPubAck_Destroy(ack);
	jsCtx_Destroy(js);
}

static void
pop(natsConnection *nc, const char *stream, const char *subject, long count,
    int batch)
{
	natsSubscription *sub;
	natsMsgList list;
	jsSubOptions so;
	jsErrCode code;
	jsCtx *js;

	check(natsConnection_JetStream(&js, nc, NULL), "JetStream");
	check(jsSubOptions_Init(&so), "options");
	so.Stream = stream;
	so.Consumer = "main-0";
	check(js_PullSubscribe(&sub, js, subject, NULL, NULL, &so, &code),
	    "subscribe");
	while (count > 0) {
		check(natsSubscription_Fetch(&list, sub, batch, 5000, &code),
		    "fetch");
		for (int i = 0; i < list.Count; i++) {
			fwrite(natsMsg_GetData(list.Msgs[i]), 1,
			    (size_t)natsMsg_GetDataLength(list.Msgs[i]),
			    stdout);
			putchar('\n');
		}
		if (fflush(stdout) == EOF)
			exit(1);
		for (int i = 0; i < list.Count; i++)
			check(i + 1 < list.Count ?
			    natsMsg_Ack(list.Msgs[i], NULL) :
			    natsMsg_AckSync(list.Msgs[i], NULL, &code), "ack");
		count -= list.Count;
		natsMsgList_Destroy(&list);
	}
	natsSubscription_Destroy(sub);
	jsCtx_Destroy(js);
}

int
main(int argc, char *argv[])
{
	natsConnection *nc;

	if (argc < 5)
		return 64;
	check(natsConnection_ConnectTo(&nc, argv[2]), "connect");
	if (strcmp(argv[1], "push") == 0)
		push(nc, argv[4], "%d-%ld");
	else if (strcmp(argv[1], "same") == 0)
		push(nc, argv[4], "n%012x-%lx-00000000000");
	else if (strcmp(argv[1], "once") == 0)
		once(nc, argv[4]);
	else
		pop(nc, argv[3], argv[4], atol(argv[5]),
		    strcmp(argv[1], "each") == 0 ? 1 : BATCH);
	natsConnection_Destroy(nc);
	nats_Close();
	return failed;
}
