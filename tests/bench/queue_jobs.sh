#!/usr/bin/env bash
# queue_jobs.sh: the rate and the memory of jobs, in a directory and on NATS,
# beside release 0.7.0.  JOBS is the number of jobs, and OLD_BIN has that release.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth' nats-server
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
export TMPDIR=$work
job_count=${JOBS:-$(full 3000 300)}
old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" f2e134f8 qpop)} ||
	exit 0
seq "$job_count" >numbers
seq $((10 * job_count)) >many
echo 'while read -r number; do echo "$number"; echo 0 >&3; done' >worker

released() { PATH=$old:$PATH "$@"; }
beside_released() { versus "$1" "$2" "$3" "released $3"; }

# This replaces the function of queue_common.bash, which knows only directories.
fresh() {
	qctl rm q 2>/dev/null || :
	qctl create q
}

run_line() {	# file command ...
	filled "$1"
	sync -f .
	rate "$(wc -l <"$1")" "${@:2}"
	sort -n got | cmp - "$1"
}

run_jobs() { run_line "$1" sh -c "qpop ${*:2} >got"; }
run_at_terminal() { run_line "$1" script -qec "qpop ${*:2} >got" /dev/null; }

measure_memory() {	# file word ...
	filled "$1"
	./timer memory qpop "${@:2}" 2>kib | md5sum >/dev/null
	awk '{ print $1 / 1024 }' kib
}

compare_modes() {	# goal function
	beside_released 'a command a job' "$1" "$2 numbers -a -x q echo"
	beside_released 'the same with -P 2' "$1" "$2 numbers -a -P 2 -x q echo"
	beside_released '-k -P 2' "$1" "$2 numbers -k -P 2 -x q echo"
	beside_released 'one worker' "$1" "$2 many -a --worker q sh worker"
	beside_released 'two workers' "$1" "$2 many -a -P 2 --worker q sh worker"
}

about 'A job is one echo.' 'The peer is release 0.7.0.'
heading 'jobs a second'
compare_modes '>= 0.95' run_jobs
beside_released 'a command a job, at a terminal' '>= 0.95' \
    'run_at_terminal numbers -a -x q echo </dev/null'
heading 'private memory of qpop, MiB'
compare_modes '<= 1.05' measure_memory

pkg-config --exists libnats || exit 0
peer_version nats-server "$(version_of nats-server --version)"
url() { grep -ho 'nats://[^"]*' ./*.ports 2>/dev/null; }
start 'url >/dev/null' nats-server -js -sd store -a 127.0.0.1 -p -1 \
    --ports_file_dir "$work"
DSQUEUE_AT=$(url)/
export DSQUEUE_AT
# Each message costs a round trip, so fewer take as long.
seq $((job_count / 2)) >numbers
seq $((2 * job_count)) >many
heading 'jobs a second, on NATS'
compare_modes '>= 0.95' run_jobs
heading 'private memory of qpop on NATS, MiB'
compare_modes '<= 1.05' measure_memory
