#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# What -h and usage errors tell a user, in every program.

bats_require_minimum_version 1.8.0
load ../support/helpers

setup() { setup_test; }

# Print the example commands of a program or verb.
examples_of() { "$@" -h | sed -n 's/^  \$ //p'; }

# refused REASON COMMAND ...: the usage comes first, and the reason last.
refused() {
	local reason=$1
	shift
	run -64 "$@"
	assert_match "$stderr" "^usage: $1 .*For help, type: $1 .*-h.$1: $reason"
}

# bats test_tags=quick
@test "-h: has two examples, and ends with the name of an existing page" {
	local prog
	for prog in "$REPO"/cmd/*; do
		prog=${prog##*/}
		command -v "$prog" || continue
		assert_eq "$(examples_of "$prog" | wc -l)" 2
		assert_match "$("$prog" -h | tail -n 1)" "^See $prog\((.)\)\.$"
		[ -f "$REPO/man/$prog.${BASH_REMATCH[1]}" ]
	done
}

# begins_on_first_screen PROG [VERB ...]: 24 lines of -h have the examples and
# these verbs, and the first example works in an empty directory.
begins_on_first_screen() {
	local prog=$1 screen verb
	need_programs "$prog"
	screen=$("$prog" -h | sed -n 1,24p)
	assert_eq "$(grep -c '^  \$ ' <<<"$screen")" 2 "examples of $prog"
	for verb in "${@:2}"; do
		assert_match "$screen" $'\n'"  $verb  +[A-Z]" "verbs of $prog"
	done
	mkdir "$prog.empty"
	run -0 env -C "$prog.empty" -u RAFT_DIR -u PARTSIM_NET \
	    sh -ec "$(examples_of "$prog" | sed -n 1p)" </dev/null
}

# bats test_tags=quick
@test "-h: the first screen is enough to begin with a queue" {
	begins_on_first_screen qpush
	begins_on_first_screen qpop
	begins_on_first_screen qdepth
	begins_on_first_screen qctl create ls peek cancel rm 'dead requeue'
}

# bats test_tags=timed
@test "-h: the first screen is enough to begin an experiment" {
	begins_on_first_screen cap-demo run pacelc probe
	begins_on_first_screen lincheck run record
	begins_on_first_screen raftnode
	begins_on_first_screen raftctl run put get lock elect status
}

# bats test_tags=quick
@test "-h: the first screen is enough to begin with a net" {
	begins_on_first_screen partsim start exec partition heal status quit
}

@test "help: is -h, and never carries out the verb after it" {
	run -0 qctl help
	assert_eq "$output" "$(qctl -h)"
	run -0 qctl help dead ls
	assert_match "$output" '^usage: qctl dead ls'
	qpush jobs one
	run -0 qctl help rm jobs
	assert_eq "$output" "$(qctl rm -h)"
	assert_eq "$(qdepth jobs)" 1
	run -0 cap-demo help
	assert_eq "$output" "$(cap-demo -h)"
	run -0 cap-demo help put
	assert_eq "$output" "$(cap-demo put -h)"
}

@test "cap-demo: without replicas, the error has a command that starts them" {
	local start
	run -64 cap-demo get key
	assert_match "$stderr" 'type: for i in .* -C store '
	run -69 cap-demo put -C 'my store' -W 0 key value
	start=${stderr##*type: }
	run -0 bash -c "$start >/dev/null
	    cap-demo put -C 'my store' -W 30 -c linearizable key value
	    cap-demo get -C 'my store' -W 30 -c linearizable -i 3 key
	    kill \$(jobs -p); wait"
	assert_eq "$output" value
}

# bats test_tags=quick
@test "-h: a verb shows only the groups in which it has options" {
	run -0 cap-demo probe -h
	assert_match "$output" 'The experiment:.*--rate.*Your own store:.*--node'
	assert_match "$output" 'See cap-demo-probe\(1\)\.$'
	[[ $output != *'Breaking an assumption:'* ]]
}

# Print "PROG VERB" for the verbs of all programs.  partsim.bats has those that
# a running net obeys.
list_verbs() {
	local prog
	for prog in qctl raftctl cap-demo lincheck; do
		"$prog" -h | sed -En "/^Verbs/,/^\$/ \
		    s/^  ([a-z]+( [a-z]+)?) +[A-Z].*/$prog \\1/p"
	done
	printf '%s\n' 'partsim '{up,run,start,exec,disk} 'qctl '{dead,group}
}

@test "-h: a verb shows its own usage, its options, and the page that has it" {
	need_programs qctl raftctl cap-demo lincheck partsim
	local prog verb page option
	list_verbs >verbs
	assert_eq "$(cut -d ' ' -f 1 verbs | sort -u | wc -l)" 5
	while read -r prog verb; do
		# shellcheck disable=SC2086
		"$prog" $verb -h >help
		assert_eq "$(grep -E "^(usage:| {6}) $prog " help |
		    grep -vE "[ []$verb\b|^ +raftctl \[-q")" '' "$prog $verb"
		page=$(sed -En 's/^See ([a-z-]+)\((.)\)\.$/\1.\2/p' help)
		grep -qE "\b(Cm|Ic|Nm $prog) $verb\b" "$REPO/man/$page" ||
		    assert_eq "$page" "a page with $prog $verb"
	done <verbs
	for option in -h --help; do
		run -0 raftctl member add "$option"
		assert_eq "$output" "$(raftctl member -h)"
	done
	run -0 raftctl init -h
	assert_match "$output" '--count count +create this many nodes'
	for option in --user --tls-ca --consistency; do
		[[ $output != *$option* ]]
	done
	run -0 partsim run -h
	[[ $output != *--output* && $output != *--ready-fd* ]]
	# An option that is not shown is accepted all the same.
	raftctl -C cluster --user ann -W 1s init -n 1
}

