#!/usr/bin/env bash
# queue_keys.sh: the queue with keys, ids and JSON, beside Redis ("everysec", which
# keeps no order for each key) and beside itself without them.  N (1000000) messages
# of 100 bytes, a tenth of it for what is slow; DEEP (10000000) for the longest run.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qdepth qctl' redis-server redis-tools
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
n=${N:-$(full 1000000 100000)} deep=${DEEP:-$(full 10000000 100000)}
peer_version Redis "$(version_of redis-server --version)"

take_part() { qpop -a -p "$1/4" q || [ $? -eq 1 ]; }
take_own() { qpop -a "q$1"; }

# A queue for each consumer: what -p would reach if parts shared no index.
pop_apart() {
	local i
	for i in 1 2 3 4; do
		rm -rf "q$i"
		awk -v i="$i" '$1 % 4 == i - 1' some | qpush -F 1 "q$i"
	done
	rate $((n / 10)) four take_own
}

random_keys() {	# count
	perl -e 'srand 1; printf "%09d %089d\n", rand 1000, $_ for 1 .. shift' "$1"
}

# The processor time, in ms, in which so many consumers drain the file "shared".
share() {	# consumers option
	local TIMEFORMAT='%U %S' i
	filled shared -F 1
	qctl close q
	{
		time (
			for ((i = 0; i < $1; i++)); do
				qpop "$2" q &>/dev/null &
			done
			wait
		)
	} 2>&1 | awk '{ print int(($1 + $2) * 1000) }'
	[ "$(qdepth q)" -eq 0 ]
}

once_redis() { redis everysec; client ./peer redis-push-once sock some; }
pop_json() { filled many -F 1; rate "$n" qpop -a -J q; }
pop_null() { filled many; rate "$n" qpop -a q; }

for keys in 10 10000 "$n"; do
	lines "$n" "$keys" >many
	head -n $((n / 10)) many >some
	about "Messages of 100 bytes with $keys keys are taken and acknowledged." \
	    'Redis syncs every second, and keeps no order for each key.  Its' \
	    'client takes 1,000 at a time, and qpop up to 65,536.  In the first' \
	    'row, Redis has a tenth of the messages, and only our output is synced.'
	compare "pop, $keys keys, acked/s" 'pop many -F 1' \
	    'Redis XREADGROUP, XACK' '>= 3.5' 'pop_redis everysec some 1000' \
	    'ours without keys' '>= 0.25' 'pop many'
	versus 'four qpop -p; four Redis clients' '>= 1.1' \
	    'pop_four take_part some -F 1' 'pop_redis_four some'
done
versus 'four separate queues; four Redis clients' - pop_apart \
    'pop_redis_four some'

about 'Several consumers drain one backlog with 1,000 keys in random order.' \
    'Their processor time is compared with that of a single consumer.'
heading 'sharing 1,000 keys, processor ms'
random_keys "$n" >shared
versus 'two qpop -a; one' '<= 2' 'share 2 -a' 'share 1 -a'
versus 'four qpop -a; one' '<= 4.2' 'share 4 -a' 'share 1 -a'
versus 'four qpop -f; one' '<= 4.2' 'share 4 -f' 'share 1 -f'

about 'The processor time for each message of that work, as the backlog grows.'
columns 'sharing 1,000 keys, ns a message' 'one qpop' 'two' 'four'
for ((count = n / 10; count <= deep; count *= 10)); do
	random_keys "$count" >shared
	costs=()
	for consumers in 1 2 4; do
		costs+=($(($(share "$consumers" -a) * 1000000 / count)))
	done
	row "$count messages" "${costs[@]}"
done
rm shared

about 'Each message has an id, so that a repeated push is dropped.'
compare 'push with ids, messages/s' 'push many -I 1' \
    'Redis SET NX, XADD script' '>= 4' once_redis \
    'ours without ids' '>= 0.085' 'push many'

about 'Messages as lines of JSON, beside the same messages as plain lines.'
heading 'JSON, messages/s'
filled many -I 1
qpop -a -J q >json
versus 'qpop -J, keys; plain' - pop_json pop_null
versus 'qpush -J, ids; plain' - 'push json -J' 'push many'

peak() { memory "$@" >mib; }
about 'Speed and private memory when each message has its own key and id.'
columns 'keys and ids, by count' push/s 'push MiB' pop/s 'pop MiB'
for ((count = n / 10; count <= deep; count *= 10)); do
	lines "$count" >many
	fresh
	pushed=$(rate "$count" peak qpush -q -F 1 -I 1 q <many) mib=$(<mib)
	popped=$(rate "$count" peak qpop -a q)
	[ "$(qdepth q)" -eq 0 ]
	row "$count messages" "$pushed" "$mib" "$popped" "$(<mib)"
done
