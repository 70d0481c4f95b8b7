#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# Stores that are not ours: a real etcd of three members, a real Redis primary
# with a replica, asked as cap-demo(1) tells.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers

setup_file() {
	PEERS=$("$REPO/tests/support/peers.sh" etcd-server etcd-client \
	    redis-server redis-tools)
	export PEERS
}

setup() {
	setup_test
	export PATH=$PATH:$PEERS ETCDCTL_API=3 PARTSIM_NET=$PWD/net
	free_ports 10
	base=$port
}

# Run the one probe of the page that contains the text $1, with the ports of this
# test.  Further arguments are appended.
recipe() {
	local mark=$1
	shift
	perl -e '
	    my ($mark, $base, $page) = splice @ARGV, 0, 3;
	    open(F, "<", $page) or die;
	    my $text = join "", <F>;
	    my @found = $text =~ /^(cap-demo probe .*?)\n\.Ed/msg;
	    @found = grep { index($_, $mark) >= 0 } @found;
	    @found == 1 or die @found . " probes of the page contain $mark\n";
	    my $r = $found[0];
	    $r =~ s/\\e/\\/g;
	    my %offset = (2371 => 1, 2372 => 2, 2373 => 3, 6382 => 1, 6380 => 2);
	    $r =~ s/(\d+)/exists $offset{$1} ? $base + $offset{$1} : $1/ge;
	    print $r' "$mark" "$base" "$REPO/man/cap-demo-probe.1" >recipe || return
	printf ' "$@"\n' >>recipe
	cat recipe
	bash recipe "$@"
}

