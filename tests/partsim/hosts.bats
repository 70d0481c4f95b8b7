#!/usr/bin/env bats
# shellcheck disable=SC2016	# the shell of a host expands these
# partsim --hosts and exec: what a host is, and the life of its processes.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/terminal

setup() {
	setup_test
	need_hosts
	export PARTSIM_NET=$PWD/net
}

hosts() { spawn_ready "${as_user[@]}" partsim up --hosts -n 2 "$@"; net=$spawned; }
script() { "${as_user[@]}" partsim run --hosts -n 2 "${@:2}" bash -ec "$1"; }
states() { [ "$(partsim exec "$1" ps -C tail -o state= | xargs)" = "$2" ]; }
daemon() { partsim exec "$1" setsid -f tail -f /dev/null >/dev/null 2>&1 3>&-; }

# bats test_tags=quick
@test "partsim --hosts: a node has its name, address, interfaces and processes" {
	local before
	before=$(cat /etc/hosts /proc/net/route; uname -n; ls /sys/class/net)
	run -0 script 'partsim node exec; partsim exec exec sh -c "uname -n
	    getent hosts n1 exec; ls /sys/class/net; exec ps -e -o comm="
	    partsim peers n1'
	assert_eq "$(xargs <<<"$output")" "ok addr=10.77.0.3 exec 10.77.0.1 n1 \
10.77.0.3 exec eth0 lo partsim-init ps n1 n2 10.77.0.2 host n1 exec 10.77.0.3 host"
	[ ! -e net ]
	spawn_ready partsim up --hosts -n 2		# perhaps as root
	partsim exec n1 ping -c 1 -W 30 n2
	assert_eq "$(cat /etc/hosts /proc/net/route; uname -n; ls /sys/class/net)" "$before"
	run -1 partsim exec n1 grep -P '^\S+\t00000000' /proc/net/route	# no way out
}

@test "partsim exec: the caller's user, directory, environment and descriptors" {
	run -7 script 'mkdir d; cd d; echo in | X="a b" partsim exec n1 -- sh -c \
	    "id -u; pwd -P; echo \$X; cat; grep CapEff /proc/self/status >&5; exit 7" 5>five'
	assert_eq "${lines[*]}" "$("${as_user[@]}" id -u) $(pwd -P)/d a b in"
	assert_match "$(cat d/five)" '0{16}'
}

@test "partsim exec: works from another shell of an ordinary user" {
	run -0 "${as_user[@]}" bash -ec 'partsim -q up --hosts -n 2 --ready-fd 5 5>&1 |
	    { read -r; partsim exec n2 uname -n; partsim exec "?" partsim exec n1 uname -n
	    partsim exec n1 partsim exec n2 true || echo $?; partsim -q quit; }'
	assert_eq "${lines[*]}" 'n2 n1 77'
}

@test "partsim exec: errors" {
	run -64 partsim exec n1
	run -64 partsim exec n1,n2 true
	run -64 partsim up --pcap file
	run -64 partsim --hosts status
	run -66 partsim up --hosts --private missing
	run -78 partsim run -n 1 partsim exec n1 true
	assert_match "$stderr" 'with --hosts'
	run -127 partsim run --hosts ./missing
	hosts
	run -66 partsim exec n3 true
	run -127 partsim exec n1 ./missing
	run -126 partsim exec n1 /etc/passwd
	run -69 partsim pause n1
}

@test "partsim exec: signals pass, and so does death by a signal" {
	hosts
	spawn_ready partsim exec n1 perl -e '$| = 1; $SIG{USR1} = sub { exit 5 };
	    print "ready\n"; select undef, undef, undef, 0.1 while 1'
	kill -USR1 "$spawned"
	wait_status 5
	run -0 perl -e 'print system "partsim", qw(exec n1 sh -c), q(kill $$)'
	assert_eq "$output" 15
	spawn_ready partsim exec n1 sh -c 'echo ready; exec tail -f /dev/null'
	kill -KILL "$spawned"
	wait_until 5 sh -c '! partsim resume n1'
}

@test "partsim exec: at a terminal, input, ^Z, fg, ^C and a shell work" {
	hosts
	terminal
	keys 'partsim exec n1 sed -u s/a/b/\r' 'a1\r'
	sees b1
	keys '\032'
	sees 'Stopped.*% '
	keys 'fg\r' 'a2\r'
	sees b2
	keys '\003'
	sees '% '
	keys 'echo st$?\r'
	sees st130
	keys "sh -c 'partsim exec n2 bash --norc --noediting; sed s/a/b/\\\\;q'\r" \
	    'echo on-$HOSTNAME-$(uname -n); exit\r'
	sees '-n2'
	keys 'a3\r'
	sees b3
}

