#!/usr/bin/env bats
# shellcheck disable=SC2016	# Perl expands these
# partsim --hosts: what faults do to TCP, UDP and ICMP.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/partsim

hosts() {
	need_hosts
	spawn_ready "${as_user[@]}" partsim up --hosts -n 3 -s 42 "$@"
	net=$spawned
}

field() { partsim -J status n1 n2 | jq "select(.from == \"n1\").$1"; }
is() { [ "$(field "$1")" = "$2" ]; }
overflow() { partsim -J status | jq 'select(.net).overflow'; }
pings() { partsim exec "$1" ping -c 1 -W 30 "$2"; }
settle() { pings n1 10.77.0.100; }	# the net has read what n1 has sent

# UDP: n2 prints words until "end"; n1 sends them, to $to.
listener() {
	spawn_ready partsim exec n2 perl -MSocket -e '$| = 1;
	    socket S, AF_INET, SOCK_DGRAM, 0; bind S, sockaddr_in(53, INADDR_ANY) or die;
	    print "ready\n"; print "$_\n" while sysread(S, $_, 65536) && $_ ne "end"'
}
send() {
	partsim exec n1 perl -MSocket -e 'socket S, AF_INET, SOCK_DGRAM, 0;
	    setsockopt S, SOL_SOCKET, SO_BROADCAST, 1; $to = sockaddr_in(53, inet_aton shift);
	    send S, $_, 0, $to or die $! for @ARGV' "${to:-n2}" "$@"
	settle
}
finish() {	# $got is what the listener has printed
	partsim <<<$'heal\nclear'
	send end
	wait_status 0
	got=$(tail -n +2 "$spawn_out" | xargs)
}

# TCP: n1 sends so many bytes, and n2 checks them.
transfer() {
	spawn_ready partsim exec n2 "$peer" drain tcp:0.0.0.0:9
	drain=$spawned drained=$spawn_out size=$1
	spawn partsim exec n1 "$peer" source tcp:10.77.0.2:9 "$1"
}
arrived() { wait_status 0 "$drain"; grep "^$size bytes" "$drained"; }

# bats test_tags=quick
@test "packets: each verb that blocks drops UDP, and leaves others alone" {
	local verb
	hosts
	listener
	for verb in 'cut n1 n2' 'oneway n1 n2' 'isolate n2' 'hold n1 n2' \
	    'partition n1,n3' 'flap n1 n2 down'; do
		partsim "$verb"
		run -1 partsim assert bit n1 n2
		send lost
		partsim <<<$'assert bit n1 n2\nassert blocked n1 n2'
		pings n1 n3
		pings '?' n2
		partsim heal
	done
	partsim oneway n2 n1
	send passes
	finish
	assert_eq "$got $(field dropped)" 'passes 24'
}

@test "packets: a cut stops ICMP, broadcast, multicast and what is under way" {
	local all large
	hosts
	listener
	for all in 10.77.0.255 255.255.255.255 224.0.0.1; do
		partsim heal
		to=$all send open
		partsim cut n1 n2
		to=$all send cut
	done
	run -1 partsim exec n1 ping -c 1 -W 0.1 n2
	partsim heal
	printf -v large %05000d 1		# in fragments
	send "$large"
	partsim delay n1 n2 1h
	send late
	partsim cut n1 n2
	finish
	assert_eq "$got" "open open open $large"
}

# bats test_tags=quick
@test "packets: a cut holds TCP, mode drop drops it, and the stream stays whole" {
	hosts
	partsim cut n1 n2
	transfer 3000000
	partsim wait bit within 30s
	is opened 0
	[ "$(field deferred)" -gt 0 ]
	partsim <<<$'rate n1 n2 10kbps oneway\nheal\nwait carried n1 n2 1 within 30s\ncut n1 n2'
	[ "$(field held)" -gt 0 ]
	is dropped 0
	partsim cut n1 n2 mode drop
	is held 0
	[ "$(field dropped)" -gt 0 ]
	partsim <<<$'clear\nheal'
	arrived
}

