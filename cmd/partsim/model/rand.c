/*
 * rand: hash a key into random numbers with SplitMix64.
 *
 * Logarithms and roots are computed with basic arithmetic, which gives the same
 * bits on every machine.  libm does not promise that.
 */

#include "rand.h"

#include <string.h>

#include "lib/base/num.h"

#define DELAY_MAX_NS	((double)(INT64_C(3600) * NUM_NS_PER_S))

static uint64_t
mix_bits(uint64_t z)
{
	z += UINT64_C(0x9e3779b97f4a7c15);
	z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
	z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
	return z ^ (z >> 31);
}

struct rand_key
rand_from_seed(uint64_t seed)
{
	return (struct rand_key){ mix_bits(seed) };
}

struct rand_key
rand_mix_number(struct rand_key key, uint64_t n)
{
	return (struct rand_key){ mix_bits(key.state ^ mix_bits(n)) };
}

struct rand_key
rand_mix_text(struct rand_key key, const char *text)
{
	uint64_t len = 0;

	for (; *text != '\0'; text++, len++)
		key.state = mix_bits(key.state ^ (unsigned char)*text);
	return rand_mix_number(key, len);
}

uint64_t
rand_draw_bits(struct rand_key key)
{
	return mix_bits(key.state);
}

double
rand_draw_unit(struct rand_key key)
{
	return (double)(rand_draw_bits(key) >> 11) * 0x1p-53;
}

uint64_t
rand_draw_below(struct rand_key key, uint64_t n)
{
	/* The modulo bias of a 64-bit number is negligible for a small n. */
	return rand_draw_bits(key) % n;
}

/* Return the natural logarithm of v, where 0 < v <= 1. */
static double
natural_log(double v)
{
	double ratio, square, power, sum = 0;
	uint64_t bits;
	int exponent;

	/* v = m * 2^exponent with 1 <= m < 2. */
	memcpy(&bits, &v, sizeof(bits));
	exponent = (int)(bits >> 52 & 0x7ff) - 1023;
	bits = (bits & UINT64_C(0xfffffffffffff)) | UINT64_C(1023) << 52;
	memcpy(&v, &bits, sizeof(v));
	/* Sum the series of ln m = 2 artanh((m - 1) / (m + 1)). */
	power = ratio = (v - 1) / (v + 1);
	square = ratio * ratio;
	for (int k = 1; k < 30; k += 2) {
		sum += power / k;
		power *= square;
	}
	return 2 * sum + exponent * 0.69314718055994530942;
}

/* The cube root of v, 0 < v <= 1, by Newton's method. */
static double
cube_root(double v)
{
	double root = 1, scale = 1;

	/* v is at least 2^-53, so 18 steps scale it up to 1/8 or more. */
	for (int i = 0; i < 18 && v < 0.125; i++) {
		v *= 8;
		scale /= 2;
	}
	for (int i = 0; i < 10; i++)
		root = (2 * root + v / (root * root)) / 3;
	return root * scale;
}

/* The sum of twelve uniform numbers is nearly normal, with variance 1. */
static double
draw_normal(struct rand_key key)
{
	double sum = -6;

	for (uint64_t i = 0; i < 12; i++)
		sum += rand_draw_unit(rand_mix_number(key, i));
	return sum;
}

int64_t
rand_draw_delay(struct rand_key key, int64_t base_ns, int64_t jitter_ns,
    enum netctl_dist dist)
{
	double base = (double)base_ns, jitter = (double)jitter_ns, delay = base;
	double uniform = rand_draw_unit(key);

	switch (dist) {
	case NETCTL_CONSTANT:
		break;
	case NETCTL_UNIFORM:
		delay = base + jitter * (2 * uniform - 1);
		break;
	case NETCTL_NORMAL:
		delay = base + jitter * draw_normal(key);
		break;
	case NETCTL_EXP:
		delay = base - jitter * natural_log(1 - uniform);
		break;
	case NETCTL_PARETO:
		/*
		 * This is a Lomax distribution of shape 3, whose mean is half
		 * its scale.
		 */
		delay = base + 2 * jitter * (1 / cube_root(1 - uniform) - 1);
		break;
	}
	if (!(delay > 0))
		return 0;
	return delay > DELAY_MAX_NS ? (int64_t)DELAY_MAX_NS : (int64_t)delay;
}

void
rand_shuffle(struct rand_key key, size_t *index, size_t n)
{
	size_t i, j, swapped;

	for (i = n; i > 1; i--) {
		j = rand_draw_below(rand_mix_number(key, i), i);
		swapped = index[i - 1];
		index[i - 1] = index[j];
		index[j] = swapped;
	}
}