# What stores of others do in time depends on the machine: one run out of four
# that ends with this status and shows all of these is proof enough.  All of
# them are in the file "runs".  The last two go slowly, for a busy machine.
# proves mark seconds status regex ... [-- argument ...]
proves() {
	local mark=$1 secs=$2 want=$3 seed=6 slow regex missing regexes=()
	shift 3
	while [ $# -gt 0 ] && [ "$1" != -- ]; do
		regexes+=("$1")
		shift
	done
	for slow in 1 1 2 4; do
		run recipe "$mark" -s $((++seed)) -W $((secs * slow))s \
		    -r $((20 / slow)) "${@:2}"
		printf '%s\n' "$output" >>runs
		missing=''
		[ "$status" -eq "$want" ] || missing="status $want"
		for regex in "${regexes[@]}"; do
			[[ $output =~ $regex ]] || missing=$regex
		done
		[ -n "$missing" ] || return 0
		echo "seed $seed does not show: $missing"
	done
	return 1
}

start_etcd() {
	local i cluster=''
	spawn_ready partsim up -s 42 -n 3
	for i in 1 2 3; do
		partsim -q node n$i listen tcp:127.0.0.1:$((base + 3 + i)) \
		    to tcp:127.0.0.1:$((base + 6 + i))
		cluster+=,n$i=http://127.0.0.1:$((base + 3 + i))
	done
	for i in 1 2 3; do
		spawn etcd --name n$i --data-dir "$PWD/d$i" \
		    --listen-peer-urls http://127.0.0.1:$((base + 6 + i)) \
		    --initial-advertise-peer-urls http://127.0.0.1:$((base + 3 + i)) \
		    --listen-client-urls http://127.0.0.1:$((base + i)) \
		    --advertise-client-urls http://127.0.0.1:$((base + i)) \
		    --initial-cluster "${cluster#,}" --unsafe-no-fsync
		partsim -q node n$i pid "$spawned"
	done
	for i in 1 2 3; do
		wait_until 20 etcdctl --endpoints 127.0.0.1:$((base + i)) \
		    --command-timeout=1s put warm up
	done
}

cli() { redis-cli -p $((base + $1)) "${@:2}"; }
linked() { cli "$1" info replication | grep -q master_link_status:up; }
written() { [ "$(cli 1 set warm up)" = OK ]; }

# start_redis arguments for the primary
start_redis() {
	spawn_ready partsim up -s 42 -n 2
	partsim -q node n1 listen tcp:127.0.0.1:$((base + 5)) \
	    to tcp:127.0.0.1:$((base + 1))
	mkdir d1 d2
	spawn redis-server --port $((base + 1)) --dir "$PWD/d1" --save '' \
	    --repl-diskless-sync-delay 0 --repl-ping-replica-period 1 "$@"
	partsim -q node n1 pid "$spawned"
	spawn redis-server --port $((base + 2)) --dir "$PWD/d2" --save '' \
	    --replicaof 127.0.0.1 $((base + 5))
	partsim -q node n2 pid "$spawned"
	wait_until 20 linked 2
	wait_until 10 written
}

# bats test_tags=slow
@test "cap-demo probe of etcd: linearizable CP, serializable reads neither" {
	start_etcd
	proves etcdctl 16 0 \
	    $'\nStrong operations stayed right, but n[123] [(]isolated side[)]' \
	    $'\nstrong: behaved CP in this run\n' \
	    $'\neventual: behaved neither CP nor AP in this run\n' \
	    'all nodes returned the same' -- --timeout 3s
	run ! grep 'stale strong reads: [1-9]' runs
}

# bats test_tags=slow
@test "cap-demo probe of Redis: replica reads are AP" {
	start_redis
	proves 'redis-cli -e -p' 8 0 \
	    $'\nEventual operations were answered on every side, but' \
	    $'\neventual: behaved AP in this run\n'
}

# bats test_tags=slow
@test "cap-demo probe of Redis: two replicas, which never talk to each other" {
	start_redis
	mkdir d3
	spawn redis-server --port $((base + 3)) --dir "$PWD/d3" --save ''
	partsim -q node n3 pid "$spawned"
	wait_until 20 cli 3 replicaof 127.0.0.1 $((base + 5))
	wait_until 20 linked 3
	proves 'redis-cli -e -p' 8 0 \
	    $'\neventual: behaved AP in this run\n' 'n2>n3 0' -- \
	    -p 'n3 n1,n2' --node n3=$((base + 3))
}

# bats test_tags=slow
@test "cap-demo probe of Redis: WAIT is neither, and reads go back in time" {
	start_redis
	# Not every violation has a name.
	proves 'wait 1' 10 1 $'\nstrong: behaved neither CP nor AP in this run\n' \
	    '(new/old inversion|stale read)' -- --timeout 3s
}

# bats test_tags=slow
@test "cap-demo probe of Redis: min-replicas and reads of the primary are CP" {
	start_redis --min-replicas-to-write 1 --min-replicas-max-lag 2
	proves NOREPLICAS 16 0 $'\nstrong: behaved CP in this run\n' -- --timeout 3s
}

# examples/etcd-probe.sh, with the ports of this test and probes of 2 (or $1) seconds.
save_trial() {
	base=$base seconds=${1-2} perl -pe 's/-W .*?\)s/-W $ENV{seconds}s/;
	    s/:23([789])(\$i|\d)/:\$(($ENV{base} + ($1 - 7) * 3 + $2))/g' \
	    "$REPO/examples/etcd-probe.sh" >trial
	chmod +x trial
	mkdir bin
}

trial() { PATH=$PWD/bin:$PATH partsim run -n 3 ./trial 2>log | lincheck; }

# bats test_tags=slow
@test "recipes: a trial finds etcd linearizable" {
	save_trial '$((12 * slow))'
	run -0 trial
	assert_eq "$output" linearizable
}

# bats test_tags=slow
@test "recipes: a trial that cut nothing off is not called linearizable" {
	save_trial
	# A store whose puts succeed, and whose gets fail.
	printf '#!/bin/sh\nexec sleep 600\n' >bin/etcd
	printf '#!/bin/sh\n[ "$3" = put ]\n' >bin/etcdctl
	chmod +x bin/*
	run -2 trial
	grep 'no get succeeded before the partition' log
	# The files of an earlier trial, and a probe that does not start.
	printf '0\t1\tc0\twrite\tk\tv1\t-\tok\n' >history
	cp trial sound
	sed -i 's/{value}/{typo}/' trial
	run -2 trial
	grep '{value} is missing' log
	# A store of files, which the partition does not touch.
	cp sound trial
	cat >bin/etcdctl <<-'END'
		#!/bin/sh
		[ "$3" = put ] || exec tail -n 1 "$4"
		echo "$5" >>"$4"
	END
	run -2 trial
	grep 'the partition held up no traffic' log
}

# bats test_tags=slow
@test "recipes: a trial prints only the history of a probe with a verdict" {
	save_trial
	printf '#!/bin/sh\nexec sleep 600\n' >bin/etcd
	printf '#!/bin/sh\n' >bin/etcdctl
	# Each probe exits with the next of the statuses.
	cat >bin/cap-demo <<-'END'
		#!/bin/sh
		printf '0\t1\tc0\twrite\tk\tv1\t-\tok\n' >history
		read -r status rest <statuses
		echo "$rest" >statuses
		echo "$*" >>calls
		[ ! -e stale ] || { cat stale >>history; rm stale; }
		exit "$status"
	END
	chmod +x bin/*
	echo 2 2 0 >statuses
	run -0 trial
	assert_eq "$(grep -o -- '-r [0-9]*' calls | xargs)" '-r 12 -r 6 -r 3'
	echo 2 2 2 0 >statuses
	run -2 trial
	echo 69 0 >statuses
	run -2 trial
	# A later probe does not make up for a wrong answer.
	printf '2\t3\tc1\tread\tk\t-\t-\tok\n' >stale
	echo 2 0 >statuses
	run -2 trial
	grep not-linearizable log
}

# bats test_tags=slow
@test "recipes: a trial does not take an etcd that was left running for its own" {
	local i members=''
	save_trial
	for i in 1 2 3; do
		members+=,n$i=http://127.0.0.1:$((base + 3 + i))
	done
	spawn etcd --name n2 --data-dir old --initial-cluster "${members#,}" \
	    --listen-peer-urls http://127.0.0.1:$((base + 8)) \
	    --initial-advertise-peer-urls http://127.0.0.1:$((base + 5)) \
	    --listen-client-urls http://127.0.0.1:$((base + 2)) \
	    --advertise-client-urls http://127.0.0.1:$((base + 2))
	wait_until 60 grep -q 'starting .*server' "$spawn_err"
	run -2 trial
	grep 'an etcd has ended' log
}

# bats test_tags=slow
@test "recipes: a trial ends if an earlier net has one of its addresses" {
	save_trial
	printf '#!/bin/sh\nexit 1\n' | tee bin/etcd >bin/etcdctl
	chmod +x bin/*
	spawn_ready partsim -C old up -n 3
	partsim -C old node n1 listen tcp:127.0.0.1:$((base + 4)) \
	    to tcp:127.0.0.1:$((base + 7))
	run -2 trial
	assert_match "$(tail -n 1 log)" 'Address already in use'
}

# bats test_tags=slow
@test "recipes: a trial does not wait for ever for an etcd that has ended" {
	save_trial
	printf '#!/bin/sh\nexit 1\n' | tee bin/etcd >bin/etcdctl
	chmod +x bin/*
	run -2 trial
	grep 'an etcd has ended' log
}

# bats test_tags=slow
@test "recipes: a trial prints no history after a probe that failed" {
	save_trial
	ln -s /dev/full history.operations
	run -2 trial
	grep 'not all of it could be written' log
}
