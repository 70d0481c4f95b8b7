/* record_answer: record a replica's answer to an operation. */

#include <err.h>
#include <stdlib.h>

#include "inside.h"
#include "lib/base/exits.h"

/*
 * Return the time when clients first learnt of a write: its acknowledgement or
 * the first eventual read of it, whichever was earlier.
 */
static int64_t
update_write_visible_time(struct op *write, const struct op *read)
{
	if (write->first_read == NEVER)
		write->first_read = read->end;
	return op_succeeded(write) && write->end < write->first_read ?
	    write->end : write->first_read;
}

/*
 * Choose the sibling that counts as the result of a read.  A strong read
 * returns the first one.  An eventual read is as fresh as the sibling that
 * became known last, because a slow write may have replaced writes that began
 * after it.
 */
static uint32_t
choose_sibling_as_result(struct run *run, const struct op *op,
    const struct dvv *entry)
{
	int64_t latest = -1, known;
	uint32_t last = 0;

	for (size_t i = 0; i < entry->cnt; i++) {
		uint32_t value = load_parse_write_id(run,
		    entry->versions[i].value);

		if (op->level == REGWIRE_STRONG || value == FOREIGN_VALUE)
			return value;
		if ((known =
		    update_write_visible_time(&run->recording.ops[value - 1],
		    op)) > latest) {
			latest = known;
			last = value;
		}
	}
	return last;
}

/*
 * Mark the writes whose versions are in an answer: as replaced if it answers a
 * write, and as final if it answers a final read.
 */
static void
mark_writes_replaced_or_final(struct run *run, const struct op *op,
    const struct dvv *entry)
{
	for (size_t i = 0; i < entry->cnt; i++) {
		uint32_t value = load_parse_write_id(run,
		    entry->versions[i].value);

		if (value != FOREIGN_VALUE && op->is_put)
			run->recording.ops[value - 1].replaced = true;
		else if (value != FOREIGN_VALUE && op->phase == FINAL)
			run->recording.ops[value - 1].is_final = true;
	}
}

void
record_answer(struct run *run, const struct regwire_msg *msg)
{
	struct op *op;

	if (msg->id == 0 || msg->id > run->recording.ops_cnt)
		return;
	op = &run->recording.ops[msg->id - 1];
	/* A write can replace others even after its client has given up. */
	if (op->done && (!op->is_put || msg->outcome == ABD_REFUSED))
		return;
	op->stamp = msg->stamp;
	if (op->is_put && msg->outcome != ABD_REFUSED)
		mark_writes_replaced_or_final(run, op, &msg->entry);
	if (op->done)
		return;
	operation_end(run, op, msg->outcome, msg->reason);
	op->rounds = msg->rounds;
	if (op->level == REGWIRE_EVENTUAL && op->outcome == ABD_OK) {
		for (unsigned int i = 1; i <= run->recording.facts.nodes_cnt;
		    i++)
			op->context[i] = (uint32_t)msg->entry.context[i];
		/* A write's answer has the context from before the write. */
		op->context[op->node] += op->is_put;
	}
	if (!op->is_put && op->outcome == ABD_OK) {
		mark_writes_replaced_or_final(run, op, &msg->entry);
		op->siblings = (uint8_t)msg->entry.cnt;
		op->value = choose_sibling_as_result(run, op, &msg->entry);
		/*
		 * Skip the write half if the read's phase has ended
		 * meanwhile.
		 */
		if (op->modify && op->phase == run->phase)
			rmw_send_write(run, op, &msg->entry);
		else if (op->phase == FINAL && msg->entry.cnt > 0 &&
		    run->recording.keys[op->key].class >= REGISTERS) {
			struct buf all = { 0 };

			rmw_union_siblings(&all, &msg->entry);
			if (buf_put_byte(&all, '\0') == -1)
				err(EX_OSERR, NULL);
			free(run->recording.final_values[op->key]);
			run->recording.final_values[op->key] = (char *)all.data;
		}
	}
}