@test "partsim --hosts: pause, resume and kill reach daemons; the host lives on" {
	hosts
	daemon n1; daemon n1; daemon n2
	wait_until 5 states n1 'S S'
	run -0 partsim pause n1
	assert_eq "$output" 'ok processes=2'
	wait_until 5 states n1 'T T'
	wait_until 5 states n2 S
	assert_eq "$(partsim -J status | jq -r 'select(.paused).addr')" 10.77.0.1
	partsim resume n1
	wait_until 5 states n1 'S S'
	partsim kill n1
	wait_until 5 states n1 ''
	partsim exec n1 ping -c 1 -W 30 n2
}

# bats test_tags=quick
@test "partsim --hosts: no process is left, even after kill -9" {
	local signal
	for signal in KILL TERM; do
		hosts
		daemon n1; daemon n2
		partsim pause n2
		kill -$signal "$net"
		wait_until 5 dead "$net"
		wait_until 5 no_leftovers
	done
}

@test "partsim --hosts: kill -9 ends the clients too" {
	spawn_ready partsim up --hosts -n 1
	net=$spawned
	spawn_ready partsim exec '?' sh -c 'echo ready; exec tail -f /dev/null'
	kill -KILL "$net"
	wait_until 5 dead "$spawned"
	wait_status 143
}

@test "partsim run --hosts: the command outlives quit; what it leaves is ended" {
	run -7 script 'trap "" TERM; tail -f /dev/null >/dev/null 2>&1 3>&- &
	    echo $!; partsim -q quit; exit 7'
	wait_until 30 dead "$output"
}

@test "partsim exec: lincheck record has one name for each client" {
	script 'op="lincheck record -o h read k - true"
	    for n in n1 n2; do
		partsim exec $n sh -c "$op; $op; :"
		(partsim exec $n $op; partsim exec $n $op; :)
		partsim exec $n $op; partsim exec $n $op
	    done'
	assert_eq "$(cut -f 3 h | sort | uniq -c | awk '{ print $1 }' | xargs)" '2 2 2 2 2 2'
}

@test "partsim --private: each host has an empty directory of its own" {
	mkdir a b; touch a/machine
	run -0 script 'partsim exec n1 touch a/one b/one; partsim exec n2 touch a/two
	    ls b; cd a; partsim exec n1 ls; partsim exec n2 ls; ls' --private a --private b
	assert_eq "${lines[*]}" 'one two machine'
}

@test "partsim --hosts: a forbidden namespace is 77, with the step and the remedy" {
	local kind
	# The limits and the mount are those of a namespace that the test makes.
	for kind in user net pid; do
		run -77 unshare -Ur sh -ec "echo 1 >/proc/sys/user/max_${kind}_namespaces
		    exec unshare --map-user=1 --map-group=1 partsim run --hosts -n 2 touch ran"
		assert_match "$stderr" "cannot make a $kind.* namespace: .*sysctl"
	done
	run -77 unshare -Urm sh -ec 'mount --bind /dev/null /proc/uptime
	    exec unshare --map-user=1 --map-group=1 partsim run --hosts -n 1 touch ran'
	assert_match "$stderr" 'cannot mount /proc: .*Docker'
	[ ! -e ran ]
	[ ! -e net ]
}

@test "partsim --hosts: verbs that need streams are 78; chaos leaves them out" {
	local line
	hosts -s 1
	for line in 'reset n1 n2' 'half-close n1 n2' 'slice n1 n2 1' 'socket s' \
	    'limit-bytes n1 n2 1' 'corrupt n1 n2 1' 'frame n1 n2 line' "node n1 pid $$" \
	    'link n1 n2 listen unix:a to unix:b' 'isolate n1 mode refuse' \
	    'cut n1 n2 p 0.5' 'delay n1 n2 1s count 1' 'oneway n1 n2 connect' \
	    'wait conns n1 n2 1' 'at 1h reset n1 n2' 'chaos 1s faults reset'; do
		run -78 partsim "$line"
		assert_match "$stderr" 'needs the proxy'
	done
	partsim <<<$'chaos 100ms max 1ms\nwait idle'
	run -0 partsim log
	assert_match "$output" 'heal chaos'
	run -1 grep -E 'reset|failed' <<<"$output"
}

# bats test_tags=slow
@test "partsim --hosts: 64 hosts, and no more" {
	hosts -n 64
	partsim exec n64 ping -c 1 -W 30 n1
	run -73 partsim node n65
}

# bats test_tags=timed
@test "partsim --hosts: cap-demo probe takes no client for an unknown caller" {
	run -2 script 'cap-demo probe -J -s 1 -W 2s -r 10 --timeout 30s -p n1 \
	    --node n1=n1 --node n2=n2 --put "sh -c \"echo {value} >>{key}\"" \
	    --get "sh -c \"ping -c 1 {addr} >/dev/null && tail -n 1 {key}\""' -l log
	grep ' partition ' log
	assert_eq "$(jq 'select(.type == "run").unknown_bytes' <<<"$output")" 0
}
