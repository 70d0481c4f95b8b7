#!/usr/bin/env bash
# queue_sink.sh: what it costs that output is safe before it is acknowledged,
# beside release 0.7.0.  N and JOBS are the numbers of lines and of jobs, and
# OLD_BIN has that release.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth'
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
export TMPDIR=$work
line_count=${N:-$(full 10000000 200000)} job_count=${JOBS:-$(full 2000 200)}
old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" f2e134f8 qpop)} ||
	exit 0
lines "$line_count" >input
seq "$job_count" >numbers

released() { PATH=$old:$PATH "$@"; }
beside_released() { versus "$1" "$2" "$3" "released $3"; }

into_reader() {	# options reader
	filled input
	sync -f .
	rate "$line_count" sh -c "qpop $1 q | $2 >got"
	$2 <input | cmp - got
}

into_file() {	# the words after qpop, which write "got"
	filled input
	rm -f got*
	sync -f .
	rate "$line_count" sh -c "qpop $1"
	cmp got input
}

about "A full queue has $line_count lines of 100 bytes." \
    'The peer is release 0.7.0.'
heading 'messages printed a second'
beside_released 'into wc -l' '>= 0.95' "into_reader -a 'wc -l'"
beside_released '-u, into wc -l' '>= 0.95' "into_reader -ua 'wc -l'"
beside_released '-u, into md5sum' '>= 0.95' 'into_reader -ua md5sum'
beside_released 'into a file' '>= 0.95' "into_file '-a q >got'"
beside_released '--into' '>= 0.95' "into_file '--into got q'"

run_jobs() {	# the words after qpop, which write "got"
	filled numbers
	rm -f got*
	sync -f .
	rate "$job_count" sh -c "qpop $1"
	cmp got numbers
}

echo 'while read -r number; do echo "$number"; echo 0 >&3; done' >worker

about 'A job is one echo.'
heading 'jobs a second'
beside_released 'one at a time, into a file' '>= 0.95' \
    "run_jobs '-a -x q echo >got'"
beside_released 'one worker, into a file' '>= 0.95' \
    "run_jobs '-a --worker q sh worker >got'"
beside_released '-k, into a file' '>= 0.95' "run_jobs '-k -P 2 -x q echo >got'"
beside_released '-k -u, into cat' '>= 0.95' \
    "run_jobs '-k -u -P 2 -x q echo | cat >got'"
beside_released '--into' '>= 0.95' "run_jobs '--into got -P 2 -x q echo'"

measure_memory() {	# file word ...
	filled "$1"
	./timer memory qpop "${@:2}" 2>kib | md5sum >/dev/null
	awk '{ print $1 / 1024 }' kib
}

heading 'private memory of qpop, MiB'
beside_released 'printing' '<= 1.05' 'measure_memory input -a q'
beside_released '-u' '<= 1.05' 'measure_memory input -u -a q'
beside_released '-k' '<= 1.05' 'measure_memory numbers -k -P 2 -x q echo'
beside_released 'a command a job' '<= 1.05' 'measure_memory numbers -a -x q echo'
