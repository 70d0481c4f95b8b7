#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# cap-demo probe, of our own replicas and of stores made of shell commands.

bats_require_minimum_version 1.8.0
load helpers
load cap-demo

# A store that says yes to every write, and keeps none.
yes='true {key} {value}'

probe_ours() {
	cap-demo probe -r 40 -W 4s --timeout 1500ms --fail-status 69 \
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
	cap-demo probe -W 4s -r 30 --timeout 1s --node n1=1 --node n2=2 \
	    --node n3=3 "$@" >out 2>err || true
	sed '/^$/Q' out | tr '\n' ' '
}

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
	# It says yes to every write, and keeps none.
	assert_match "$(first --get 'true {key}' --put "$yes")" \
	    '^Strong operations were answered on every side, but were not always right[.]'
	run -1 cap-demo probe -C d -W 4s -r 30 --node n1=1 --node n2=2 --node n3=3 \
	    --eventual-get 'true {key}' --eventual-put "$yes"
	assert_match "$output" 'written were empty at the end[.]'
}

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
	export poll
	assert_match "$(first -r 20 --timeout 30s \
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

@test "cap-demo probe: slow now and then is not unavailable, partition or not" {
	! sanitized || skip 'a process an operation is too slow so'
	start_net 3
	# One operation in six comes too late, all the time.
	local slow='bash -c "((RANDOM % 6)) || exec sleep 9; exec cap-demo'
	run -0 until_verdict 0 cap-demo probe -r 30 -W 6s --timeout 2s -J \
	    --node n1=1 --node n2=2 --node n3=3 \
	    --eventual-get "$slow get -C d -i {addr} -c eventual {key}\"" \
	    --eventual-put "$slow put -C d -i {addr} -c eventual {key} {value}\""
	printf '%s\n' "$output" >out
	assert_eq "$(json type=verdict verdict <out)" 'behaved AP in this run'
	[ "$(json type=verdict unanswered <out)" -gt 0 ]
}

@test "cap-demo probe: no verdict on a store that did not work before, 2" {
	spawn_ready partsim -C idle up -n 2
	local probe=(cap-demo probe -C idle -W 1s --timeout 500ms --node n1=a
	    --node n2=b)
	run -2 "${probe[@]}" --get 'false {key}' --put 'false {key} {value}' \
	    --report r.html
	assert_eq "${lines[0]}" 'No verdict on strong operations: no put succeeded before the partition.'
	assert_match "$(cat r.html)" 'no put succeeded before the partition'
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

@test "cap-demo probe: nodes that never agree are no eventual store, 1" {
	start_net 3
	run -1 cap-demo probe -r 30 -W 4s --node n1=1 --node n2=2 --node n3=3 \
	    --eventual-get 'sh -c "cat {addr}.{key} || :"' \
	    --eventual-put "sh -c 'echo {value} >{addr}.{key}'"
	assert_match "${output//$'\n' / }" \
	    '^Eventual operations were answered on every side, but were not always right[.] +After the partition the nodes stayed different[.]'
}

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
	    'No verdict on strong operations: no get succeeded after the partition at n3.'
	assert_eq "$(json type=end converged <"$spawn_out")" 0
}

@test "cap-demo probe: a command that is not there, 127; one that hangs is killed" {
	spawn_ready partsim -C idle up -n 2
	run -127 cap-demo probe -C idle -W 1s --node n1=a --node n2=b \
	    --get '/nonexistent/x {key}' --put "$yes"
	run cap-demo probe -C idle -J -s 8 -W 1s -r 30 --timeout 100ms --node n1=a \
	    --node n2=b --get 'sh -c "exec sleep 60" {key}' \
	    --put 'sh -c "exec sleep 60" {key} {value}' --keep-empty
	printf '%s\n' "$output" >out
	assert_eq "$(json type=phase ok <out | sort -u)" 0
	[ "$(json type=writes keys=strong unknown <out)" -gt 0 ]
	assert_eq "$(json type=writes keys=strong refused <out)" 0
}

@test "cap-demo probe: what was left out is counted, and an empty line may be a value" {
	spawn_ready partsim -C idle up -n 2
	local probe=(cap-demo probe -C idle -J -W 2s --node n1=a --node n2=b)
	"${probe[@]}" -r 200 --put 'sh -c "exec sleep 1" {key} {value}' \
	    --get 'sh -c "exec sleep 1" {key}' >out ||
	    [ $? -le 2 ]
	[ "$(json type=end skipped <out)" -gt 50 ]
	"${probe[@]}" --put "$yes" --get 'sh -c echo {key}' >out || [ $? -eq 1 ]
	assert_match "$(json type=verdict anomaly <out)" 'stale read'
	"${probe[@]}" --put "$yes" --get 'sh -c echo {key}' --keep-empty >out || [ $? -eq 1 ]
	assert_match "$(json type=verdict anomaly <out)" 'value nobody wrote'
}

