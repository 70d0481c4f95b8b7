#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# cap-demo probe, of our own replicas and of stores made of shell commands.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/cap-demo

# A store that says yes to every write, and keeps none.
yes='true {key} {value}'

probe_ours() {
	cap-demo probe -r 40 -W 6s --timeout 1500ms --fail-status 69 \
	    --node n1=1 --node n2=2 --node n3=3 \
	    --get 'cap-demo get -C d -i {addr} -W 1s {key}' \
	    --put 'cap-demo put -C d -i {addr} -W 1s {key} {value}' \
	    --eventual-get 'cap-demo get -C d -i {addr} -c {level} {key}' \
	    --eventual-put "sh -c 'exec cap-demo put -C d -i {addr} -c eventual \"\$@\"' - {key} {value}" \
	    "$@"
}

# A light load may meet no stale read: the first of five seeds that ends so.
# until_verdict STATUS command ...
until_verdict() {
	local want=$1 seed rc
	shift
	for seed in 31 32 33 34 35; do
		rc=0
		"$@" -s $seed >verdict || rc=$?
		[ $rc -ne "$want" ] || break
	done
	cat verdict
	return $rc
}

# bats test_tags=timed
@test "cap-demo probe: our own replicas, through their command line" {
	! sanitized || skip 'a process an operation is too slow so'
	start_net 3
	run -0 until_verdict 0 probe_ours --history h --report r.html
	assert_eq "$(grep -c '<svg' r.html)" 4 plots
	assert_match "$(cat r.html)" '<b>strong</b>: behaved CP in this run'
	assert_match "$(cat r.html)" 'cap-demo get -C d -i \{addr\} -W 1s'
	assert_match "$output" $'\nstrong: behaved CP in this run\n'
	assert_match "$output" $'\neventual: behaved AP in this run\n'
	assert_match "$output" 'all nodes returned the same in the end'
	no_line_longer_than_80 "$output"
	run -0 lincheck h
	run -1 lincheck h.eventual
	probe_ours -s 36 -J --history h >out || [ $? -le 2 ]
	run -0 figures h out
}

# bats test_tags=slow
@test "cap-demo probe: what no link carries proves nothing, 2; -J, -p" {
	spawn_ready partsim -C idle up -n 3
	# Nor does what an earlier partition held up.
	partsim -q -C idle isolate all
	perl -MSocket -e 'for (@ARGV) { socket(my $s, AF_UNIX, SOCK_STREAM, 0);
	    connect($s, sockaddr_un($_)) or die "$_: $!"; syswrite($s, "x");
	    push @s, $s }
	    system("partsim -q -C idle wait bit n3 n2 within 30s") == 0 or die' \
	    idle/n?/to/n?
	partsim -q -C idle heal
	start_nodes 3
	probe_ours -C idle -J -p 'n1 n2,n3' >out || rc=$?
	assert_eq "$rc" 2
	assert_eq "$(json type=end bit <out)" 0
	assert_eq "$(json type=run groups <out)" n1/n2,n3
}

# The first lines of what a probe of a store prints: first options ...
first() {
	cap-demo probe -s 1 -W 6s -r 30 --timeout 2s --node n1=1 --node n2=2 \
	    --node n3=3 "$@" >out 2>err || true
	sed '/^$/Q' out | tr '\n' ' '
}

# bats test_tags=slow
@test "cap-demo probe: the first line answers, whatever the store does" {
	! sanitized || skip 'a process an operation is too slow so'
	local get='cap-demo get -C d -i {addr} -W 500ms {key}'
	local put='cap-demo put -C d -i {addr} -W 500ms {key} {value}'
	local side='n[123] \(isolated side\)'
	start_net 3
	assert_match "$(first --get "$get" --put "$put")" \
	    "^Strong operations stayed right, but $side stopped answering[.]"
	# Right, but each operation takes a while.
	assert_match "$(first --get "sh -c 'sleep .3; exec $get'" \
	    --put "sh -c 'sleep .3; exec $put'" --timeout 4s -W 8s)" \
	    "^Strong operations stayed right, but $side stopped answering[.]"
	assert_match "$(first --get "${get/get/got}" --put "$put")" \
	    '^No verdict on strong operations: no get succeeded before the partition at n1, n2 +and n3[.]'
	assert_match "$(first --get 'false {key}' --put 'false {key} {value}')" \
	    '^No verdict on strong operations: no put succeeded before the partition[.]'
}

