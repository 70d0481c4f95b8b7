#!/usr/bin/env bats
# partsim reports the traffic that its faults miss, and that it cannot deliver.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/partsim

direct() { [ "$(partsim -J status n1 n2 | jq .direct | xargs)" = "$1 $1" ]; }

@test "partsim: a connection past the net is in answers, status and log" {
	local at
	mkfifo go
	for at in "tcp:127.0.0.1:$port" "unix:$PWD/server"; do
		up 3
		spawn_ready "$peer" deaf "${at#unix:}"
		partsim node n1 pid "$spawned"
		partsim link n2 n1 listen unix:front to "$at"
		spawn socat -u "$at" -		# a client, which is no node
		spawn sh -c "socat -u unix:front - & : <go; socat -u $at -; wait"
		partsim node n2 pid "$spawned"
		partsim wait conns n2 n1 1 within 30s
		direct null
		: >go
		wait_until 5 direct 1
		run -0 partsim isolate n1
		assert_eq "$output" 'ok links=4 conns=1 direct=1'
		assert_eq "$(partsim status | count direct=1)" 2
		assert_eq "$(partsim log | count 'n1 n2 direct=1: .*bypass')" 1
		assert_eq "$(partsim log | count 'use --hosts')" "$(count ^tcp <<<"$at")"
		partsim kill n1
		wait_until 5 direct null
		partsim quit
	done
}

@test "partsim assert: a cut that was bypassed fails, until the next cut" {
	spawn_ready sh -c 'exec partsim up -n 3 2>warned'
	spawn_ready "$peer" deaf net/n1/raft
	partsim node n1 pid "$spawned"
	spawn socat -u unix:net/n1/raft -
	partsim node n2 pid "$spawned"
	wait_until 5 direct 1
	partsim isolate n1
	socat -u - unix:net/n3/to/n1 <<<held
	partsim wait bit within 30s
	partsim assert bit n1 n3
	run -1 partsim assert blocked n1 n2
	partsim kill n2
	wait_until 5 direct null
	partsim heal
	run -1 partsim -q assert bit
	assert_match "$stderr" 'bypassed the cut'
	assert_eq "$(count bypass <warned)" 1
	[[ $stderr$(<warned) != *--hosts* ]]
	partsim isolate n1
	partsim assert blocked n1 n2
}

@test "partsim quit: counts the streams that it cuts short" {
	up 2 -l log
	spawn_ready "$peer" deaf net/n2/raft
	socat -u - unix:net/n1/to/n2 <<<finished
	spawn "$peer" source net/n1/to/n2 3000000
	partsim wait carried n1 n2 10k within 30s
	run -0 partsim quit
	assert_eq "$output" 'ok cut-short=1'
	grep cut-short=1 log
}

hosts() {
	need_hosts
	spawn_ready "${as_user[@]}" partsim up --hosts -n 3 "$@"
	warnings=$spawn_err
}

# The server greets each client, which then stays connected.
serve_on() {	# node socket
	partsim start "$1" socat "unix-listen:$2,fork" 'system:echo ready; exec cat'
}
connect_from() {	# node socket
	spawn_ready partsim exec "$1" socat -u "unix:$2,retry=1500,interval=0.02" -
}

@test "partsim --hosts: a Unix connection across a cut is named once, and fails assert" {
	hosts
	serve_on n1 server.sock
	connect_from n2 server.sock
	partsim isolate n3
	assert_eq "$(<"$warnings")" ''

	run -0 partsim partition n1 n2 n3
	assert_match "$output" ' direct=1$'
	grep 'Unix socket server.sock bypasses the cut between n1 and n2' "$warnings"
	run -1 partsim assert blocked n1 n2
	run -1 partsim assert blocked n2 n1
	assert_match "$stderr" 'bypassed the cut; let the nodes talk over IP'
	partsim assert blocked n1,n2 n3
	partsim exec n1 socat -u - udp:n3:9 <<<dropped
	partsim wait bit within 30s
	partsim assert bit
	assert_eq "$(partsim log | count 'bypassed n1 n2 by server.sock$')" 1
	assert_eq "$(wc -l <"$warnings")" 1

	partsim pause n1		# Its end of the connection stays open.
	partsim kill n2
	wait_until 5 direct null
	partsim heal
	partsim isolate n1
	partsim assert blocked n1 n2
}

@test "partsim --hosts: flap and release report a bypass too" {
	hosts
	serve_on n1 server.sock
	connect_from n2 server.sock
	partsim flap n1 n3 up 1h down 1s
	assert_eq "$(<"$warnings")" ''
	partsim flap n1 n2 up 1h down 1s
	grep 'bypasses the cut between n1 and n2' "$warnings"

	partsim heal
	partsim kill n2
	wait_until 5 direct null
	partsim flap n1 n2 down		# The old bypass does not count against it.
	partsim assert blocked n1 n2

	partsim hold n1 n3
	connect_from n3 server.sock
	partsim release n1 n3
	partsim log | grep 'bypassed n1 n3'
}

@test "partsim --hosts: Unix connections within a node, or of clients, are no bypass" {
	local node
	mkdir run
	hosts --private run
	for node in n1 n2; do
		serve_on $node run/same.sock
		connect_from $node run/same.sock
	done
	serve_on n3 admin.sock
	connect_from '?' admin.sock
	run -0 partsim cut '?,n1,n2' all
	[[ $output != *direct* ]]
	partsim assert blocked '?,n1,n2' all
	assert_eq "$(<"$warnings")" ''
}

# Send a datagram from n1 to 10.77.0.N for each N, and wait until all are handled.
send_datagrams() {
	local carried
	carried=$(partsim -J status n1 n2 | jq -s '.[0].carried')
	partsim exec n1 bash -c 'for last; do echo >/dev/udp/10.77.0.$last/9; done' \
	    bash "$@" 2
	partsim wait carried n1 n2 $((carried + 1)) within 30s
}

@test "partsim --hosts: logs the first 64 addresses without a host, once each" {
	hosts
	partsim exec n3 socat -u - udp:224.0.0.18:9 <<<multicast
	send_datagrams 50 3 100 50 200
	assert_eq "$(partsim log | grep -o 'unroutable.*' | xargs)" \
	    'unroutable 10.77.0.50 from n1 unroutable 10.77.0.200 from n1'
	send_datagrams {10..73}
	assert_eq "$(partsim log | count unroutable)" 64
	assert_eq "$(<"$warnings")" ''
}
