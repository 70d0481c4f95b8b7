#!/usr/bin/env bash
# tap.sh TEST: run one test file so that prove(1) can read it: a .bats file
# through bats, anything else as it is.  The file fails if any of its processes
# crashes or has a sanitizer's report.
#
# $TEST_TAGS chooses among the tests of a .bats file, as --filter-tags of bats
# does, and $BATS_FILTER chooses by title instead.  If $CPU_LOG is a directory, it
# gets the file's processor seconds and its whole output; comments are then printed
# only after a failure.  A list in it, as check.sh describes, narrows the choice.

set -euo pipefail

support=$(cd "${0%/*}" && pwd)
# A test that says nothing for so many seconds hangs; a busy machine does not.
limit=${TEST_LIMIT:-300}
# The timer of bats itself can miss that its test is over, and then bats waits.
unset BATS_TEST_TIMEOUT
[ -z "${TAP_SH-}" ] || unset CPU_LOG TEST_TAGS		# called by a test

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkfifo "$dir/silence"			# see nap in helpers.bash
export TAP_SH=$$ TAP_SILENCE=$dir/silence LC_ALL=C

# Reports go to files, because a test may discard a program's standard error.
# helpers.bash gives each test files of its own, and notes their name here: a test
# that is killed cannot show them.
export TAP_LAST_LOG=$dir/last-log
echo "$dir/none" >"$TAP_LAST_LOG"
: "${ASAN_OPTIONS:=detect_leaks=1:abort_on_error=0}"
: "${UBSAN_OPTIONS:=print_stacktrace=1}"
: "${TSAN_OPTIONS:=halt_on_error=1:atexit_sleep_ms=20:die_after_fork=0:\
second_deadlock_stack=1:suppressions=$support/tsan.supp}"
export {ASAN,UBSAN,TSAN}_OPTIONS+=":log_path=$dir/report"
export DSUTILS_CRASH_LOG=$dir/report.crash

# Print a regular expression for the titles that the list has for this file, or
# nothing for all.  bats compares it with the source, which may have backslashes.
listed_titles() {
	[ -e "${CPU_LOG-}/list" ] || return 0
	! grep -qFx -e "$1"$'\t' "$CPU_LOG/list" || return 0
	awk -F '\t' -v file="$1" '$1 == file { print $2 }' "$CPU_LOG/list" |
	    sed '/^$/d; s/[^[:alnum:] ]/\\\\?./g; s/.*/^&$/' | paste -sd '|'
}

tags=${TEST_TAGS-'!slow'}
[ -z "${SLOW-}" ] || tags=${TEST_TAGS-}
titles=$(listed_titles "$1")
[ -z "${BATS_FILTER-}" ] || tags='' titles=$BATS_FILTER
# Under nohup(1) too, tests are killed by the signals they are sent.
run=(env --default-signal)
case ${DSUTILS_BIN-} in
*/tsan)	# gcc's runtime cannot place itself when the kernel randomises a lot
	run+=(setarch "$(uname -m)" -R) ;;
esac
if [[ $1 == *.bats ]]; then
	run+=(bats --tap)
	# Without parentheses, bats would split a filter such as "-J" into options.
	[ -z "$titles" ] || run+=(--filter "($titles)")
	[ -z "$tags" ] || run+=(--filter-tags "$tags")
fi

cpu=/dev/null record=/dev/null show_comments=yes
if [ -d "${CPU_LOG-}" ]; then
	cpu=$CPU_LOG/${1//\//-}.file record=$CPU_LOG/${1//\//-}.tap show_comments=''
fi

kill_processes_of_file() {
	local file pid
	for file in $(TAP_SH='' grep -lsz "^TAP_SH=$$\$" /proc/[0-9]*/environ); do
		pid=${file#/proc/}
		kill -KILL "${pid%/environ}" 2>/dev/null || :
	done
}

# Pass on what the test says, and end all that it started when it hangs.
watch() {
	local line held='' rc=0
	while IFS= read -rt "$limit" line || { rc=$?; false; }; do
		printf '%s\n' "$line" >&4
		[ "$line" != 1..0 ] || line+=' # skip no test of this file was chosen'
		case $show_comments:$line in
		':#'*)		held+=$line$'\n'; continue ;;
		':not ok'*)	printf %s "$held"; show_comments=yes ;;
		esac
		held=''
		printf '%s\n' "$line"
	done 4>"$record"
	[ "$rc" -gt 128 ] || return 0
	printf '%s\n' "not ok - nothing was heard of it for $limit s" \
	    '# timing: a wait ran out' | tee -a "$record"
	kill_processes_of_file
	return 1
}

status=0
TIMEFORMAT="%U %S $1 %R"
{ time "${run[@]}" "$1" 2>&3 3>&-; } 3>&2 2>"$cpu" | watch || status=$?
for report in "$dir"/report.* "$(<"$TAP_LAST_LOG")".*; do
	[ -e "$report" ] || continue
	echo 'not ok - a program has crashed'
	{ echo "crash report: $report"; cat "$report"; } | sed 's/^/# /'
	status=1
done
[ "$status" -eq 0 ] || grep -q '^not ok' "$record" ||
    echo "not ok - exit status $status" >>"$record"
exit "$status"
