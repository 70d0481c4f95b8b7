/* command_io: parse the arguments of commands, and append their replies. */

#include "inside.h"

bool
fsm_number(const struct resp_arg *arg, int64_t min, int64_t max, int64_t *v)
{
	size_t i = 0;
	int64_t n = 0;
	bool minus;

	minus = arg->len > 0 && arg->data[0] == '-';
	i = minus ? 1 : 0;
	if (i == arg->len || arg->len > 20)
		return false;
	for (; i < arg->len; i++) {
		if (arg->data[i] < '0' || arg->data[i] > '9' ||
		    __builtin_mul_overflow(n, 10, &n))
			return false;
		/* Downwards when negative: INT64_MIN has no positive twin. */
		if (minus ? __builtin_sub_overflow(n, arg->data[i] - '0', &n) :
		    __builtin_add_overflow(n, arg->data[i] - '0', &n))
			return false;
	}
	*v = n;
	return n >= min && n <= max;
}

bool
fsm_put(struct fsm *f, int rc)
{
	if (rc == -1)
		f->failed = true;
	return rc == 0;
}

void
fsm_error(struct fsm *f, struct buf *out, const char *text)
{
	(void)fsm_put(f, buf_printf(out, "-%s\r\n", text));
}

bool
fsm_full(struct fsm *f, uint64_t more, struct buf *out)
{
	if (f->bytes + more <= f->limits.state_bytes)
		return false;
	fsm_error(f, out, "NOSPACE the state is at its quota; delete something");
	return true;
}
