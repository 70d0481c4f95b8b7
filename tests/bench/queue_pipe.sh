#!/usr/bin/env bash
# queue_pipe.sh: "qpush | qpop" beside a plain pipe and a file, and keys by name
# beside keys by number.  Lines have 100 bytes; N lists how many.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth'
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
export TMPDIR=$work
read -ra counts <<<"${N:-$(full '1000000 10000000' 200000)}"

# Time a command line that prints the input, and check the size of its output.
pass_through() {
	rm -rf q file
	sync -f .
	seconds sh -c "$1 | wc -c >size"
	[ "$(<size)" -eq "$(wc -c <input)" ]
}

nameless() { pass_through 'cat input | qpush | qpop'; }
named() { pass_through 'cat input | qpush q | qpop -a q'; }
two_cats() { pass_through 'cat input | cat | cat'; }
synced_file() { pass_through 'cat input | cat >file; sync file; cat file'; }

# Each turn measures both programs.
measure_memory() {
	local turn
	rm -rf q file qpush.kib qpop.mib
	for ((turn = 0; turn < runs; turn++)); do
		./timer memory qpush <input 2>>qpush.kib | memory qpop >>qpop.mib
	done
	awk '{ print $1 / 1024 }' qpush.kib >qpush.mib
}

for count in "${counts[@]}"; do
	lines "$count" >input
	about "$count lines of 100 bytes pass from cat through" \
	    '`qpush | qpop` to wc.'
	compare "seconds for a pipe of $count lines" nameless \
	    'write, sync and read a file' '<= 2' synced_file \
	    'two cats, without a disk' - two_cats \
	    'the pipe with a named queue' - named
	measure_memory
	tell 'qpush, private MiB' '<= 32' qpush.mib
	tell 'qpop, private MiB' '<= 32' qpop.mib
done

three_lines() {	# the rest of the pipeline
	local count
	count=$(full 200 10)
	[ "$(sh -c "seq 3 | $1")" = "$(seq 3)" ]
	seconds sh -ec "for i in \$(seq $count); do seq 3 | $1; done >/dev/null" |
	    awk -v count="$count" '{ print 1000 * $1 / count }'
}

compile bare_files queue_bare_files.c
about 'A short pipe creates a queue, syncs it 9 times, and removes it.'
compare 'milliseconds for a pipe of 3 lines' "three_lines 'qpush | qpop'" \
    'two cats, without a disk' '<= 5' "three_lines 'cat | cat'" \
    'our file operations alone, replayed in C' - \
    "three_lines './bare_files | cat'"

count=${counts[0]}
lines "$count" 1000 >input
perl -e 'printf qq({"user":"%09d","event":{"id":%d,"kind":"click"},) .
    qq("page":"%029d"}\n), $_ % 1000, 1e8 + $_, $_ for 1 .. shift' "$count" >json
perl -e 'print "user,id,kind,page\n"; printf qq(%09d,%09d,"a, b",%072d\n),
    $_ % 1000, $_, $_ for 1 .. shift' "$count" >table

push_keyed() {	# field file
	fresh
	rate "$count" qpush -F "$1" q <"$2"
	[ "$(qdepth q)" -eq "$count" ]
}

about 'qpush takes 1,000 different keys from lines of 100 bytes: by name (ours),' \
    'and as the first field between blanks (peer).'
heading 'keyed pushes a second'
versus 'JSON member, beside -F 1' '>= 0.5' \
    'push_keyed .user json' 'push_keyed 1 input'
versus 'CSV column, beside -F 1' - 'push_keyed user table' 'push_keyed 1 input'
