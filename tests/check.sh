#!/usr/bin/env bash
# check.sh SUITE STATE_DIR [TEST ...]: run tests side by side, print a line for each
# file, and end with what was skipped or left out.  `make check` calls this.
#
#	quick		of the bats files, only the tests with the tag "quick"
#	full		all tests except those with the tag "slow"
#	timed		of those, the ones with the tag "timed", two at a time
#	slow		only the tests with the tag "slow"
#	everything	full and slow
#	again		the tests that failed in the last run, one by one
#
# Tests with one of the tags in $WITHOUT (a,b) are left out.  $TEST_LIST is a list,
# and only its tests run.  Each line of a list has a file, a tab and a title;
# without a title it means the whole file.  A run leaves these in STATE_DIR:
#
#	failed		the list of the tests that failed
#	cpu/plain	the list of those that checked less, because of a sanitizer
#	cpu/		the output of each file, and the seconds of each test

set -euo pipefail
cd "$(dirname "$0")/.."

suite=$1 state=$PWD/$2 without=${WITHOUT-} list=${TEST_LIST-}
shift 2
unset WITHOUT TEST_LIST
export CPU_LOG=$state/cpu
export PORT_CLAIMS=$PWD/build/ports	# Runs side by side share them.
# Tests mostly wait for something, so more files run than there are processors.
jobs=$((5 * $(nproc)))

is_built() { [ -x "$DSUTILS_BIN/$1" ]; }

# `make check` installs only the tools of the quick tests.  The other tools count
# as missing for that suite, so that CI notices if a quick test begins to use one.
missing_commands() {
	tools/deps.sh --commands test
	[ "$suite" != quick ] || tools/deps.sh --not-quick
}

# See support/missing.sh.
stand_in_for_missing_programs() {
	local name names
	mapfile -t names < <(missing_commands | sort -u)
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

# Print about how many tests of this file the suite has.
count_tests() {
	case $suite:$1 in
	quick:*.bats | timed:*.bats | slow:*.bats)
		grep -c "^# bats [a-z]*_tags=.*$suite" "$1" || : ;;
	timed:*.sh | slow:*.sh)
		echo 1 ;;		# It runs bats files, and obeys $TEST_TAGS.
	timed:* | slow:* | quick:tests/*)
		echo 0 ;;
	*.bats)	grep -c '^@test' "$1" || : ;;
	*)	echo 1 ;;
	esac
}

takes_long() { [[ $1 == *.sh ]] || grep -qI '^# bats file_tags=.*long' "$1"; }

# Print the files to run.  Those that take long begin first.
choose_files() {
	local file count lacking
	for file; do
		count=$(count_tests "$file")
		[ "$count" -gt 0 ] || continue
		lacking=$(missing_for "$file")
		if [ -n "$lacking" ]; then
			echo "ok # skip $lacking is missing (whole files)" \
			    >>"$CPU_LOG/files.tap"
		elif takes_long "$file"; then
			echo "1 $count $file"
		else
			echo "0 $count $file"
		fi
	done | sort -s -k 1,1nr -k 2,2nr | cut -d ' ' -f 3-
}

record_of() { echo "$CPU_LOG/${1//\//-}.tap"; }

# Print a list of the tests of this file that failed.  It names the whole file if
# the fault is not that of single tests.
list_failures() {
	awk -v file="$1" '
	    /^1\.\.[0-9]/ { planned = substr($1, 4) }
	    /^(not )?ok/ { ran++ }
	    !/^not ok/ { next }
	    file !~ /\.bats$/ || !sub(/^not ok [0-9]+ /, "") ||
	    /^(setup|teardown)_file failed/ { is_whole = 1 }
	    { titles = titles file "\t" $0 "\n" }
	    END {
		if (is_whole || planned == "" || planned + 0 != ran)
			titles = file "\t\n"
		printf "%s", titles
	    }' "$(record_of "$1")"
}

# A test of the list must have passed: neither skipped, nor missed by its title.
# Of a whole file, at least one test must have.
confirm_passed() {
	local file title rc=0
	while IFS=$'\t' read -r file title; do
		sed -n '/ # skip/Id; s/^ok [0-9]* //p' "$(record_of "$file")" |
		    grep -F ${title:+-x} -e "$title" >/dev/null && continue
		echo "not ok - has not passed again: ${title:-$file}"
		rc=1
	done <"$CPU_LOG/list"
	return "$rc"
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
	results | LC_ALL=C awk '
	    tolower($0) ~ /^ok .*# skip/ { skipped++; next }
	    /^ok/ { passed++ }
	    /^not ok/ { failed++ }
	    END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped }'
}

case $suite in
quick | slow)	tags=$suite ;;
full)		tags='!slow' ;;
timed)		tags='timed,!slow' jobs=2 ;;
everything)	tags='' ;;
again)
	[ -e "$state/failed" ] || { echo 'no test was run to its end' >&2; exit 1; }
	tags=$(<"$state/tags") list=$state/failed jobs=1 ;;
*)
	echo 'check.sh: SUITE must be quick, full, timed, slow or everything' >&2
	exit 64 ;;
esac
[ -z "$without" ] || tags+=${tags:+,}!${without//,/,!}
export TEST_TAGS=$tags
command -v prove >/dev/null || { echo "the tests need Perl's prove" >&2; exit 69; }

rm -rf "$CPU_LOG"
mkdir -p "$CPU_LOG" "$PORT_CLAIMS"
touch "$CPU_LOG/files.tap"
candidates=("$@")
if [ -n "$list" ]; then
	cp "$list" "$CPU_LOG/list"
	mapfile -t candidates < <(cut -f 1 "$list" | sort -u)
fi
for file in "${candidates[@]}"; do
	[ -e "$file" ] || { echo "check.sh: no such test: $file" >&2; exit 66; }
done
echo "$tags" >"$state/tags"
rm -f "$state/failed"
stand_in_for_missing_programs
mapfile -t files < <(choose_files "${candidates[@]}")

status=0
if [ ${#files[@]} -eq 0 ]; then
	echo 'none of these tests can run' >&2
	status=1
else
	prove --failures --comments --exec tests/support/tap.sh "-j$jobs" \
	    "${files[@]}" || status=$?
fi
for file in "${files[@]}"; do
	list_failures "$file"
done >"$CPU_LOG/failed"
mv "$CPU_LOG/failed" "$state/failed"
[ "$suite:$status" != again:0 ] || confirm_passed || status=1
report_skipped
[ "$suite" != quick ] || report_left_out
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
