#!/usr/bin/env bash
# queue_propose.sh: the speed of "qpop | raftctl propose", beside release 0.7.0.
# N and JOBS are the numbers of lines and of jobs, and OLD_BIN has that release.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth raftnode raftctl'
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
export TMPDIR=$work RAFT_DIR=$work/cluster
line_count=${N:-$(full 400000 100000)} job_count=${JOBS:-$(full 1000 200)}
old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" f2e134f8 \
    qpop raftctl)} || exit 0
raftnode=$(command -v raftnode)
lines "$line_count" >input
lines $((4 * line_count)) >long-input
seq "$job_count" >numbers

released() { PATH=$old:$PATH "$@"; }
beside_released() { versus "$1" "$2" "$3" "released $3"; }

start_cluster() {
	rm -rf cluster
	raftctl -q init -n 3
	for node in n1 n2 n3; do
		start "[ -S cluster/$node/client ]" "$raftnode" -C cluster -i $node
	done
	raftctl -q -W 1m wait
	sync -f .
}

into_log() {	# file 'words after qpop' [option of qpush ...]
	filled "$1" "${@:3}"
	start_cluster
	rate "$(qdepth q)" sh -c "qpop $2 | raftctl -q -W 1m propose"
	raftctl -q -W 1m tail | cmp - "$1"
}

about "A queue of $line_count lines of 100 bytes feeds three nodes." \
    'The peer is qpop and raftctl of release 0.7.0, with the same nodes.'
heading 'records committed a second'
beside_released 'printed' '>= 0.9' "into_log input '-a q'"
beside_released 'printed, one key' '>= 0.9' "into_log input '-a q' -k key"
beside_released 'an echo for each' - "into_log numbers '-a -x q echo'"
beside_released 'an echo for each, one key' - \
    "into_log numbers '-a -x q echo' -k key"

measure_memory() {	# file
	filled "$1"
	start_cluster
	./timer memory qpop -a q 2>qpop.kib |
	    ./timer memory raftctl -q -W 1m propose 2>raftctl.kib
	awk '{ sum += $1 } END { print sum / 1024 }' qpop.kib raftctl.kib
}

heading 'private memory of qpop and raftctl, MiB'
beside_released 'this backlog' - 'measure_memory input'
beside_released 'four times the backlog' - 'measure_memory long-input'