@test "packets: loss, dup and reorder; clear ends a delay" {
	hosts
	listener
	partsim loss n1 n2 100% count 2
	send 1 2 3
	partsim dup n1 n2 100% count 1
	send 4 5
	partsim reorder n1 n2 100% count 1
	# Both must be there within 20 ms.
	spawn_ready partsim exec n1 bash -c 'mkfifo go; echo ready; : <go
	    exec >/dev/udp/n2/53; printf 6; printf 7'
	kill -STOP "$net"
	: >go
	wait_status 0
	kill -CONT "$net"
	spawned=${spawn_pids[1]} spawn_out=spawn.1.out
	settle
	partsim reorder n1 n2 100% count 1
	send 8
	wait_until 5 grep -q 8 "$spawn_out"
	partsim delay n1 n2 1h
	send 9
	run -1 grep 9 "$spawn_out"
	finish
	assert_eq "$got" '3 4 4 5 7 6 8 9'
}

@test "packets: a loss is as large as asked" {
	local lost
	hosts
	partsim <<<$'oneway n2 n1\nloss n1 n2 30%'
	send {1000..3999}
	lost=$(($(field dropped) / 4))
	assert_eq "$((lost + $(field packets))) $(overflow)" '3000 0'
	((lost > 810 && lost < 990))
}

@test "packets: TCP is cut into segments for faults, and arrives whole" {
	hosts
	printf '%s n1 n2 2%%\n' loss dup reorder | partsim
	transfer 3000000
	arrived
	partsim assert bit
	[ "$(field packets)" -gt 2000 ]
}

@test "packets: a delay and a rate take at least their time" {
	local begin
	hosts
	partsim delay n1 n2 50ms
	assert_match "$(pings n1 n2)" 'time=[0-9]{3}'
	partsim <<<$'clear\nrate n1 n2 1mbps'
	begin=$(now_us)
	transfer 500000
	arrived
	[ $(($(now_us) - begin)) -gt 490000 ]
	partsim assert bit
}

@test "packets: a healthy link loses nothing under eight transfers" {
	hosts
	spawn_ready partsim exec n2 "$peer" sink tcp:0.0.0.0:9
	seq 8 | partsim exec n1 xargs -P 8 -I {} "$peer" source tcp:10.77.0.2:9 10000000
	partsim wait carried n1 n2 80000000 within 60s
	assert_eq "$(overflow)" 0
}

@test "packets: TCP is told to slow down while partsim is behind" {
	hosts
	spawn_ready partsim exec n2 "$peer" sink tcp:0.0.0.0:9
	spawn_ready partsim exec n1 bash -c 'exec 5>/dev/tcp/n2/9 6>/dev/udp/n2/53
	    mkfifo go; echo ready; : <go; echo >&5; for _ in {1..1000}; do echo; done >&6'
	kill -STOP "$net"
	: >go
	wait_status 0
	kill -CONT "$net"
	settle
	run -0 partsim exec n2 awk '/^IpExt/ { if (at) print $at
	    else while ($++at != "InCEPkts"); }' /proc/net/netstat
	[ "$output" -gt 0 ]
	partsim exec n1 grep -Ex 'cubic|reno' /proc/sys/net/ipv4/tcp_congestion_control
}

@test "packets: status counts what found no room, in a link or before it" {
	hosts -b 4k
	partsim delay n1 n2 1h
	send {1..100}
	partsim clear
	wait_until 5 is packets $((100 - $(overflow)))
	[ "$(overflow)" -gt 50 ]
	spawn_ready partsim exec n1 bash -c 'mkfifo go; echo ready; : <go
	    exec >/dev/udp/n2/53; for _ in {1..5000}; do echo; done'
	kill -STOP "$net"
	: >go
	wait_status 0
	kill -CONT "$net"
	[ "$(overflow)" -gt 900 ]
}

# bats test_tags=slow
@test "packets: tcpdump reads what crossed; the trace and the diagram have it" {
	PATH=$("$REPO/tests/support/peers.sh" tcpdump):$PATH
	hosts --pcap packets -t trace
	pings n1 n2
	partsim cut n1 n2
	send lost
	assert_match "$(partsim diagram)" '-56-.*cut n1 n2.*lost 4'
	partsim quit
	wait_status 0 "$net"
	run -0 "${as_user[@]}" tcpdump -nr packets host 10.77.0.2
	assert_eq "${#lines[@]}" 2
	assert_match "$output" '10.77.0.1 > 10.77.0.2: ICMP echo request.*echo reply'
	grep 'n2 .*receive 56 bytes from n1' trace
	run -74 partsim run --hosts --pcap /dev/full true
	run -64 partsim run --hosts --pcap same -l same true
}
