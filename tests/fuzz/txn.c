/*
 * txn: bytes as a history for the judges that answer with a finding.  The first
 * byte chooses level and options.  A no shows operations; everything else
 * without a yes has a reason.
 *
 * Words:   cmd/lincheck/history cmd/lincheck/judge/txn/parse.c
 */

#include <sys/mman.h>

#include <errno.h>
#include <unistd.h>

#include "cmd/lincheck/history/hist.h"
#include "cmd/lincheck/judge/rules/rules.h"
#include "cmd/lincheck/judge/txn/txn.h"
#include "fuzz.h"

static void
check(int rc, struct finding *f)
{
	if (rc == -1)
		must(errno == EBADMSG && f->reason != NULL &&
		    f->bad_op < f->history->cnt);
	else if (f->verdict == FINDING_NO)
		must(f->anomaly != NULL && f->shown_cnt > 0);
	else
		must(f->verdict == FINDING_YES || f->reason != NULL);
	finding_release(f);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct txn_conf conf = { .want_order = true, .want_proof = true };
	struct txn_levels levels;
	struct op_history h;
	struct hist_note note;
	struct finding f;
	int fd, rc;

	if (size == 0)
		return 0;
	fd = memfd_create("history", MFD_CLOEXEC);
	must(fd != -1 &&
	    pwrite(fd, data + 1, size - 1, 0) == (ssize_t)size - 1);
	rc = hist_read(fd, &(struct hist_conf){ 0 }, &h, &note);
	close(fd);
	if (rc == -1)
		return 0;
	conf.level = (enum txn_level)(data[0] % TXN_LEVELS);
	conf.nil_any = (data[0] & 64) != 0;
	conf.init_unknown = (data[0] & 128) != 0;
	must(!txn_looks_like_list_append(&h) || !rules_looks_like_bank(&h));
	check(txn_judge(&h, &conf, &levels, &f), &f);
	check(rules_check_unique_ids(&h, &f), &f);
	check(rules_check_bank(&h, &(struct rules_bank){ 0 }, &f), &f);
	check(rules_check_eventual(&h, &(struct linz_conf){ 0 }, &f), &f);
	op_history_release(&h);
	return 0;
}
