#!/usr/bin/env bash
# queue_idle.sh: the cost of consumers that wait, and the rate of busy ones,
# beside release 0.7.0.  OLD_BIN has that release.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth'
old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" f2e134f8 qpop)} ||
	exit 0
consumer_count=100
message_count=$(full 10 3)
job_count=$(full 2000 200)

released() { PATH=$old:$PATH "$@"; }
beside_released() { versus "$1" "$2" "$3" "released $3"; }

count_processor_ms() {
	local pid files=()
	for pid in "${pids[@]}"; do files+=("/proc/$pid"/task/*/schedstat); done
	awk '{ ns += $1 } END { printf "%d\n", ns / 1e6 }' "${files[@]}"
}

measure_lone_message() {
	local i before
	rm -rf q
	qctl create q
	for ((i = 0; i < consumer_count; i++)); do start : qpop -f q true; done
	until [ "$(find q/holders -type p | wc -l)" -ge "$consumer_count" ]; do
		sleep 0.1
	done
	sleep 1
	before=$(count_processor_ms)
	for ((i = 0; i < message_count; i++)); do
		qpush q "$i"
		sleep 0.2
	done
	qctl wait q
	awk "BEGIN { print ($(count_processor_ms) - $before) / $message_count }"
}

run_consumers() {	# count
	seq "$1" | xargs -P "$1" -I % qpop -f q true
}

measure_busy() {	# count of consumers
	rm -rf q
	seq "$job_count" | qpush q
	qctl close q
	rate "$job_count" run_consumers "$1"
	[ "$(qdepth q)" -eq 0 ]
}

about 'Each consumer is "qpop -f q true".' 'The peer is release 0.7.0.'
heading 'processor time for a lone message, ms'
beside_released "$consumer_count idle consumers" '<= 0.5' measure_lone_message
heading 'jobs a second'
beside_released 'one busy consumer' '>= 0.95' 'measure_busy 1'
beside_released 'four busy consumers' '>= 0.95' 'measure_busy 4'
