/* state_machine: the state of a model, with steps that can be undone. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_MODEL_STATE_MACHINE_H
#define CMD_LINCHECK_JUDGE_ORDER_MODEL_STATE_MACHINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "incremental_digest.h"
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

/* A cell holds the state of one key. */
struct linz_cell {
	struct digest digest;
	uint32_t value;
	uint32_t head, tail;	/* The key's range in the machine's items. */
};

/* linz_apply_op() saves here what linz_undo_op() must restore. */
struct linz_undo {
	struct linz_cell cell;
	uint64_t fingerprint[2];
	/*
	 * The index of the changed element of a bag, and the previous content
	 * of the changed entry of the machine's items.
	 */
	uint32_t element, old_item;
};

struct linz_element {
	uint32_t key, value;
};

struct linz_machine {
	const struct linz_problem *problem;
	enum linz_kind kind;
	uint64_t fingerprint[2];	/* A hash of the state of all keys. */
	struct linz_cell *cells;	/* Indexed by key - first_key. */
	/* The items of all keys.  A bag keeps a count for each element here. */
	uint32_t *items;
	/* Every element that a set or bag can ever hold, sorted. */
	struct linz_element *elements;
	size_t elements_cnt;
	/* For each element, 1 if it is in the set now. */
	uint8_t *in_set;
	/* Two digests for each operation: one for each operand. */
	struct digest *digests;
	/* A stack of the values that transactions have overwritten. */
	uint32_t *undo_values;
	size_t undo_cnt, undo_cap;
	size_t size;			/* The memory in use, in bytes. */
};

int	linz_machine_init(struct linz_machine *machine,
	    const struct linz_problem *problem);
void	linz_machine_release(struct linz_machine *machine);

/* Return true if the operation's recorded result fits the current state. */
bool	linz_can_apply_op(const struct linz_machine *machine, uint32_t op);

/* Operations must be undone in the reverse of the order of applying them. */
int	linz_apply_op(struct linz_machine *machine, uint32_t op,
	    struct linz_undo *undo);
void	linz_undo_op(struct linz_machine *machine, uint32_t op,
	    const struct linz_undo *undo);

/*
 * Return the element's flag in in_set, or NULL if no operation adds or removes
 * the element.
 */
uint8_t	*linz_find_membership_flag(const struct linz_machine *machine,
	    uint32_t key, uint32_t value);

/* Return true if the operation never changes the state. */
bool	linz_is_read_only(const struct linz_problem *problem,
	    const struct linz_op *op);

#endif /* CMD_LINCHECK_JUDGE_ORDER_MODEL_STATE_MACHINE_H */