@test "cap-demo probe --keep-empty: printing nothing is still no value" {
	spawn_ready partsim -C idle up -n 2
	mkdir store
	# The first key cannot be written, so it never has a value.
	cap-demo probe -C idle -J -W 1s --node n1=a --node n2=b \
	    --fail-status 3 --keep-empty \
	    --put 'sh -c "case $0 in s1.*) exit 3 ;; esac
		echo $1 >store/$1 && mv store/$1 store/$0" {key} {value}' \
	    --get 'sh -c "cat store/$0 2>/dev/null || :" {key}' >out ||
	    [ $? -eq 2 ]
	assert_eq "$(json type=verdict lincheck <out)" linearizable
}

@test "cap-demo probe: the seed chooses the partition, whatever the net's is" {
	spawn_ready partsim -C idle up -n 4
	groups() {
		cap-demo probe -C idle -J -W 100ms --node n1=a --node n2=b \
		    --get 'true {key}' --put "$yes" "$@" >out || [ $? -le 2 ]
		json type=run groups <out
	}
	local shape seed
	for shape in majority bridge 'bridge n2 mode drop' \
	    majorities-ring; do
		for seed in 7 7 7; do
			groups -s $seed -p "$shape"
		done >same
		assert_eq "$(sort -u same | wc -l)" 1 "$shape"
		for seed in 1 2 3 4 5; do
			groups -s $seed -p "$shape"
		done >others
		[ "$(sort -u others | wc -l)" -gt 1 ]
	done
	assert_eq "$(groups -p 'one n3')" n3/n1,n2,n4
	run -64 cap-demo probe -C idle --node n1=a --node n2=b -W 100ms \
	    --get 'true {key}' --put "$yes" -p 'majority n2'
	# And nothing of all this stays.
	assert_eq "$(find idle -type f)" ''
	partsim -q -C idle quit
	[ ! -e idle ]
}

# What two histories of one seed have at the same time of the schedule is the
# same operation; they share more than so many: same_load min first a b, where
# first is the number of operations before the load.
same_load() {
	perl -e '
	    my ($min, $first, @files) = @ARGV;
	    my (@ops, $both);
	    for my $i (0, 1) {
		open(F, "<", "$files[$i].operations") or die;
		my @lines = <F>;
		my $base;
		for (@lines[1 + $first .. $#lines]) {
			my @f = split /\t/;
			$f[0] =~ s/[.]//;
			$base //= $f[0];
			$ops[$i]{$f[0] - $base} = "$f[4] $f[9]";
		}
	    }
	    for (grep { exists $ops[1]{$_} } keys %{$ops[0]}) {
		$ops[0]{$_} eq $ops[1]{$_} or die "$_: differs\n";
		$both++;
	    }
	    print "$both in both\n";
	    $both > $min or die' "$@"
}

@test "cap-demo: what is left out, or waits, changes nothing else of the load" {
	! sanitized || skip 'a process an operation is too slow so'
	spawn_ready partsim -C idle up -n 2
	local probe=(cap-demo probe -C idle -q -s 7 -r 300 -W 2s --node n1=a
	    --node n2=b)
	run -1 "${probe[@]}" --get 'true {key}' --put "$yes" --history fast
	run -1 "${probe[@]}" --get 'sh -c "exec sleep .5" {key}' \
	    --put 'sh -c "exec sleep .5" {key} {value}' --history slow
	same_load 120 8 fast slow
	# Clients that only read until the replicas are equal.
	for i in 1 2; do
		cap-demo -q -s 7 -r 400 -W 2s --weak-writer --history h$i ||
		    [ $? -le 2 ]
	done
	same_load 700 0 h1 h2
}

@test "cap-demo probe: what the user has cut himself stays" {
	spawn_ready partsim -C idle up -n 4
	partsim -q -C idle hold n1 n4
	partsim -q -C idle cut n2 n3
	spawn cap-demo probe -C idle -W 4s -p n1 --node n1=a --node n2=b \
	    --put "$yes" --get 'true {key}'
	wait_until 60 partsim -q -C idle assert blocked n1 n2
	partsim -q -C idle node late
	wait_status 1
	run -0 partsim -C idle assert open late all
	run -0 partsim -C idle assert blocked n1 n4
	run -0 partsim -C idle assert blocked n3 n2
	run -0 partsim -C idle assert open n1 n2
}

@test "cap-demo probe: one that is interrupted heals the user's net" {
	spawn_ready partsim -C idle up -n 2
	spawn cap-demo probe -C idle -W 12s --node n1=a --node n2=b \
	    --put "sh -c 'echo {value} >{addr}.{key}'" --get 'cat {addr}.{key}'
	wait_until 60 partsim -q -C idle assert blocked n1 n2
	kill -INT "$spawned"
	wait_status 130
	run -0 partsim -C idle assert open n1 n2
}
