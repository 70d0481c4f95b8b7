#!/usr/bin/env bash
# queue_sink.sh: what it costs that output is safe before it is acknowledged,
# beside release 0.4.0.  N and JOBS are the numbers of lines and of jobs, and
# OLD_BIN has that release.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth'
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
export TMPDIR=$work
line_count=${N:-$(full 10000000 200000)} job_count=${JOBS:-$(full 2000 200)}
old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" f2cfd2c6 qpop)} ||
	exit 0
lines "$line_count" >input
seq "$job_count" >numbers

into_reader() {	# qpop-with-options reader
	filled input
	sync -f .
	seconds sh -c "$1 -a q | $2 >got"
	$2 <input | cmp - got
}

about "A full queue has $line_count lines of 100 bytes." \
    'The peer is release 0.4.0, which has no -u.'
heading 'seconds to print into a pipe'
versus '-u, into wc -l' '<= 1.1' \
    "into_reader 'qpop -u' 'wc -l'" "into_reader '$old/qpop' 'wc -l'"
versus '-u, into md5sum' '<= 1.25' \
    "into_reader 'qpop -u' md5sum" "into_reader '$old/qpop' md5sum"
versus 'without -u, into wc -l' '<= 1' \
    "into_reader qpop 'wc -l'" "into_reader '$old/qpop' 'wc -l'"

three_lines() {	# qpop-with-options
	local count
	count=$(full 200 10)
	[ "$(sh -c "seq 3 | qpush | $1 | cat")" = "$(seq 3)" ]
	seconds sh -ec "for i in \$(seq $count); do
	    seq 3 | qpush | $1 | cat; done >/dev/null" |
	    awk -v count="$count" '{ print 1000 * $1 / count }'
}

about 'With -u, three lines should take at most 3 ms more.'
heading 'milliseconds for 3 lines into cat'
versus '-u' - "three_lines 'qpop -u'" "three_lines '$old/qpop'"

echo_jobs() {	# the start of a command line that writes "got"
	filled numbers
	rm -f got*
	sync -f .
	rate "$job_count" sh -c "$1 -P 2 -x q echo"
	cmp got numbers
}

stream_into() {	# qpop
	filled input
	rm -f got*
	sync -f .
	rate "$line_count" "$1" --into got q
	cmp got input
}

about 'A job is one echo.  Release 0.4.0 does not sync the file of -k.'
heading 'messages a second into a file'
versus '-k >file, jobs' '>= 0.9' \
    "echo_jobs 'qpop -k >got'" "echo_jobs '$old/qpop -k >got'"
versus '--into, jobs' '>= 1' \
    "echo_jobs 'qpop --into got'" "echo_jobs '$old/qpop --into got'"
versus '--into, a stream' '>= 1' 'stream_into qpop' "stream_into '$old/qpop'"

memory_with_reader() {
	filled input
	./timer memory qpop -u -a q 2>kib | md5sum >/dev/null
	awk '{ print $1 / 1024 }' kib
}

heading 'private memory of qpop, MiB'
figure '-u, into md5sum' '<= 32' memory_with_reader
