#!/usr/bin/env bash
# workers.sh: empty Python jobs and two workers: qpop --worker beside Celery and RQ.
# The peers acknowledge after the work, fork for no job, keep no result, and use a
# Redis without persistence on a Unix socket.  Their start is not timed; ours is.
# Our cost is one transaction for each job, or with -b for all that are answered: it
# locks the queue, writes the journal and commits the index.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth' redis-server redis-tools
n=${N:-$(full 20000 2000)}
python=/usr/bin/python3		# the one that has Debian's packages
# These are pure Python, so the newest packages run on an older Debian.
newest=$("$root/tests/support/peers.sh" -s sid \
    python3-{celery,kombu,billiard,vine,amqp,redis,rq,croniter,tzlocal})
export PYTHONPATH=$newest/../root/usr/lib/python3/dist-packages
cp "$root/tests/bench/workers.py" .
peer_version Celery "$(version_of "$python" -m celery --version)"
peer_version RQ "$(version_of "$python" /usr/bin/rq --version)"
peer_version Redis "$(version_of redis-server --version)"

cat >plain.py <<'END'
import os, sys
for line in sys.stdin:
    os.write(3, b"0\n")
END
cat >keyed.py <<'END'
import json, os, sys
for line in sys.stdin:
    os.write(3, b"%d 0\n" % json.loads(line)["seq"])
END
cat >tagged.py <<'END'
import json, os, sys
for line in sys.stdin:
    os.write(3, b"%d 0\n" % json.loads(line)["tag"])
for line in open(f"/proc/{os.getppid()}/status"):
    if line.startswith("VmHWM"):
        print(int(line.split()[1]) / 1024, file=open("peak", "w"))
END
cat >slow.js <<'END'
const fs = require("fs");
require("readline").createInterface({ input: process.stdin }).on("line", (line) =>
  setTimeout(() => fs.writeSync(3, `${JSON.parse(line).tag} 0\n`), 100));
END

ours() {
	rm -rf q
	seq "$n" | qpush q
	rate "$n" qpop -a -P 2 --worker q "$python" plain.py
	[ "$(qdepth q)" -eq 0 ]
}

keyed() {
	rm -rf q
	seq "$n" | awk '{ print $1 % 100, $1 }' | qpush -F 1 q
	rate "$n" qpop -aJ -T 1m -P 2 --worker q "$python" keyed.py
	[ "$(qdepth q)" -eq 0 ]
}

# many KEYS [OPTION ...]: five times the jobs, because they go so fast.
many() {
	rm -rf q urgent
	qctl create urgent
	if [ "$1" = 0 ]; then
		seq $((5 * n)) | qpush q
	else
		seq $((5 * n)) | awk -v keys="$1" '{ print $1 % keys }' |
		    qpush -F 1 q
	fi
	rate $((5 * n)) qpop -aJ -b 64 -P 2 "${@:2}" --worker q "$python" tagged.py
	[ "$(qdepth q)" -eq 0 ]
}

slow_jobs() {
	rm -rf q
	seq $((n / 2)) | qpush q
	rate $((n / 2)) qpop -aJ -b 200 --worker q node slow.js
}

# peer NAME ARG ...: its queue is filled once, and loaded again for later turns.
peer() {
	local server first_log
	start '[ "$(redis-cli -s sock ping)" = PONG ]' redis-server --port 0 \
	    --unixsocket sock --save '' --dbfilename "$1.rdb"
	server=$started
	if [ ! -e "$1.rdb" ]; then
		"$python" workers.py "$1" "$n"
		redis-cli -s sock save >/dev/null
	fi
	start true "$python" "${@:2}"
	first_log=$log
	start true "$python" "${@:2}"
	"$python" workers.py rate "$n"
	! grep -E 'ERROR|Traceback' "$first_log" "$log" >&2 || exit
	kill -0 "${pids[1]}"
	kill -0 "${pids[2]}"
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

about 'Two Python workers do jobs that take no time, one at a time.' \
    'Celery and RQ use a Redis without persistence; solo is the fastest' \
    'mode of Celery, and "late ack" acknowledges after the job, as qpop does.' \
    'They also decode each job and find its function; our worker only reads' \
    'a line and answers.  Celery prefetches 100 jobs.'
compare 'empty Python jobs a second' ours \
    'Celery, solo, late ack' '>= 8' 'celery solo' \
    'Celery, prefork, late ack' '>= 10' 'celery prefork' \
    'RQ, SimpleWorker' '>= 10' rq
figure 'with 100 keys, JSON and a time limit' - keyed

about 'Each of the two workers has up to 64 jobs in hand' \
    '(qpop --worker -J -b 64); Celery prefetches 100.'
compare 'empty Python jobs a second, 64 in hand' 'many 0' \
    'Celery, solo, late ack' '>= 25' 'celery solo'
figure 'with 1,000 keys, a time limit and --first' - \
    'many 1000 -T 1m --first urgent'
figure 'peak memory of that qpop, MiB' '<= 16' 'cat peak'

about 'One Node worker has 200 jobs in hand, each of which waits for 100 ms.' \
    'The ideal is 2,000 jobs a second.'
heading 'waiting jobs a second'
figure 'one Node worker, qpop -b 200' '>= 1800' slow_jobs
