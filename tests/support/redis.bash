# shellcheck shell=bash disable=SC2034,SC2154	# for those who load it
# redis: for the tests of raftnode as a Redis server.  Loaded after helpers and raft.

setup() { setup_raft; }

python=(/usr/bin/python3 -B)	# Debian's, which has Debian's libraries
clients=$REPO/tests/raft/redis

# These clients send nothing twice, so a busy machine must not cause elections.
calm_cluster() {
	cluster "$@" -e 2s
	wait_until 30 leveled
}

# says N REQUEST ...: the answers of that node, in one line
says() { printf '%s\r\n' "${@:2}" | talk "$1" | tr -d '\r' | paste -sd ' '; }
