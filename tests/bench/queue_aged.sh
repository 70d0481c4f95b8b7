#!/usr/bin/env bash
# queue_aged.sh: a worker on an aged queue of N (1000000) messages, beside the
# same worker on a new queue that has only the jobs.  tests/support/aged.py
# describes the mix.  The turns take their jobs one after the other.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl'
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
n=${N:-$(full 1000000 50000)}
turn=$((n / 10 / runs))

# The history leaves 28% of its messages behind, so that n are in the queue.
"$root/tests/support/aged.py" --postpone --bytes 100 \
    --backlog $((n * 72 / 100)) aged "$n" |
    awk '$1 == "ready" {
	key = $2 == "-" ? "" : "\"key\":\"" $2 "\","
	print "{" key "\"payload\":\"" $0 "\"}"
    }' | qpush -J new

cat >worker.py <<'END'
import json, os, sys
for jobs, line in enumerate(sys.stdin, 1):
    os.write(3, b"%d 0\n" % json.loads(line)[sys.argv[1]])
print(jobs, file=open("job_count", "w"))
END

single() {
	rate "$turn" qpop -J -n "$turn" --worker "$1" python3 worker.py seq
	[ "$(<job_count)" -eq "$turn" ]
}

many() {
	rate $((3 * turn)) qpop -J -n $((3 * turn)) -b 64 --worker "$1" \
	    python3 worker.py tag
	[ "$(<job_count)" -eq $((3 * turn)) ]
}

about "The aged queue begins with $n messages, and the turns take 40% of them." \
    'A stuck key, dead letters, retries' \
    'and delayed messages are scattered through it.  One Python worker does' \
    'jobs that take no time, there and on a new queue with the same jobs.'
heading 'jobs a second on an aged queue'
versus 'one job at a time; a new queue' '>= 0.7' 'single aged' 'single new'
versus '64 jobs in hand; a new queue' '>= 0.45' 'many aged' 'many new'
figure 'qpop with 64 in hand, private MiB' '<= 32' \
    "memory qpop -J -n $turn -b 64 --worker aged python3 worker.py tag"
