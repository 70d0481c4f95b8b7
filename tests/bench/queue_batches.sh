#!/usr/bin/env bash
# queue_batches.sh: "qpush | qpop" with a command, beside GNU parallel and xargs.
# N is the number of lines for the batches.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth' parallel
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
export TMPDIR=$work PARALLEL_HOME=$work
peer_version parallel "$(version_of parallel --version)"
peer_version xargs "$(version_of xargs --version)"
count=${N:-$(full 1000000 200000)}
job_count=$((count / 200))
lines "$count" >long
seq "$count" >short
seq "$job_count" >few

count_lines() {
	rate "$count" sh -c "<long $1 wc -l >counts"
	[ "$(awk '{ sum += $1 } END { print sum }' counts)" -eq "$count" ]
}
our_blocks() { count_lines 'qpush | qpop -P 2 -b 10000 -'; }
their_blocks() { count_lines 'parallel --pipe -j 2'; }
their_parts() { count_lines 'parallel --pipepart -a long --block 1M -j 2'; }

about "Two \`wc -l\` at a time count $count lines of 100 bytes, in batches" \
    'of a megabyte.  Only qpush syncs them to the disk.  --pipepart needs a' \
    'file as its input.'
compare 'batches on standard input, lines/s' our_blocks \
    'parallel --pipe' '>= 1.5' their_blocks \
    'parallel --pipepart' - their_parts

our_arguments() { seconds sh -c "qpush <$1 | qpop -x -b 20000 - true"; }
# With a larger -s the kernel refuses the long lines, and xargs has to try again.
their_arguments() { seconds xargs -d '\n' -n 20000 -s 1800000 true <"$1"; }

# true cannot show that it got every line, so printf takes its place once.
qpush <short | qpop -x -b 20000 - printf '%s\n' | cmp - <(seq "$count")
qpush <few | qpop -P 16 -x - printf '%s\n' | sort -n | cmp - <(seq "$job_count")

about "\`true\` gets $count lines as arguments, up to 20,000 at a time." \
    'xargs stores nothing.'
heading 'batches of arguments, seconds'
versus 'short lines, beside xargs' '<= 3' \
    'our_arguments short' 'their_arguments short'
versus 'lines of 100 bytes, beside xargs' '<= 3' \
    'our_arguments long' 'their_arguments long'

batch_memory() {
	fresh
	qpush q <long
	memory qpop -a -P 2 -b 10000 q true
}
figure 'qpop -P 2 -b 10000, private MiB' '<= 34' batch_memory

# The target is 32 MiB, and the seven batches that -k -P 4 can hold.
ordered_memory() {
	fresh
	qpush q <long
	memory qpop -k -P 4 -b 20000 q sh -c 'exec gzip >/dev/null'
}
figure 'qpop -k -P 4 -b 20000 gzip, private MiB' '<= 45' ordered_memory

our_jobs() { rate "$job_count" sh -c "qpush <few | qpop -P $1 -x - true"; }
their_jobs() { rate "$job_count" xargs -d '\n' -P "$1" -n 1 true <few; }
bare_jobs() { rate "$job_count" ./bare "$job_count" "$1" "$(type -P true)" 1; }

compile bare queue_bare_jobs.c -pthread
about "\`true\` runs once for each of $job_count lines; xargs keeps no record." \
    'The bare loop is a C program that only gives each job a FIFO and a synced' \
    'record, as qpop does.'
heading 'a command for each line, commands/s'
for slots in 2 16; do
	rm -f .ours .xargs .bare
	for ((turn = 0; turn < runs; turn++)); do
		measure .ours "our_jobs $slots"
		measure .xargs "their_jobs $slots"
		measure .bare "bare_jobs $slots"
	done
	tell "-P $slots, beside xargs" '>= 0.7' .ours .xargs
	tell "-P $slots, beside the bare loop" - .ours .bare
done
