#!/usr/bin/env bash
# queue.sh: the queue beside redis-server, beanstalkd and xargs, each peer with its
# best pipelining.  N (1000000) messages of 100 bytes for what is fast, parts of it
# for what is slow; DEEP (10000000) for the deep queue.  Redis with a sync for each
# answer ("always") makes the same promise; "everysec" may lose a second of what it
# answered, and beanstalkd 50 ms.  Keys, ids and JSON are in queue_keys.sh.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qdepth qctl' redis-server redis-tools beanstalkd
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
n=${N:-$(full 1000000 100000)} deep=${DEEP:-$(full 10000000 100000)}
few=$((n / 50)) times=$((n / 4000))
peer_version Redis "$(version_of redis-server --version)"
peer_version beanstalkd "$(version_of beanstalkd -v)"
peer_version xargs "$(version_of xargs --version)"

make -s -C "$root" build/bin/bench/queue_take >&2
ln -s "$root/build/bin/bench/queue_take" take

lines "$n" >many
lines $((n / 10)) >some
lines "$few" >few
lines $((few / 10)) >slow
perl -e 'print "0" x 102399, "\n" for 1 .. shift' $((n / 2000)) >large
message=$(head -n 1 few)

push_bst() {
	rm -rf data sock
	mkdir data
	start '[ -S sock ]' beanstalkd -l "unix:$work/sock" -b data -f 50
	client ./peer bst-push sock "$1"
}
pop_bst() {	# file window
	push_bst "$1" >/dev/null
	client ./peer bst-pop sock "$(wc -l <"$1")" "$2"
}
pop_to_null() { filled "$1"; rate "$(qdepth q)" qpop -a q; }
piped() { seconds sh -c '"$@" | cat' sh "$@" | awk '{ print $1 * 1000 }'; }
take() { filled few; client ./take q "$few"; }

# Processor ns for each message: of all of qpush, and of Redis without its client.
cost_of_push() {
	local TIMEFORMAT='%U %S'
	fresh
	{ time qpush q <many; } 2>&1 | awk -v n="$n" '{ print ($1 + $2) * 1e9 / n }'
}
cost_of_redis_push() {
	push_redis always some >/dev/null
	redis-cli -s sock info cpu | awk -F : -v n="$(wc -l <some)" '
	    /^used_cpu_(sys|user):/ { sum += $2 } END { print sum * 1e9 / n }'
}

us() { client ./timer each "$times" "$@"; }
crowd() { client ./timer crowd "$times" 16 "$@"; }

wake() { fresh; client ./timer wake "$times" q "$@"; }
wake_relay() { client ./timer wake-relay "$times" copy; }
wake_redis() { redis "$1"; client ./peer redis-wake sock "$times"; }

run() { filled slow; rate $((few / 10)) qpop -a -P 2 q true; }
run_xargs() { rate $((few / 10)) xargs -d '\n' -P 2 -n 1 true <slow; }

about 'One qpush stores and syncs messages of 100 bytes.  Redis syncs before' \
    'each answer (always), or once a second (everysec).  Its client sends' \
    'ahead over one Unix socket, but Redis answers every message, while qpush' \
    'answers once, by its exit status, and so shares a sync among thousands.' \
    'beanstalkd syncs every 50 ms.  Redis gets a tenth of the messages, and' \
    'beanstalkd a fiftieth.'
compare 'stream push, messages/s' 'push many' \
    'Redis XADD, always' '>= 10' 'push_redis always some' \
    'Redis XADD, everysec' '>= 5' 'push_redis everysec some' \
    beanstalkd - 'push_bst few'
versus '100 KiB each; Redis, everysec' - 'push large' \
    'push_redis everysec large'
compare 'processor time for a pushed message, ns' cost_of_push \
    'the Redis server, always' - cost_of_redis_push

about 'qpop -a writes messages of 100 bytes to a file, and syncs it before it' \
    'acknowledges them.  The clients of the peers write to /dev/null.'
compare 'stream pop, acked/s' 'pop many' \
    'Redis XREADGROUP, everysec' '>= 10' 'pop_redis everysec some 1000' \
    beanstalkd - 'pop_bst few 1000'
versus '100 KiB each, both to /dev/null; Redis' '>= 1' 'pop_to_null large' \
    'pop_redis everysec large 10'
versus 'four consumers, all to /dev/null; Redis' - 'pop_four take_any many' \
    'pop_redis_four some'

about 'qpop -a writes messages of 100 bytes into a pipe to cat(1).'
compare 'through a pipe, ms' 'filled many; piped qpop -a q' \
    'cat of the same lines' '<= 6' 'piped cat many'

about 'One process takes and acknowledges each message before the next.'
compare 'taken one at a time/s' take \
    'Redis XREADGROUP, everysec' - 'pop_redis everysec slow 1' \
    beanstalkd - 'pop_bst slow 1'

push_singly() {
	fresh
	us qpush q "$message"
	[ "$(qdepth q)" -ge "$times" ]
}

about 'A new process stores one message, beside one that appends and syncs.'
compare 'one durable push, us' push_singly \
    'a process that appends' '<= 1.5' 'us ./timer append copy'
about 'Sixteen such processes run at a time.'
compare '16 such at once, pushes/s' "fresh; crowd qpush q '$message'" \
    'processes that append' - 'crowd ./timer append copy'

about 'The time from the write of a producer to the read of a waiting consumer.' \
    'Our message passes two processes, qpush and qpop; the clients of Redis' \
    'use its Unix socket directly.  Both sync once before they deliver.  That' \
    'sync covers the record of the delivery in Redis, but not in the queue.'
compare 'sent to received, us' wake \
    'synced; Redis, always' '<= 1.5' 'wake_redis always' \
    'a process that appends and syncs, piped to cat' - wake_relay
versus 'qpush -S; Redis, everysec' - 'wake -S' 'wake_redis everysec'

about 'Two commands at a time run true(1), once for each message.'
compare 'a command each, commands/s' run 'xargs -P2 -n1 true' '>= 0.7' run_xargs

about 'Memory and response times with a deep backlog.'
heading "at $deep messages"
runs=1
fresh
lines "$deep" >many
figure 'qpush of all, private MiB' '<= 32' 'memory qpush q <many'
figure 'qdepth, us' '<= 20000' 'us qdepth q'
figure 'one qpop, us' '<= 20000' 'us qpop q'
figure 'qpop of all, private MiB' '<= 32' 'memory qpop -a q'
