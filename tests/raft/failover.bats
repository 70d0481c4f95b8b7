#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034,SC2016	# bats sets status, output, stderr
# Failover between hosts that are far apart, or whose name server is silent.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/dns
load ../support/hosts
load ../support/raft

setup() {
	setup_raft
	need_hosts
	PATH=$PATH:$("$REPO/tests/support/peers.sh" dnsmasq-base)
	export PARTSIM_NET=$PWD/net
	spawn_ready partsim up --hosts -n 4
	write_dns_files
	spawn "${name_server[@]}"
	queries=$spawn_err
	wait_until 30 grep 'read .*names' "$queries"
	raftctl init n1=tcp:db1.test:7001 n2=tcp:db2.test:7001 n3=tcp:db3.test:7001
	remote=(partsim exec '?' "${with_dns[@]}" raftctl
	    -C 'tcp:db1.test:6379,tcp:db2.test:6379,tcp:db3.test:6379')
}

start_nodes() {
	local i
	for i in 1 2 3; do
		spawn_ready partsim exec n$i "${with_dns[@]}" raftnode -i $i \
		    -a tcp:0.0.0.0:6379 "$@"
	done
	wait_until 30 raftctl status --check
}

# The local ends of the established calls of host FROM to the peer port of TO.
list_calls() {
	partsim exec "n$1" awk -v to="0${2}004D0A:1B59" \
	    '$3 == to && $4 == "01" { print $2 }' /proc/net/tcp
}

# bats test_tags=timed
@test "failover: distant followers are connected before the election, and stay so" {
	local old a b i
	for i in 1 2 3; do partsim delay n$i n$((i % 3 + 1)) 75ms; done
	start_nodes -e 1s
	old=$(leader)
	a=$((${old#n} % 3 + 1)) b=$(((${old#n} + 1) % 3 + 1))
	are_connected() {
		{ list_calls $a $b; list_calls $b $a; } >before
		[ "$(wc -l <before)" -eq 4 ]
	}
	wait_until 30 are_connected
	partsim isolate "$old" mode drop
	raftctl -i $a -W 30 put k v
	assert_eq "$(raftctl -i $b -W 30 get k)" v
	{ list_calls $a $b; list_calls $b $a; } >after
	run -1 grep -vxFf after before
}

# bats test_tags=slow
@test "failover: a history across distant elections with loss is linearizable" {
	local old i
	for i in 1 2 3; do
		partsim delay n$i n$((i % 3 + 1)) 75ms
		partsim loss n$i n$((i % 3 + 1)) 0.01
	done
	start_nodes
	build_load
	load_start 600 -n 6 -N 3
	for i in 1 2 3; do
		old=$(leader)
		partsim isolate "$old" mode drop
		raftctl -i $((${old#n} % 3 + 1)) -W 30 put round $i
		partsim heal
		wait_until 30 raftctl status --check
	done
	kill "$load_pid"
	load_judge 10
}

# bats test_tags=slow
@test "failover: a silent name server costs no leader and no lock" {
	local holder used before next
	start_nodes -e 1s
	mkfifo finish
	spawn "${remote[@]}" -v -W 30 lock -t 9 job sh -c 'touch held; cat finish'
	holder=$spawned
	wait_until 30 test -e held
	# raftctl and its guardian both look up the two nodes that they do not use.
	have_looked_up() {
		[ "$(grep -c 'query.AAAA.* from 10.77.0.100' "$queries")" -ge 5 ]
	}
	wait_until 30 have_looked_up
	used=$(sed -n 's/.*asking tcp:db\(.\).*/\1/p' "$spawn_err" | tail -n 1)
	next=$((used % 3 + 1))
	wait_until 30 raftctl -q transfer "$used"
	partsim pause n4
	partsim kill "n$used"
	raftctl -i $next -W 30 put k v
	before=$(info $next clock_ms)
	has_outlived_lease() { [ "$(info $next clock_ms)" -gt $((before + 9000)) ]; }
	wait_until 30 has_outlived_lease
	raftctl -i $next status
	: 1<>finish
	wait "$holder"
}

# bats test_tags=slow
@test "status: it waits for a slow name server, and blames a silent one" {
	start_nodes -e 1s
	partsim delay '?' n4 1.5s
	# On a busy machine, single nodes may answer too late.
	run "${remote[@]}" -W 30 status
	assert_match "$output" '3 voters, a majority is 2'
	partsim pause n4
	run -69 "${remote[@]}" -C tcp:db1.test:6379 -W 0.1 status
	assert_match "$output" 'not known whether the cluster works: no name server'
	run -69 "${remote[@]}" -C tcp:db1.test:6379 -W 0.1 status --metrics
	assert_eq "$(grep -v '^#' <<<"$output")" 'raft_status_known 0'
}

# bats test_tags=timed
@test "names: raftctl tries all addresses of a name; nodes seldom look one up" {
	local i begin=$SECONDS
	start_nodes -e 1s
	for i in 1 2 3; do "${remote[@]}" -C tcp:all.test:6379 -i $i -W 30 wait; done
	wait_until 30 raftctl -q transfer 2
	partsim pause n1
	"${remote[@]}" -C tcp:all.test:6379 -W 30 put k v
	partsim kill n1
	run -69 raftctl -i 1 -W 2 wait		# the leader calls n1 meanwhile
	[ "$(grep -c 'query.A. db1.test from 10.77.0.2' "$queries")" -le \
	    $((SECONDS - begin + 2)) ]
}
