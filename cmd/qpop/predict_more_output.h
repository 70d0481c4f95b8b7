/*
 * predict_more_output: will more output come before the written output is
 * acknowledged?
 *
 * print/print_loop.c and run/command_loop.c ask this when they have nothing to
 * write, and tell the sink.  After SINK_NO_MORE, -u acknowledges the last
 * message without proof that the reader has finished it.  So that answer is
 * given only if qpop would otherwise wait for ever, or end.
 */
#ifndef CMD_QPOP_PREDICT_MORE_OUTPUT_H
#define CMD_QPOP_PREDICT_MORE_OUTPUT_H

#include "cmd/qpop/sink/sink.h"
#include "qpop.h"

struct more_output_facts {
	/* A job is running, or waits for its retry or for its turn. */
	bool has_jobs;
	/* Neither -n, a signal nor the pending output forbids a take. */
	bool may_take;
	/* A batch is filling, or a server has yet to answer the take. */
	bool is_taking;
};

enum sink_forecast more_output_predict(struct consumer *consumer,
	    const struct more_output_facts *facts);

#endif /* CMD_QPOP_PREDICT_MORE_OUTPUT_H */
