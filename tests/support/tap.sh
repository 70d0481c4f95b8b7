#!/usr/bin/env bash
# tap.sh TEST: run one test file so that prove(1) can read it: a .bats file
# through bats, anything else as it is.  If $CPU_LOG is a directory, the processor
# seconds of the file, and of all that it started and waited for, are kept there.
# Tests with the tag "slow" run if $SLOW is set, or if $BATS_FILTER picks them.

set -euo pipefail

# A test that says nothing for so many seconds hangs; a busy machine does not.
limit=${TEST_LIMIT:-300}
# The timer of bats itself can miss that its test is over, and then bats waits.
unset BATS_TEST_TIMEOUT

# What a sanitizer finds kills the program: with a report in $SAN_LOG.* under
# bats (helpers.bash looks there), on stderr otherwise.
export ASAN_OPTIONS=${ASAN_OPTIONS:-detect_leaks=1:abort_on_error=0}
export UBSAN_OPTIONS=${UBSAN_OPTIONS:-print_stacktrace=1}
export TSAN_OPTIONS=${TSAN_OPTIONS:-halt_on_error=1:atexit_sleep_ms=20:die_after_fork=0:second_deadlock_stack=1:suppressions=$(
    cd "$(dirname "$0")" && pwd)/tsan.supp}

# Under nohup(1) too, tests are killed by the signals they are sent.
run=(env --default-signal)
case ${DSUTILS_BIN-} in
*/tsan)	# gcc's runtime cannot place itself when the kernel randomises a lot
	run+=(setarch "$(uname -m)" -R) ;;
esac
case $1 in
*.bats)	run+=(bats --tap ${BATS_FILTER:+--filter "$BATS_FILTER"})
	[ -n "${SLOW-}${BATS_FILTER-}" ] || run+=(--filter-tags '!slow') ;;
esac

# Pass on what the test says, and end all that it started when it hangs.
watch() {
	local line file pid rc=0
	while IFS= read -rt "$limit" line || { rc=$?; false; }; do
		printf '%s\n' "$line"
	done
	[ "$rc" -gt 128 ] || return 0
	echo "not ok - nothing was heard of it for $limit s"
	for file in $(TAP_SH='' grep -lsz "^TAP_SH=$$\$" /proc/[0-9]*/environ); do
		pid=${file#/proc/}
		kill -KILL "${pid%/environ}" 2>/dev/null || :
	done
	return 1
}

[ -z "${TAP_SH-}" ] || unset CPU_LOG	# in a test, which has its own
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkfifo "$dir/silence"			# see nap in helpers.bash
export TAP_SH=$$ TAP_SILENCE=$dir/silence LC_ALL=C
cpu=/dev/null
[ ! -d "${CPU_LOG-}" ] || cpu=$CPU_LOG/${1//\//-}.file
TIMEFORMAT="%U %S $1"
{ time "${run[@]}" "$1" 2>&3 3>&-; } 3>&2 2>"$cpu" | watch
