/*
 * sets: the items that the workload "set" has added to each of its keys, and
 * how much of them it may read during the load.
 *
 * Memory:  three bits for each item.
 * Errors:  the program ends if memory runs out.
 */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_SETS_H
#define CMD_LINCHECK_RUN_WORKLOAD_SETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sets;

struct sets *sets_open(size_t keys_cnt);
void	sets_close(struct sets *sets);

/* Return an item for this key.  No other key gets the same one. */
uint64_t sets_new_item(struct sets *sets, size_t key);
void	sets_acknowledge(struct sets *sets, uint64_t item);

/*
 * Reserve room in the history for a read during the load.  Returns the bytes,
 * or 0 if the read has to wait.  Its answer then corrects the reservation.
 */
uint64_t sets_reserve_read(struct sets *sets, size_t key);
void	sets_correct_reservation(struct sets *sets, uint64_t reserved_len,
	    const char *result);

/* Take note of a final read in this round.  Returns how many items it has. */
void	sets_begin_round(struct sets *sets);
uint64_t sets_observe_final(struct sets *sets, size_t key, const char *result);

/* Do the reads of this round agree, and is no item missing? */
bool	sets_have_settled(const struct sets *sets);

/* Did a final read return an item that was added to another key? */
bool	sets_are_mixed(const struct sets *sets);

#endif /* CMD_LINCHECK_RUN_WORKLOAD_SETS_H */
