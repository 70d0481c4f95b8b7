/*
 * qpop_script: what qpop concludes from a shell script.  qpop -b may refuse a
 * script that is FIXED, so no row may ever become that, or cease to be it.
 */

#include "cmd/qpop/command/script_scan.h"

#include "tap.h"

#define FIXED	SCRIPT_FIXED
#define PERHAPS	SCRIPT_PERHAPS_FIXED
#define FREE	SCRIPT_NOT_FIXED
#define COPY	"\ncat \"$1\" >\"$2\""
#define LOOP	"while read -r line; do :; done"

enum { FIRST = 1, SKIPS = 2 };	/* It expands $1; it skips a last line. */

static const struct row {
	enum script_reach reach;
	int answers;
	const char *text;
} rows[] = {
	{ FREE, 0, "" },
	{ FREE, 0, "echo waiting for it" },
	{ FREE, FIRST, "gzip \"$@\"" },
	{ FREE, FIRST, "echo $1 ${*}" },
	{ FREE, FIRST, "echo $1 ${#}" },
	{ FREE, FIRST, "echo $1 ${!i}" },
	{ FREE, FIRST, "echo $1 $argv" },
	{ FREE, FIRST, "echo $1 `ls \"$@\"`" },
	{ FREE, FIRST, "echo $1; for f do :; done" },
	{ FREE, FIRST, "while echo $1; shift; do :; done" },
	{ FREE, FIRST, "until [ ! $1 ]; do command shift>&-; done" },
	{ FREE, FIRST, "cat <<E\n$1 of $#\nE" },

	{ FIXED, 0, "gzip $0" },
	{ FIXED, 0, "awk '{print $1}' file" },
	{ FIXED, 0, "echo \\$1 # $1" },
	{ FIXED, 0, "eval 'cat $1 >$2'" },
	{ FIXED, 0, "x=`awk '{print $1}'`" },
	{ FIXED, 0, "cat <<E\n$(awk '{print $1}')\nE" },
	{ FIXED, FIRST, "echo \"it's $1\"" },
	{ FIXED, FIRST, "echo ${x:-${1%.c}}" },
	{ FIXED, FIRST, "echo `basename $1`" },
	{ FIXED, FIRST, "echo $(($1 + 1))" },
	{ FIXED, FIRST, COPY },
	{ FIXED, FIRST, "jq . file" COPY },
	{ FIXED, FIRST, "echo '$@' night shift" COPY },
	{ FIXED, FIRST, "for try in 1 2; do :; done" COPY },
	{ FIXED, FIRST, "for ((;;)); do :; done" COPY },
	{ FIXED, FIRST, "case $1 in a) ;; esac" COPY },
	{ FIXED, FIRST, "trap 'rm x' 0" COPY },
	{ FIXED, FIRST, "text=\"now waiting for $1\"" COPY },
	{ FIXED, FIRST, "n=3\n\tfor ((i = 0; i < n; i++)); do :; done" COPY },
	{ FIXED, FIRST, "perl -e 'print lc($_) . 1'" COPY },
	{ FIXED, FIRST, "echo \"(1) source is $1\"" COPY },
	{ FIXED, FIRST, "# << wait for it" COPY },
	{ FIXED, FIRST, "x=\"a b\" . ./library" COPY },
	{ FIXED, FIRST, "title=\"the night\" shift" COPY },
	{ FIXED, FIRST, "function log { for x; do :; done; }; gzip $1" },
	{ FIXED, FIRST, "grep -f <(ls $1) for" },

	{ PERHAPS, 0, "awk '{print $1}' | jq . -" },
	{ PERHAPS, 0, "echo ${#1} for '$1'" },
	{ PERHAPS, FIRST, "key=${Q_KEY%% #*}; jq . $1 >$2" },
	{ PERHAPS, FIRST, "shift" COPY },
	{ PERHAPS, FIRST, "if (:) then shift; fi" COPY },
	{ PERHAPS, FIRST, "echo \"$@\"" COPY },
	{ PERHAPS, FIRST, "x=1 . ./library" COPY },
	{ PERHAPS, FIRST, "eval 'echo $@'" COPY },
	{ PERHAPS, FIRST, "case $1 in a) jq . x ;; esac" COPY },
	{ PERHAPS, FIRST, "echo `date` waiting for it" COPY },
	{ PERHAPS, FIRST, "echo $'a' waiting for it" COPY },
	{ PERHAPS, FIRST, "cat <<'E'\n$@\nE" COPY },
	{ PERHAPS, FIRST, "for i in 1; do echo shift; done" COPY },
	{ PERHAPS, FIRST, "text=\"waiting for $1\"" COPY },
	{ PERHAPS, FIRST, "echo \"$(date) source is $1\"" COPY },
	{ PERHAPS, FIRST, "cp $(ls) . && :" COPY },
	{ PERHAPS, FIRST, "echo \"<< waiting for it\"" COPY },

	{ FREE, SKIPS, LOOP },
	{ FREE, SKIPS, "cat | " LOOP },
	{ FREE, SKIPS, "f() { " LOOP "; }; f" },
	{ FREE, SKIPS, "command -v jq >/dev/null; " LOOP },
	{ FREE, SKIPS, "x=${y#*|}; " LOOP },
	{ FREE, 0, "f() { " LOOP "; }" },
	{ FREE, 0, "sort | " LOOP },
	{ FREE, 0, "x=$(cat); " LOOP },
	{ FREE, 0, LOOP " <file" },
	{ FREE, 0, "while ! read x; do :; done" },
	{ FREE, 0, "while read x || [ \"$x\" ]; do :; done" },
};

static void
check_row(const struct row *row)
{
	struct script script = { row->text, .loop_must_be_first = true };
	int answers = 0;

	script_analyze(&script);
	if ((script.expands & (SCRIPT_FIRST | SCRIPT_LIST)) != 0)
		answers |= FIRST;
	if (script.skips_last_line)
		answers |= SKIPS;
	is_int(script_guess_argument_use(&script), row->reach, "reach: %s",
	    row->text);
	is_int(answers, row->answers, "answers: %s", row->text);
}

int
main(void)
{
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		check_row(&rows[i]);
	return tap_end();
}