# bats test_tags=quick
@test "-h: the examples of the queue's programs work as printed" {
	{ examples_of qctl; examples_of qpush; examples_of qdepth; } >examples
	mkdir logs
	touch logs/today
	run -0 sh examples
	assert_eq "$stderr" ''
	assert_eq "$(qpop -a files)" logs/today
	assert_match "$(qpop -a jobs)" $'first message\nsecond message'
}

# bats test_tags=quick
@test "usage errors: each gives its reason and the way to more help" {
	unset RAFT_DIR
	refused 'name a queue' qdepth
	refused 'a command is missing after --' qpop jobs --
	refused 'name a verb' qctl
	refused 'an operand is missing after jobs' qctl set jobs
	refused '-J: options go before' qctl info jobs -J
	refused 'three: unexpected operand' partsim -C net up three
	refused 'name the history with -o' lincheck record read k - true
	refused 'an operand is missing' cap-demo get -C dir
	refused 'give either the number of nodes' raftctl -C cluster init
	command -v raftnode || return 0
	refused 'name the cluster .* raftctl -C cluster init' raftnode
	refused 'name the node' raftnode -C cluster
}

@test "a wrong guess leads to the right command" {
	local limit='qctl create queue max-messages=N'
	run -64 qpush --max 10 jobs
	assert_match "$stderr" "set it with: $limit\$"
	assert_match "$(qpush -h | tr -s '\n ' ' ')" "$limit"
	run -66 qdepth -f jobs
	assert_match "$stderr" 'create it first: qctl create jobs$'
	run -64 cap-demo cp
	assert_match "$stderr" 'for CP, use -c strong'
	run -64 cap-demo --mode ap
	assert_match "$stderr" 'for AP, use -c eventual$'
	run -64 cap-demo -c AP
	assert_match "$stderr" 'for AP, use -c eventual$'
}

@test "qpop: only a terminal hears that a command gets one message by default" {
	command -v script >/dev/null || skip 'no script(1)'
	qpush jobs a b c
	run -0 qpop jobs -- cat
	assert_eq "$output$stderr" a
	run -0 script -qec 'qpop jobs -- cat' /dev/null
	assert_match "$output" '1 job left, .* add -a to take all'
}

@test "an unknown verb is answered with the verbs, and with the right one" {
	run -64 qctl status jobs
	assert_match "$stderr" '^Verbs: create, .* dead ls,.*status; use info'
	run -64 raftctl set color blue
	assert_match "$stderr" '^Verbs: get, put, .*no such verb; use put$'
	run -64 cap-demo start
	assert_match "$stderr" 'Verbs: run, '
	run -64 partsim run -q -n 2 partsim down
	assert_match "$stderr" '^Verbs: .* up, .*down: quit takes the net down'
	run -0 partsim run -q -n 2 partsim at +1h heal
	assert_eq "$stderr" ''
}

@test "an unknown option is answered with advice, or with the long names" {
	run -64 qpop --peek jobs
	assert_match "$stderr" 'qctl peek queue$'
	run -64 qpop --timeout=2 jobs
	assert_match "$stderr" 'try --wait: '
	run -64 qpush --partitions 4 jobs
	assert_match "$stderr" 'use -k key or -F field$'
	run -64 qpush --no-block jobs
	assert_match "$stderr" 'use -W 0$'
	run -64 qpop --frobnicate jobs
	assert_match "$stderr" 'Options: -a --all, -f --follow, '
	run -64 qctl -J info jobs
	assert_match "$stderr" 'options follow the verb, as in: qctl ls -J jobs$'
	run -64 raftctl --addr 127.0.0.1:1 status
	assert_match "$stderr" "option '--addr'.*-C tcp:HOST:PORT\$"
}

