/*
 * rand: random decisions that the same seed repeats.
 *
 * Source:  SplitMix64 (Steele, Lea, Flood, "Fast splittable pseudorandom
 *          number generators", OOPSLA 2014) as a hash of the whole key.
 * A draw is a function of its key and of nothing else: not of the time, not
 * of how many draws came before, not of the machine.
 */
#ifndef CMD_PARTSIM_MODEL_RAND_H
#define CMD_PARTSIM_MODEL_RAND_H

#include <stddef.h>
#include <stdint.h>

#include "lib/netctl/netctl.h"

struct rand_key {
	uint64_t state;
};

/* Build a key: start with the seed, then mix in texts and numbers. */
struct rand_key rand_from_seed(uint64_t seed);
struct rand_key rand_mix_text(struct rand_key key, const char *text);
struct rand_key rand_mix_number(struct rand_key key, uint64_t n);

/* Draw from a key: 64 bits, a real in [0, 1), or an integer in [0, n). */
uint64_t	rand_draw_bits(struct rand_key key);
double		rand_draw_unit(struct rand_key key);
uint64_t	rand_draw_below(struct rand_key key, uint64_t n);

/*
 * Draw a delay around base_ns, between 0 and an hour.  jitter_ns is the half
 * width for uniform, the standard deviation for normal, and the mean of the
 * added delay for exp and pareto.
 */
int64_t	rand_draw_delay(struct rand_key key, int64_t base_ns,
	    int64_t jitter_ns, enum netctl_dist dist);

/* Order the n indexes at random (Fisher and Yates). */
void	rand_shuffle(struct rand_key key, size_t *index, size_t n);

#endif /* CMD_PARTSIM_MODEL_RAND_H */
