#!/usr/bin/env bash
# raft_release.sh: puts and contended locks on three nodes, beside 0.6.0.
# OLD_BIN has that release.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'raftnode raftctl' redis-tools
old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" 1c58fe43 \
    raftnode raftctl)} || exit 0
peer_version dsutils 0.6.0
scale=$(full 10 1)
export RAFT_DIR=$work/raft

released() { PATH=$old:$PATH "$@"; }
beside_released() { versus "$1" "$2" "$3" "released $3"; }

# n1 leads, and node K serves clients at $port + K.
start_cluster() {
	local i members=()
	rm -rf raft
	ports 7
	for i in 1 2 3; do members+=("n$i=tcp:127.0.0.1:$((port + 3 + i))"); done
	raftctl -q init --plain "${members[@]}"
	for i in 1 2 3; do
		start 'grep -qsx ready "$log"' raftnode -q -i $i \
		    -a "tcp:127.0.0.1:$((port + i))"
	done
	raftctl -q -W 30 transfer n1
}

put_rate() {	# clients, requests
	start_cluster
	redis-benchmark -h 127.0.0.1 -p $((port + 1)) -t set -d 100 -r 10000 \
	    -c "$1" -n $(($2 * scale)) --csv | tail -n 1 | cut -d '"' -f 4
}

time_locks() {
	start_cluster
	seq 30 | seconds xargs -n 1 -P 30 raftctl -q -i 2 -W 1m lock job true
}

about 'Clients write 100-byte values to the leader of three nodes, and each' \
    'waits for its answer.'
heading 'puts/s, beside 0.6.0'
beside_released '1 client' '>= 0.95' 'put_rate 1 500'
beside_released '64 clients' '>= 0.95' 'put_rate 64 15000'
beside_released '256 clients' '>= 0.95' 'put_rate 256 20000'
about 'Thirty clients of a follower each run true(1) under the same lock.'
heading 'seconds for contended locks, beside 0.6.0'
beside_released '30 clients' - time_locks
