/*
 * result_count_memo: count the results in the file of --into, and remember
 * their command.  Jobs that the queue counts as done beyond that number are
 * missing.
 *
 * The count is saved with each record, but not synced.  If it belongs to
 * another record, as after a power cut or a qpop that keeps no memo, all jobs
 * that were done in the meantime are taken to be in the file.
 *
 * Layout:  qpop-into(5).
 * Errors:  None.  The memo serves only for warnings, so one that cannot be
 *          read or written is treated as absent, silently.
 */
#ifndef CMD_QPOP_SINK_INTO_RESULT_COUNT_MEMO_H
#define CMD_QPOP_SINK_INTO_RESULT_COUNT_MEMO_H

#include "into.h"
#include "target_file.h"

struct memo {
	/* These are hashes, or 0 if there is no command. */
	uint64_t command;	/* The command that added the latest result. */
	uint64_t tried;		/* The command of the latest run. */
	/* These are numbers of jobs. */
	uint64_t results;
	uint64_t missing;	/* Jobs that were done without this file. */
	uint64_t unrecorded;	/* Jobs whose output the file may lack. */
	/* These identify the record that was counted. */
	uint64_t length;
	uint64_t stamp;
	/* A memo of 0.5.0 lacks the following, which are 0 then. */
	uint64_t program, tried_program;	/* These omit the arguments. */
	uint64_t earlier;	/* Jobs that are older than the file. */
};

/* Is the text a memo about this queue?  The text is overwritten. */
bool	memo_parse(char *text, const char *queue_id, struct memo *memo);

/* Findings that may need a warning.  The numbers count jobs. */
struct memo_findings {
	const char *path, *record_path;
	uint64_t jobs;		/* These are done, or in the file. */
	uint64_t by_other_command;
	bool has_same_program;	/* Only the arguments have changed. */
	uint64_t missing, unrecorded;
	/* The missing and unrecorded jobs that are older than the file. */
	uint64_t earlier;
};

/*
 * Read the memo, bring it up to date, and report the findings to the origin.
 * Call this before the first record is written.
 */
void	memo_load_and_report(struct memo *memo, const struct target *target,
	    const struct commit_record *record,
	    const struct into_origin *origin);

/* Count a result that this run has added to the file. */
void	memo_count_result(struct memo *memo, const struct target *target,
	    const struct into_origin *origin);

/* Save the count for the draft of a record, just before it is published. */
void	memo_save(struct memo *memo, const struct target *target,
	    const struct commit_record *record,
	    const struct into_origin *origin);

#endif /* CMD_QPOP_SINK_INTO_RESULT_COUNT_MEMO_H */
