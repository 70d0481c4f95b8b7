#!/usr/bin/env bash
# check.sh SUITE STATE_DIR [TEST ...]: run tests side by side, print a line for each
# file, and end with what was skipped or left out.  `make check` calls this.
#
#	quick		of the bats files, only the tests with the tag "quick"
#	full		all tests except those with the tag "slow"
#	slow		only the tests with the tag "slow"
#	everything	full and slow
#	again		the files that failed in the last run, one by one
#
# STATE_DIR/cpu gets the processor seconds of each file and of each test.

set -euo pipefail
cd "$(dirname "$0")/.."

export TEST_SUITE=$1
state=$PWD/$2
shift 2
export CPU_LOG=$state/cpu
# Tests mostly wait for something, so more files run than there are processors.
how=(--state=save "-j$((5 * $(nproc)))")

is_built() { [ -x "$DSUTILS_BIN/$1" ]; }

# See support/missing.sh.
stand_in_for_missing_programs() {
	local name names
	mapfile -t names < <(tools/deps.sh --commands test)
	for name in cmd/*; do
		is_built "${name#cmd/}" || names+=("${name#cmd/}")
	done
	mkdir "$CPU_LOG/missing"
	for name in "${names[@]}"; do
		ln -s "$PWD/tests/support/missing.sh" "$CPU_LOG/missing/$name"
	done
	PATH=$CPU_LOG/missing:$PATH
}

# Print a missing program that every test of this file needs, if there is one.
missing_for() {
	local name names=()
	case $1 in
	tests/queue/*)		names=(bats qpush) ;;
	tests/raft/*)		names=(bats raftnode raftctl partsim openssl) ;;
	tests/partsim/*)	names=(bats partsim) ;;
	tests/cap-demo/*)	names=(bats cap-demo partsim) ;;
	tests/lincheck/*)	names=(bats lincheck) ;;
	tests/*)		names=(bats) ;;
	esac
	for name in "${names[@]}"; do
		[ -e "$CPU_LOG/missing/$name" ] || continue
		echo "$name"
		return
	done
}

in_suite() {
	case $TEST_SUITE:$1 in
	quick:tests/*)	grep -q '^# bats [a-z]*_tags=.*quick' "$1" ;;
	slow:*.bats)	grep -q '^# bats [a-z]*_tags=.*slow' "$1" ;;
	slow:*)		false ;;
	esac
}

# Print the files to run.  Those that take long begin first.
choose_files() {
	local file lacking later=()
	for file; do
		in_suite "$file" || continue
		lacking=$(missing_for "$file")
		if [ -n "$lacking" ]; then
			echo "ok # skip $lacking is missing (whole files)" \
			    >>"$CPU_LOG/files.tap"
		elif [[ $file == *.sh ]] || grep -qI 'bats file_tags=long' "$file"; then
			echo "$file"
		else
			later+=("$file")
		fi
	done
	[ ${#later[@]} -eq 0 ] || printf '%s\n' "${later[@]}"
}

results() { cat "$CPU_LOG"/*.tap; }

report_skipped() {
	results | sed -n 's/^\(ok\|1\.\.0\) .*# skip *//Ip' | sort | uniq -c |
	    sed '1i Skipped:'
}

report_left_out() {
	local all ran
	all=$(cat tests/*/*.bats | grep -c '^@test')
	ran=$(cat "$CPU_LOG"/*.bats.tap 2>/dev/null | grep -c '^ok\|^not ok') || :
	echo "Left out: $((all - ran)) of $all tests of the programs (rarer options and"
	echo "faults, other servers) and the fuzzers' inputs.  To run them: make check SLOW=1"
}

report_counts() {
	results | awk '
	    tolower($0) ~ /^ok .*# skip/ { skipped++; next }
	    /^ok/ { passed++ }
	    /^not ok/ { failed++ }
	    END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped }'
}

case $TEST_SUITE in
quick | full | slow | everything)
	mkdir -p "$state"
	rm -f "$state/prove"
	echo "$TEST_SUITE" >"$state/suite" ;;
again)
	[ -e "$state/prove" ] || { echo 'no test was run to its end' >&2; exit 1; }
	TEST_SUITE=$(<"$state/suite")
	how=('--state=failed,save') ;;
*)
	echo "check.sh: SUITE must be quick, full, slow or everything" >&2
	exit 64 ;;
esac
command -v prove >/dev/null || { echo "the tests need Perl's prove" >&2; exit 69; }

rm -rf "$CPU_LOG"
mkdir "$CPU_LOG"
touch "$CPU_LOG/files.tap"
stand_in_for_missing_programs
mapfile -t files < <(choose_files "$@")

status=0
if [ $# -gt 0 ] && [ ${#files[@]} -eq 0 ]; then
	echo 'none of these tests can run' >&2
	status=1
else
	prove --failures --comments --exec tests/support/tap.sh \
	    --statefile="$state/prove" "${how[@]}" "${files[@]}" || status=$?
fi
report_skipped
[ "$TEST_SUITE" != quick ] || report_left_out
if [ -n "${REQUIRE_ALL-}" ] && results | grep '# skip [^ ]* is missing'; then
	echo 'not ok - REQUIRE_ALL is set, and a program is missing' |
	    tee -a "$CPU_LOG/files.tap"
	status=1
fi
if ! results | grep '^ok\|^not ok' >/dev/null; then
	echo 'no test was run' >&2
	status=1
fi
report_counts
exit "$status"
