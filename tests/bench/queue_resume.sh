#!/usr/bin/env bash
# queue_resume.sh: what qpush --resume costs, beside release 0.7.0 and GNU
# parallel.  N is the number of lines, and OLD_BIN has that release.  parallel
# gets as many lines as it can pass in PEER_SECONDS.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth' parallel
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
export TMPDIR=$work PARALLEL_HOME=$work
line_count=${N:-$(full 1000000 100000)}
peer_seconds=${PEER_SECONDS:-$(full 60 4)}
peer_version parallel "$(version_of parallel --version)"
seq -f /some/file/name/%.0f "$line_count" >input

# A shell's counters include the children that it has waited for.
megabytes_written() {	# command ...
	sh -c '"$@" >&2 && cat /proc/$$/io' sh "$@" |
	    awk '$1 == "wchar:" { print $2 / 1e6 }'
}

first_run() {	# lines
	rm -rf q got*
	head -n "$1" input | megabytes_written qpush --resume q
}

work_off() {	# lines
	megabytes_written qpop --into got -b 1000 q cat
	head -n "$1" input | cmp - got
}

first_run_memory() {
	rm -rf q got*
	memory qpush --resume q < <(cat input)
}

typed_again() {
	rate "$line_count" qpush -q --resume q < <(cat input)
	[ "$(qdepth q)" -eq 0 ]
}

# Running so many jobs would take hours, so the log repeats one real entry.
typed_again_peer() {	# lines
	parallel --joblog one.log true ::: 1
	awk -v count="$1" 'BEGIN { FS = OFS = "\t" }
	    NR == 1 { print }
	    NR == 2 { for ($1 = 1; $1 <= count; $1++) print }' one.log >joblog
	head -n "$1" input | rate "$1" parallel --resume --joblog joblog false
	[ "$(wc -l <joblog)" -eq $(($1 + 1)) ]
}

heading 'private memory of qpush --resume, MiB'
figure "$line_count new lines" '<= 143' first_run_memory

work_off "$line_count" >/dev/null
peer_count=$(value 'typed_again_peer 10000' | awk -v most="$line_count" \
    -v seconds="$peer_seconds" '{ n = int($1 * seconds) }
    END { print n < most ? n : most }')
about "qpush reads $line_count lines, and parallel $peer_count." \
    'All their jobs are finished, so neither has anything to run.'
heading 'typed again over finished work, lines/s'
versus '--resume, beside parallel --resume' '>= 1' typed_again \
    "typed_again_peer $peer_count"

old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" f2e134f8 \
    qpush qpop)} || exit 0

about 'The lines have about 23 bytes, and come from a pipe.' \
    'For a million, the targets are 900 and 300.'
columns 'MB written' 'qpush --resume' 'qpop --into -b 1000'
for count in $((line_count / 10)) "$line_count"; do
	row "$count lines" "$(value "first_run $count")" \
	    "$(value "work_off $count")"
	row "$count lines, 0.7.0" "$(PATH=$old:$PATH value "first_run $count")" \
	    "$(PATH=$old:$PATH value "work_off $count")"
done
