#!/usr/bin/env bash
# queue_output.sh: qpop -k and --into beside GNU parallel, and --into and
# --results beside release 0.7.0.  JOBS and N are the numbers of jobs and of
# lines, and BYTES is the output of one long job.  OLD_BIN has that release.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth' parallel
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
export TMPDIR=$work PARALLEL_HOME=$work
job_count=${JOBS:-$(full 2000 200)} line_count=${N:-$(full 1000000 200000)}
bytes=${BYTES:-$(full 1000000000 100000000)}
peer_version parallel "$(version_of parallel --version)"
seq "$job_count" >numbers
lines "$line_count" >input

# Time a command line that copies the numbers to "got", one echo for each.
echo_jobs() {
	rm -rf q got* joblog
	rate "$job_count" sh -c "$1" <numbers
	cmp got numbers
}

ordered() { echo_jobs 'qpush | qpop -k -P 2 -x - echo >got'; }
ordered_peer() { echo_jobs 'parallel -k -j 2 echo >got'; }
resumable() { echo_jobs 'qpush --resume q | qpop -P 2 -x --into got q echo'; }
resumable_peer() { echo_jobs 'parallel -k -j 2 --joblog joblog echo >got'; }

about "$job_count jobs of one echo each run two at a time; qpush is included." \
    'parallel syncs nothing, but starts a shell for each job.'
heading 'jobs a second, with output in order'
versus '-k, beside parallel -k' '>= 3' ordered ordered_peer
versus '--into, beside parallel -k --joblog' '>= 2.5' resumable resumable_peer

memory_for() {	# file argument ...
	filled "$1"
	rm -f got*
	memory qpop "${@:2}"
	rm -f got*
}

echo "$bytes" >size
long_job='-x q head /dev/zero -c'
about "The long job prints $bytes bytes."
heading 'private memory of qpop, MiB'
figure '-k, one long job' '<= 32' "memory_for size -k $long_job"
figure '--into, one long job' '<= 32' "memory_for size --into got $long_job"
figure '--into, short jobs' '<= 32' 'memory_for numbers --into got -P 2 q cat'
figure '--into, a stream' '<= 32' 'memory_for input --into got q'

# Each version finishes a queue of its own once; only the later runs are timed.
type_again() {	# directory-of-programs input times
	local name=again.${1//\//_}.$2
	local line="'$1/qpush' --resume $name <$2 |
	    '$1/qpop' -P 2 -b 10000 --into $name.out $name cat"
	[ -e "$name" ] || sh -c "$line"
	seconds sh -ec "for _ in \$(seq $3); do $line; done"
	cmp "$name.out" "$2"
}

old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" f2e134f8 \
    qpush qpop)} || exit 0
ours=$(dirname "$(command -v qpop)")
about 'The peer is release 0.7.0.  The line is qpush --resume | qpop --into.'
heading 'seconds to type a finished line again'
versus "$job_count jobs, 50 times" '<= 1.1' \
    "type_again '$ours' numbers 50" "type_again '$old' numbers 50"
versus "$line_count jobs" '<= 1.1' \
    "type_again '$ours' input 1" "type_again '$old' input 1"

stream_to_file() {
	filled input
	rm -f got*
	sync -f .
	rate "$line_count" sh -c "$1"
	cmp got input
}

# Old results stay, because ext4 is slow to reuse inodes that were just freed.
keep_results() {	# qpop option ...
	local directory
	directory=$(mktemp -d)
	filled numbers
	sync -f .
	rate "$job_count" "$@" -a -x --results "$directory" q echo
	cat "$directory"/*/stdout | sort -n | cmp - numbers
}

stream() { stream_to_file 'qpop --into got q'; }
old_stream() { stream_to_file "'$old/qpop' -a q >got"; }
old_results() { keep_results "$old/qpop" "$@"; }

about 'The peer is release 0.7.0.  Lines have 100 bytes; a job is one echo.'
heading 'messages a second'
versus '--into, a stream, beside qpop -a >file' '>= 0.7' stream old_stream
versus '--results, two jobs at a time' '>= 0.9' \
    'keep_results qpop -P 2' 'old_results -P 2'
versus '--results, one job at a time' - 'keep_results qpop' old_results
