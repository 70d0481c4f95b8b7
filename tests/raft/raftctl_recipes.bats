#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# The examples of raftctl in the manual, when something has failed.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/raft
load ../support/raftctl

setup() { setup_raft; }

# Create its queues and define feed(), with the lines of the page.
feeder() {
	eval "$(sed -n '/^.Ss One stream/,/^$ feed east/{ /feed east/d; s/^[$ ] //p; }' \
	    "$REPO/man/dsutils-recipes.7")"
}

@test "recipes: the feeder fails when raftctl does" {
	feeder
	run -66 feed east
}

# bats test_tags=slow
@test "recipes: a feeder that is started again stores no record twice" {
	cluster 1
	feeder
	seq 100002 | raftctl -W 60 propose
	raftctl() { command raftctl "$@" -n 100002; }
	feed east
	feed east
	assert_eq "$(qdepth east)" 100002
}

@test "recipes: no record of the feeder overtakes one that is retried" {
	cluster 1
	feeder
	seq 2 | raftctl -W 60 propose
	raftctl() { command raftctl "$@" -n 2; }
	feed east
	qctl close east
	run -0 qpop -f -B 1s east sh -c 'mkdir tried && exit 75; cut -f 2'
	assert_eq "${lines[*]}" '1 2'
}

# The commands of a page, from the line that matches $2 to the one that matches $3.
typed() { sed -n "/$2/,/$3/{ s/^[\$ ] //; s/\\\\(aq/'/g; /^\\./!p; }" "$REPO/man/$1"; }

@test "recipes: the counter fails when it has not counted" {
	eval "$(typed raftctl.1 '^$ increment()' '^  }')"
	run -66 increment
	cluster 1
	run -1 increment
	raftctl put count 7
	increment
	assert_eq "$(raftctl get count)" 8
}

@test "recipes: a key that does not exist leaves its file alone" {
	line=$(typed dsutils-recipes.7 '^$ raftctl .*watch app.greeting' ' &$' |
		sed 's/-W 30d watch/-W 30 watch -n 1/; s/ &$//')
	cluster 1
	raftctl put app/greeting hello
	eval "$line"
	assert_eq "$(cat greeting)" hello
	raftctl del app/greeting
	eval "$line"
	assert_eq "$(cat greeting)" hello
}

@test "recipes: a file that could not be written gets the newest value later" {
	line=$(typed dsutils-recipes.7 '^$ raftctl .*watch app.greeting' ' &$' |
		sed 's/-W 30d watch/-W 30 watch -n 1/; s/ &$//')
	cluster 1
	raftctl put app/greeting hello
	mkdir greeting.new
	spawn sh -c "exec $line"
	wait_until 30 grep -q greeting.new "$spawn_err"
	raftctl put app/greeting corrected
	rmdir greeting.new
	wait_status 0
	assert_file greeting corrected
}

@test "recipes: a dump that fails leaves the backup alone" {
	line=$(typed dsutils-consensus.7 '^raftctl dump' '^.Ed')
	cluster 1
	raftctl put a b
	eval "$line"
	RAFT_DIR=none run -66 eval "$line"
	assert_eq "$(tail -qn 1 backup*)" '{"keys":1}'
}

@test "recipes: cron hears of a nightly job that hangs" {
	line=$(typed dsutils-recipes.7 '^0 3 ' '^.Ed' | sed 's/^0 3 [* ]*//; s/1h/0/')
	cluster 1
	raftctl lock --hold -t 1h nightly
	run -0 sh -c "$line"
	assert_eq "$output" 'status 75'
}

@test "recipes: the check of a cluster notices one dead node" {
	healthy() { raftctl status --check || return 1; }
	run -1 healthy
	cluster 5
	wait_until 30 healthy
	node_kill KILL 3
	wait_until 30 says '1 more may fail'
	run -1 healthy
}

# Each host runs a node and the recipe, and notes in "moves" when it gets and
# loses the address.  $1 replaces the ttl of the page.
start_address_recipe() {
	local i
	need_hosts
	export PARTSIM_NET=$PWD/net
	spawn_ready partsim up --hosts -n 3
	partsim exec n1 ip link set eth0 up || skip 'needs root to set addresses'
	typed raft-machines.7 '^#!.bin.sh' '^.Ed' >hold-address
	chmod +x hold-address
	typed raft-machines.7 '^while sleep 1' '^.Ed' | sed "s/-t 10s/-t $1/" >loop
	raftctl init n1=tcp:n1:7001 n2=tcp:n2:7001 n3=tcp:n3:7001
	for i in 1 2 3; do
		mkdir host$i
		mv raft/n$i host$i
		spawn_ready partsim exec n$i raftnode -C host$i -i $i
		spawn partsim exec n$i sh -c "ip -o monitor address |
		    sed -un '/192.0.2.9/{ s/^Deleted.*/-n$i/p; t; s/.*/+n$i/p; }' >>moves"
		RAFT_DIR=host$i spawn partsim exec n$i sh loop
	done
}

# CUTS=20 TTL=10s is a long run with the ttl of the page.
# bats test_tags=slow
@test "recipes: the address of a host that is cut off is never on two hosts" {
	local cut holder
	start_address_recipe "${TTL:-4s}"
	has_moved_from() { [[ $(tail -n 1 moves) = +n[^${1#n}] ]]; }
	wait_until 60 has_moved_from n0
	for ((cut = 0; cut < ${CUTS:-2}; cut++)); do
		holder=$(tail -n 1 moves | tr -d +)
		partsim -q isolate "$holder"
		wait_until 60 has_moved_from "$holder"
		partsim -q heal
	done
	assert_match "$(xargs <moves)" '^(\+n1 -n1 |\+n2 -n2 |\+n3 -n3 )+\+n[123]$'
}
