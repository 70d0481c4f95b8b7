/*
 * args_and_replies: parse the arguments of commands, and append their replies.
 */

#include "inside.h"

bool
arg_parse_int(const struct resp_arg *arg, int64_t min, int64_t max, int64_t *v)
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
		/*
		 * Subtract the digits of a negative number, because -INT64_MIN
		 * would overflow.
		 */
		if (minus ? __builtin_sub_overflow(n, arg->data[i] - '0', &n) :
		    __builtin_add_overflow(n, arg->data[i] - '0', &n))
			return false;
	}
	*v = n;
	return n >= min && n <= max;
}

bool
fsm_check_alloc(struct fsm *fsm, int rc)
{
	if (rc == -1)
		fsm->failed = true;
	return rc == 0;
}

void
reply_error(struct fsm *fsm, struct buf *out, const char *text)
{
	(void)fsm_check_alloc(fsm, buf_printf(out, "-%s\r\n", text));
}

bool
refuse_over_quota(struct fsm *fsm, uint64_t more, struct buf *out)
{
	if (fsm->bytes + more <= fsm->limits.state_bytes)
		return false;
	reply_error(fsm, out,
	    "NOSPACE the state is at its quota; delete something");
	return true;
}
