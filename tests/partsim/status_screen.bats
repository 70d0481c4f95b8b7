#!/usr/bin/env bats
# partsim status at a terminal.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/partsim

at_terminal() {
	command -v script >/dev/null || skip 'no script(1)'
	run -0 script -qec "$1" /dev/null </dev/null
	output=${output//$'\r'/}
}

# The command and the next prompt take two of the 24 rows.
fits_on_screen() {
	[ "$(wc -l <<<"$output")" -le 22 ]
	[ "$(wc -L <<<"$output")" -lt 80 ]
}

has_status() { partsim status | grep "$1"; }

@test "partsim status: a terminal sees who reaches whom, who runs, and the faults" {
	local node
	up 5
	for node in n2 n3 n4; do partsim start $node tail -f /dev/null; done
	partsim start n5 false
	wait_until 5 has_status crashed=yes
	partsim <<-'END'
		partition n1,n2 n3,n4,n5
		oneway n4 n5 mode drop
		cut n3 n4 p 0.5
		delay all all 50ms jitter 5ms
		rate ? n3 1kbps
		flap n1 n2 up 1h down 1s
		pause n3
		kill n4
		at +1h heal
	END
	at_terminal 'partsim status'
	diff - <(echo "$output") <<-'END'
		5 nodes, seed 42, scheduled verbs: 1

		from      to:   n1   n2   n3   n4   n5
		n1    unknown    -   ok  CUT  CUT  CUT
		n2    running   ok    -  CUT  CUT  CUT
		n3    paused   CUT  CUT    - SOME   ok
		n4    down     CUT  CUT SOME    -  CUT
		n5    crashed  CUT  CUT   ok   ok    -

		flap, now up: n1 <-> n2
		delay 50ms jitter 5ms: between all nodes
		partition: n1,n2 <-> n3,n4,n5
		cut: n3 <-> n4
		oneway drop: n4 -> n5
		rate 1000B/s: ? <-> n3
		For every link and its counters, type: partsim status | cat
	END
}

@test "partsim status: a terminal sees idle hosts, and a cut that is bypassed" {
	need_hosts
	up 3 --hosts
	spawn_ready partsim exec n1 "$peer" deaf socket
	partsim start n2 socat -u unix:socket -
	wait_until 5 has_status direct=1
	partsim isolate n1
	at_terminal 'partsim status'
	assert_match "$output" 'n1 +running +- LEAK +CUT.*n3 +down'
	assert_match "$output" 'direct connections bypass all faults: n1 <-> n2'
}

@test "partsim status: long names and many faults fit; ten nodes have no matrix" {
	local i long=-has-a-name-of-the-full-length
	up "$(seq -s , -f "n%g$long" 9)"
	for i in {1..9}; do echo "delay n$i$long all ${i}ms"; done | partsim
	at_terminal 'partsim status'
	fits_on_screen
	assert_match "$output" 'to: +1 +2.*9 n9-has.*and more faults'
	partsim node tenth
	partsim start tenth tail -f /dev/null
	at_terminal 'partsim status'
	fits_on_screen
	assert_match "$output" '9 unknown: n1-has.*\.\.\..1 running: tenth'
	[[ $output != *to:* ]]
}

@test "partsim status: pipes, operands, -J and standard input get every link" {
	local command
	up 2
	for command in 'partsim status | cat' 'partsim status n1 n2' \
	    'echo status | partsim'; do
		at_terminal "$command"
		assert_match "$output" 'n1 n2 open conns=0' "$command"
	done
	at_terminal 'partsim -J status'
	assert_match "$output" '"from":"n1","to":"n2"'
}
