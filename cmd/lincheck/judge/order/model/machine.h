/* machine: the state of a model, with steps that can be undone. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_MACHINE_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_MACHINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "digest.h"
#include "problem.h"

/*
 * The 13 models keep their state in nine ways.  The table shows the members of
 * struct linz_cell and struct linz_machine that each kind uses.  enum linz_f in
 * problem.h shows the operands of each operation.
 *
 * kind     models             in the key's cell    in the machine
 * -------  -----------------  -------------------  ---------------------------
 * REG      register, kv,      value
 *          cas-register,
 *          lock, mutex
 * STR      kv, if there is    digest of the text,  digests
 *          an append          value (see GROWN)
 * FIFO     fifo               digest, head, tail   items
 * STACK    stack              digest, head, tail   items
 * LOG      log                digest, head, tail   items, digests
 * SET      set                digest               elements, in_set, digests
 * BAG      unordered-queue,   digest               elements, items as counts
 *          at-least-once
 * MULTI    multi-register     value                undo_values
 * COUNTER  counter            digest.hash[0] is
 *                             the sum
 */
enum linz_kind {
	KIND_REG, KIND_STR, KIND_FIFO, KIND_SET, KIND_LOG, KIND_MULTI,
	KIND_STACK, KIND_BAG, KIND_COUNTER
};

struct linz_cell {			/* the state of one key */
	struct digest d;
	uint32_t val;			/* REG, MULTI; STR: 0 is absent */
	uint32_t head, tail;		/* of items: FIFO, LOG */
};

struct linz_undo {
	struct linz_cell cell;
	uint64_t h[2];
	uint32_t at, item;		/* of items: what was there */
};

struct linz_element {
	uint32_t key, value;
};

struct linz_machine {
	const struct linz_prob *p;
	enum linz_kind kind;
	uint64_t h[2];			/* fingerprint of the whole state */
	struct linz_cell *cells;	/* by key - key0 */
	uint32_t *items;		/* of queues and logs, in a row */
	struct linz_element *elements;	/* of sets, sorted */
	size_t elements_cnt;
	uint8_t *in;			/* by element: is it in the set? */
	struct digest *digests;	/* of each op's argument or result */
	uint32_t *undo_vals;		/* of transactions, a stack */
	size_t undo_cnt, undo_cap;
	size_t size;			/* bytes */
};

int	linz_machine_init(struct linz_machine *m, const struct linz_prob *p);
void	linz_machine_release(struct linz_machine *m);
bool	linz_can(const struct linz_machine *m, uint32_t op);
int	linz_do(struct linz_machine *m, uint32_t op, struct linz_undo *u);
void	linz_undo(struct linz_machine *m, uint32_t op,
	    const struct linz_undo *u);

/* Whether the set holds it now; NULL: it never can. */
uint8_t	*linz_element(const struct linz_machine *m, uint32_t key,
	    uint32_t value);

/* Can it never change the state, whatever that is? */
bool	linz_pure(const struct linz_prob *p, const struct linz_op *op);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_MACHINE_H */