# bats test_tags=slow
@test "cap-demo probe: an answer after healing is none during the partition" {
	! sanitized || skip 'a process an operation is too slow so'
	start_net 3
	# A client that tries until it is answered, as many do.
	cat >client <<-'EOF'
		#!/bin/sh
		while :; do
			cap-demo "$@" 2>/dev/null
			case $? in 0 | 1) exit 0 ;; 79) exit 79 ;; esac
			sleep "$poll"
		done
	EOF
	chmod +x client
	local -x poll=0.2
	assert_match "$(first -r 15 -W 10s --timeout 30s \
	    --get './client get -C d -i {addr} -W 500ms {key}' \
	    --put './client put -C d -i {addr} -W 500ms {key} {value}')" \
	    '^Strong operations stayed right, but n[123] \(isolated side\) stopped answering[.]'
}

@test "cap-demo probe: a node that the net does not know, or known by two names" {
	spawn_ready partsim -C idle up -n 2
	run -66 cap-demo probe -C idle --node n1=a --node n3=b \
	    --get 'true {key}' --put "$yes"
	assert_eq "$stderr" 'cap-demo: --node n3: no such node in the net idle'
	run -64 cap-demo probe -C idle --node n1=a --node n1=b \
	    --get 'true {key}' --put "$yes"
	assert_match "$stderr" 'given twice'
}

# bats test_tags=timed
@test "cap-demo probe: no verdict on a store that did not work before, 2" {
	spawn_ready partsim -C idle up -n 2
	local probe=(cap-demo probe -C idle -W 1s --timeout 500ms --node n1=a
	    --node n2=b)
	run -2 "${probe[@]}" --get 'false {key}' --put 'false {key} {value}' \
	    --report r.html
	assert_eq "${lines[0]}" 'No verdict on strong operations: no put succeeded before the partition.'
	assert_match "$output" ', during 0s?, after 0s?;'
	assert_match "$(cat r.html)" 'no put succeeded before the partition'
	assert_match "$(cat r.html)" '</b> \(not made\), seed [0-9]+[.]'
	run -1 grep -E 'the same|>partition<' r.html
	run -2 "${probe[@]}" --put "$yes" --get 'sh -c "exit 3" {key}'
	assert_match "$output" '^No verdict on strong operations: no get succeeded'
	run -2 "${probe[@]}" --put "$yes" --get 'sh -c "[ {addr} = a ]" {key}'
	assert_match "$output" 'no get succeeded before the partition at n2[.]'
	run -1 "${probe[@]}" --put "sh -c 'echo {value} >{addr}.{key}'" \
	    --get 'cat {addr}.{key}'
	assert_match "$output" 'the nodes did not return the same in the end'
	# A message is no value, even where the command says that all is well.
	run -2 "${probe[@]}" --put "$yes" --get 'sh -c "echo no such table" {key}'
	assert_match "$output" '^No verdict on strong operations: no get succeeded'
	assert_match "${output//$'\n' / }" 'never put, such as "no such table"'
}

# bats test_tags=slow
@test "cap-demo probe: nodes that never agree are no eventual store, 1" {
	start_net 3
	run -1 cap-demo probe -r 30 -W 4s --node n1=1 --node n2=2 --node n3=3 \
	    --eventual-get 'sh -c "cat {addr}.{key} || :"' \
	    --eventual-put "sh -c 'echo {value} >{addr}.{key}'"
	assert_match "${output//$'\n' / }" \
	    '^Eventual operations were answered on every side, but were not always right[.] +After the partition the nodes stayed different[.]'
}

# bats test_tags=slow
@test "cap-demo probe: no verdict when a node has died during the partition, 2" {
	! sanitized || skip 'a process an operation is too slow so'
	start_net 3
	spawn probe_ours -J -p 'n3 n1,n2'
	wait_until 60 partsim -q assert blocked n1 n3
	partsim -q wait 500ms		# until each side has been held up
	kill -KILL "${node[3]}"
	wait_until 60 dead "$spawned"
	wait_status 2
	assert_eq "$(json type=verdict level=strong summary <"$spawn_out")" \
	    'No verdict on strong operations: a key could not be read after the partition at n3.'
	assert_eq "$(json type=end converged <"$spawn_out")" 0
}

@test "cap-demo probe: warns of one address for two nodes" {
	spawn_ready partsim -C idle up -n 2
	local probe=(cap-demo probe -C idle -W 100ms --node n1=a --node n2=a
	    --put "$file_put")
	run -2 "${probe[@]}" --get "env A={addr} $file_get"
	assert_match "$stderr" 'n1 and n2 have the same address, a,'
	run -2 "${probe[@]}" --get "env A={addr} N={node} $file_get"
	assert_eq "$stderr" ''
}
