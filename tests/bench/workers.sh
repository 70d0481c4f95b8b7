#!/usr/bin/env bash
# workers.sh: empty Python jobs and two workers: qpop --worker beside Celery and RQ.
# The peers acknowledge after the work, fork for no job, keep no result, and use a
# Redis without persistence on a Unix socket.  Their start is not timed; ours is.
# Our cost is two transactions a job, claim and acknowledgement, each of which locks
# the queue, writes the journal and commits the index.

set -euo pipefail
: "${RUNS:=${QUICK:+1}}" "${RUNS:=3}"
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop' redis-server redis-tools
n=${N:-$(full 20000 2000)}
python=/usr/bin/python3		# the one that has Debian's packages
cp "$root/tests/bench/workers.py" .

cat >plain.py <<'END'
import os, sys
for line in sys.stdin:
    os.write(3, b"0\n")
for line in open(f"/proc/{os.getppid()}/status"):
    if line.startswith("VmHWM"):
        print(int(line.split()[1]) / 1024, file=open("peak", "w"))
END
cat >keyed.py <<'END'
import json, os, sys
for line in sys.stdin:
    os.write(3, b"%d 0\n" % json.loads(line)["seq"])
END

ours() {
	rm -rf q
	seq "$n" | qpush q
	rate "$n" qpop -a -P 2 --worker q "$python" plain.py
}

keyed() {
	rm -rf q
	seq "$n" | awk '{ print $1 % 100, $1 }' | qpush -F 1 q
	rate "$n" qpop -aJ -T 1m -P 2 --worker q "$python" keyed.py
}

# peer NAME ARG ...: its queue is filled once, and loaded again for later turns.
peer() {
	local server
	start '[ "$(redis-cli -s sock ping)" = PONG ]' redis-server --port 0 \
	    --unixsocket sock --save '' --dbfilename "$1.rdb"
	server=$started
	if [ ! -e "$1.rdb" ]; then
		"$python" workers.py "$1" "$n"
		redis-cli -s sock save >/dev/null
	fi
	start true "$python" "${@:2}"
	start true "$python" "${@:2}"
	"$python" workers.py rate "$n"
	! grep -E 'ERROR|Traceback' "$log" >&2 || exit
	pids=("${pids[@]:1}")		# the workers need Redis in order to end
	stop
	pids=("$server")
}

celery() {
	peer celery -m celery -q -A workers worker -P "$1" -c 1 -l error \
	    --without-gossip --without-mingle --without-heartbeat
}

rq() {
	peer rq /usr/bin/rq worker -q -w rq.SimpleWorker -u "unix://$PWD/sock"
}

compare 'empty Python jobs a second' ours \
    'Celery, solo, late ack' '>= 10' 'celery solo' \
    'Celery, prefork, late ack' '>= 10' 'celery prefork' \
    'RQ, SimpleWorker' '>= 10' rq
figure 'with 100 keys, -J and -T' - keyed
figure 'memory of qpop, MiB' '<= 16' 'cat peak'