@test "errors about nodes say which there are, or how to make them" {
	run -66 partsim run -q -n 3 partsim exec a true
	assert_eq "$stderr" $'partsim: no node "a"\nNodes: n1, n2, n3'
	run -64 partsim -C net up a b c
	assert_match "$stderr" 'partsim -C net up -n a,b,c &$'
	command -v raftnode || return 0
	run -64 raftnode -C data -i 1 --listen 127.0.0.1:1
	assert_match "$stderr" '--listen.*; write tcp:127.0.0.1:1$'
	mkdir data
	run -78 raftnode -C data -i 1
	assert_match "$stderr" 'raftctl -C data init -n 1$'
}

@test "partsim: each attempt to start a net leads to a command that does" {
	local guess
	unset PARTSIM_NET
	for guess in 'start 2' 'start -n 2' 'up 2' 'up -n 2' '--nodes 2'; do
		# shellcheck disable=SC2086
		run -64 partsim $guess </dev/null
		assert_match "$stderr" \
		    'type: export PARTSIM_NET=net; partsim up -n 2 &$' "$guess"
	done
	run -0 sh -c "${stderr##*type: } partsim cut n1 n2 && partsim quit"
	run -64 partsim -C 'my net' --hosts
	assert_match "$stderr" "type: partsim -C 'my net' up --hosts -n 3 &\$"
	run -64 partsim start n1
	assert_match "$stderr" 'partsim up --hosts -n 3 &$'
}

@test "partsim stop: a terminal hears of quit if there was nothing to stop" {
	command -v script >/dev/null || skip 'no script(1)'
	run -0 script -qec 'partsim run -q -n 2 partsim stop' /dev/null
	assert_match "$output" 'ok stopped=0.*quit takes the net down'
	echo 'at +1h heal' >scenario
	run -0 script -qec 'partsim run -q -n 2 -f scenario partsim stop' /dev/null
	assert_eq "$output" $'ok stopped=1\r'
	run -0 partsim run -q -n 2 partsim stop
	assert_eq "$output$stderr" 'ok stopped=0'
}

@test "a terminal hears how a queue comes to be, and how to open a closed one" {
	local prog
	command -v script >/dev/null || skip 'no script(1)'
	for prog in qpop qdepth; do
		run -66 script -qec "$prog 'my jobs'" /dev/null
		assert_match "$output" "as in: qpush 'my jobs' hello"
		run -66 script -qec "$prog -q 'my jobs'" /dev/null
		assert_eq "$output" "$prog: my jobs: no such queue"$'\r'
	done
	qpush old hello
	qctl create jobs
	qctl close jobs
	run -75 script -qec 'qpush jobs hello' /dev/null
	assert_match "$output" 'closed; to open it, type: qctl open jobs'
	run -75 script -qec 'qctl move old jobs' /dev/null
	assert_match "$output" 'to open it, type: qctl open jobs'
}

@test "without a queue or a cluster, an error says how to make one" {
	unset RAFT_DIR
	refused 'an operand is missing: .*"qctl create jobs"' qctl ls
	run -64 qctl list
	assert_match "$stderr" '"qctl create jobs" makes; for messages, use ls$'
	run -64 raftctl members
	assert_match "$stderr" 'type: raftctl run.*use member list$'
	run -64 raftctl -C cluster members
	[[ $stderr != *'no cluster'* ]]
	run -64 env RAFT_DIR=cluster raftctl members
	[[ $stderr != *'no cluster'* ]]
	command -v raftnode || return 0
	refused 'start: unexpected operand; .* init -n 3.*raftctl run' raftnode start
}

@test "qpush: a terminal hears of a message that looks like a long option" {
	command -v script >/dev/null || skip 'no script(1)'
	run -0 script -qec 'qpush jobs --file msg' /dev/null
	assert_match "$output" '--file is not an option.*qpush -w queue <file'
	assert_eq "$(qpop -a jobs)" $'--file\nmsg'
	run -0 script -qec 'qpush -q jobs --file; qpush -- jobs --file' /dev/null
	assert_eq "$output" ''
	run -0 qpush jobs --file msg
	assert_eq "$stderr" ''
}
