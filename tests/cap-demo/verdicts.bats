#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# cap-demo probe: stores that invite a false verdict.  These tests hold what is
# recorded; tests/unit/cap_demo_verdict_test.c holds what follows from a recording.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/cap-demo

# Probe a store of files, at n1 and n2: probe_files LEVEL CODE [option ...]
# CODE runs before each operation.  It sees $op, $node, $key and $value, can ask
# is_cut and was_cut, and can change the $files that a put writes.  The result
# is printed as one line.  The replicas of start_net keep the links busy.
probe_files() {
	local prefix=-- rc=0
	[ "$1" = strong ] || prefix=--eventual-
	{
		cat <<-'END'
			op=$1 node=$2 key=$3 value=$4 files=$3
			is_cut() { partsim -q assert blocked n1 n2 && : >was-cut; }
			was_cut() { [ -e was-cut ] || is_cut; }
		END
		echo "$2"
		cat <<-'END'
			[ $op = put ] || exec tail -n 1 $files
			for file in $files; do echo $value >>$file; done
		END
	} >store
	cap-demo probe -s 1 -W 4s -r 40 --timeout 20s -p n1 --node n1=1 \
	    --node n2=2 "${prefix}get" 'sh store get {node} {key}' \
	    "${prefix}put" 'sh store put {node} {key} {value}' "${@:3}" >out ||
	    rc=$?
	tr -s ' \n' ' ' <out
	return $rc
}

setup() {
	setup_test
	! sanitized || skip 'a process an operation is too slow so'
}

# bats test_tags=timed
@test "cap-demo probe: puts that die for good are not CP, 2" {
	start_net 2
	run -2 probe_files strong '[ $op = get ] || ! was_cut || exit 1'
	assert_match "$output" '^No verdict .* did not recover after healing'
}

# bats test_tags=slow
@test "cap-demo probe: ^Z does not use up the time to recover" {
	start_net 2
	# The cut may begin after the first look, so only a later one shows its end.
	run -0 probe_files strong 'if is_cut; then [ $node = n2 ] || exit 1
	    elif [ -e was-cut ] && ! is_cut && mkdir once; then
		kill -STOP $PPID
		{ partsim -q wait 7s; kill -CONT $PPID; } &
	    fi' -J --history h
	assert_match "$output" 'but n1 \(isolated side\) stopped answering'
	figures h out
}

# bats test_tags=slow
@test "cap-demo probe: the load goes on for a node that recovers slowly" {
	start_net 2
	# A quarter of the run asks n1 about 30 times.
	run -0 probe_files strong 'if [ $node = n1 ] && was_cut; then
		! is_cut && echo >>since && [ $(wc -l <since) -gt 40 ] || exit 1
	    fi' -W 6s
	assert_match "$output" '^Strong operations stayed right, but n1 '
	assert_match "$output" ', after (3|4.5|6|7.5)s;'
}

# bats test_tags=slow
@test "cap-demo probe: new writes do not hide that nothing is repaired, 1" {
	start_net 2
	run -1 probe_files eventual 'files=$node.$key
	    [ $op = get ] || is_cut || files="n1.$key n2.$key"' -W 6s
	assert_match "$output" 'After the partition the nodes stayed different'
}

# bats test_tags=slow
@test "cap-demo probe: the level whose keys stay different is blamed, 1" {
	start_net 2
	run -1 probe_files strong 'files=$node.$key
	    [ $op = get ] || was_cut || files="n1.$key n2.$key"' \
	    --eventual-get 'tail -n 1 {key}' \
	    --eventual-put 'sh -c "echo {value} >>{key}"'
	assert_match "$output" 'the nodes stayed different[.] No verdict on eventual'
	assert_eq "$(grep -o 'stayed different' <<<"$output" | wc -l)" 1
}

# bats test_tags=slow
@test "cap-demo probe: waiting for a store that is starting is no standard" {
	start_net 2
	run -0 probe_files strong 'if [ $op = put ]; then
		[ -e $key ] || partsim -q wait 4s
		[ $node = n2 ] || while is_cut; do partsim -q wait 500ms; done
	    fi' -W 8s -r 20 -J --history h
	assert_match "$output" 'but n1 \(isolated side\) stopped answering'
	figures h out
}

# bats test_tags=slow
@test "cap-demo probe: an answer that waited during ^Z is no standard" {
	start_net 2
	# One put before the cut stops the probe for longer than the cut lasts.
	run -0 probe_files strong 'echo >>all; if [ $op = put ]; then
		if [ $(wc -l <all) -gt 40 ] && mkdir once; then
			kill -STOP $PPID
			{ partsim -q wait 5s; kill -CONT $PPID; } &
		fi
		[ $node = n2 ] || while is_cut; do partsim -q wait 500ms; done
	    fi' -W 8s -J --history h
	assert_match "$output" 'but n1 \(isolated side\) stopped answering'
	figures h out
}

# bats test_tags=timed
@test "cap-demo probe: puts that start just before healing, after ^Z, show nothing" {
	start_net 2
	# The puts hang from the stop until healing, and n2 reads old values.
	run probe_files eventual 'if is_cut; then
		if mkdir once; then
			{ partsim -q wait 1s; kill -STOP $PPID; : >stopped
			partsim -q wait 2800ms; kill -CONT $PPID; } &
		fi
		[ $op$node != getn2 ] || exec head -n 1 $key
		[ $op = get ] || [ ! -e stopped ] ||
		    while is_cut; do partsim -q wait 200ms; done
	    fi' -W 8s -r 20
	assert_match "$output" '^Eventual operations were not always right'
}

# bats test_tags=timed
@test "cap-demo probe: sides are those of the whole net, whose pairs may be idle" {
	start_net 2
	local name
	for name in n3 n4 n5; do partsim -q node $name; done
	run -0 probe_files strong '[ $node = n2 ] || ! is_cut || exit 1' \
	    -p 'n1,n3 n2,n4,n5' --report r.html
	grep ' n3&gt;n4 0' r.html
	assert_match "$output" 'but n1 \(minority side\) stopped answering'
	assert_match "$output" ' during majority strong .* n3>n4 0 '
}

# bats test_tags=timed
@test "cap-demo probe: ends although time passes between two looks at the clock" {
	start_net 2
	preload slow-clock <<-'END'
		#include <sys/syscall.h>
		#include <time.h>

		int
		clock_gettime(clockid_t clock, struct timespec *now)
		{
			usleep(1000);
			return syscall(SYS_clock_gettime, clock, now);
		}
	END
	run timeout 60 env LD_PRELOAD="$PWD/slow-clock.so" \
	    cap-demo probe -s 1 -W 8s -r 30 -p n1 --node n1=1 --node n2=2 \
	    --get 'tail -n 1 {key}' --put 'sh -c "echo {value} >>{key}"'
	assert_match "$status" '^[02]$'
	assert_match "$output" 'after +[a-z]+ +strong'
}

# A net in which "perl listen", as an unknown caller, gets one byte from n2.
start_feed() {
	start_net 2
	partsim -q node n2 listen "unix:$PWD/shared" to "unix:$PWD/feed"
	partsim -q node n2 pid "${node[2]}"
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
	    $feed = IO::Socket::UNIX->new(Local => "feed", Listen => 1);
	    print "ready\n";
	    $_->print(1), $_->close while $_ = $feed->accept'
	echo 'use IO::Socket::UNIX; IO::Socket::UNIX->new("shared")->getc' >listen
}

# bats test_tags=timed
@test "cap-demo probe: no verdict when a node may listen past the partition" {
	start_feed
	run -2 probe_files strong '! is_cut || perl listen' -W 2s -r 20
	assert_match "$output" 'talked past the partition; .* the pid of n1[.]'
}

# bats test_tags=timed
@test "cap-demo probe: no verdict when two nodes have a direct connection" {
	start_net 2
	partsim -q node n2 pid "${node[2]}"
	spawn socat -u unix:d/n2/client -
	partsim -q node n1 pid "$spawned"
	wait_until 5 sh -c 'partsim status | grep direct='
	run -2 probe_files strong '[ $node = n2 ] || ! is_cut || exit 1'
	assert_match "$output" 'bypasses the partition'
}

# bats test_tags=slow
@test "cap-demo probe: unknown_bytes are those of the partition alone" {
	start_feed
	perl listen
	run -2 probe_files strong '! is_cut || ! mkdir once || perl listen' \
	    -W 8s -r 20 -J
	assert_eq "$(json type=run unknown_bytes <out)" 1
}

# bats test_tags=slow
@test "cap-demo probe: no verdict when callers are too brief to be recognised" {
	spawn_ready partsim -C d up -n 2
	local net=$spawned
	export PARTSIM_NET=$PWD/d
	start_nodes 2 --links
	partsim -q node n1 pid "${node[1]}"
	partsim -q node n2 pid "${node[2]}"
	partsim -q node n2 listen "unix:$PWD/shared" to "unix:$PWD/d/n2/client"
	echo 'use IO::Socket::UNIX; IO::Socket::UNIX->new("shared")->print(1)' \
	    >send
	local brief="kill -STOP $net; perl send; kill -CONT $net"
	run -2 probe_files strong "if [ \$node = n1 ] && is_cut; then
		! mkdir once || { $brief; }
		exit 1
	    fi" -W 8s -r 20
	assert_match "$output" '^No verdict [^.]* gone too soon to be recognised'
	# The caller of an earlier partition does not count.
	run probe_files strong : -W 1s
	[[ $output != *'gone too soon'* ]]
}

# bats test_tags=timed
@test "cap-demo probe: no verdict when somebody else ends its partition" {
	start_net 2
	run -2 probe_files strong 'is_cut && partsim -q at +500ms heal'
	assert_match "$output" 'another user of the net ended or changed'
}

# bats test_tags=timed
@test "cap-demo probe: no verdict when its partition was open for a while" {
	start_net 2
	run -2 probe_files strong 'if is_cut && [ $(wc -l <asked) -gt 10 ] &&
	    mkdir once; then
		partsim -q heal; cap-demo put -C d k v; partsim -q partition n1
	    fi; ! was_cut || echo >>asked' -r 20
	assert_match "$output" 'another user of the net ended or changed'
}

# bats test_tags=timed
@test "cap-demo probe: no verdict on a partition of some connections, 2" {
	start_net 2
	run -2 probe_files strong : -p 'n1 count 100' -W 2s -r 20
	assert_match "$output" '^No verdict [^.]* need not block every connection'
	assert_match "$output" ' during isolated .* bytes held: n1>n2 '
}

# bats test_tags=timed
@test "cap-demo probe: traffic that the user holds up proves no partition" {
	start_net 2
	partsim -q node n3
	partsim -q hold n1 n2
	run -2 probe_files strong : -p n3 -W 1s
	assert_match "$output" 'held up no traffic; another fault blocks the link n1>n2'
}

# bats test_tags=timed
@test "cap-demo probe: a get that never finds a value is no base, 2" {
	start_net 2
	run -2 probe_files strong '[ $op$node != getn2 ] || exit 0' --timeout 2s
	assert_match "$output" '^No verdict on strong operations: no get returned a value before the partition at n2[.]'
	# The first line has the reason even when the other level is to blame.
	run -2 probe_files strong : --eventual-get 'false {key}' --timeout 2s
	assert_match "$output" '^No verdict on strong operations: no eventual get succeeded'
}

# bats test_tags=timed
@test "cap-demo probe: -J lists no cut links of an earlier partition" {
	start_net 2
	partsim -q partition n1 n2
	run -2 probe_files strong 'exit 1' --timeout 1s -J
	assert_match "$output" '"type":"verdict"'
	[[ $output != *'"type":"link"'* ]]
}

# bats test_tags=timed
@test "cap-demo probe: a put that prints an error is no acknowledgement, 2" {
	start_net 2
	run -2 probe_files strong 'if [ $op = put ]; then
		! is_cut || exec echo NOREPLICAS; echo OK
	    fi' -r 20
	assert_match "$output" '^No verdict .* something new, such as "NOREPLICAS"'
	# Output that always differs means nothing.
	run -2 probe_files strong '[ $op = get ] || echo $value' -W 1s
	[[ $output != *'something new'* ]]
}

# bats test_tags=timed
@test "cap-demo probe: a get that prints an error is blamed on its level" {
	spawn_ready partsim -C d up -n 2
	run -2 probe_files eventual '[ $op = put ] || ! mkdir once ||
	    exec echo LOADING' -C d -W 0 --get "$file_get" --put "$file_put"
	assert_match "$output" 'on eventual operations: [^.]*[.] 1 gets printed'
	assert_eq "$(grep -o LOADING <<<"$output" | wc -l)" 1
}

# bats test_tags=timed
@test "cap-demo probe: a torn value is a wrong answer and no refusal, 1" {
	spawn_ready partsim -C d up -n 2
	local level
	for level in strong eventual; do
		# Only the first get of a key at a node returns a whole value.
		run -1 probe_files $level '[ $op = put ] || mkdir $key.$node ||
		    exec echo v1v2' -C d -W 0
		assert_match "$output" '^[^.]* were not always right.* such as "v1v2"'
		[[ $output != *'empty at the end'* ]]
	done
}

# bats test_tags=timed
@test "cap-demo probe: a store that keeps only the first write is told so, 0" {
	start_net 2
	run -0 probe_files eventual '[ $op = put ] || exec head -n 1 $key' \
	    -r 20 --report r.html
	local said='[.] In the end the nodes agreed on a value that a later'
	assert_match "$output" "^Eventual operations [^.]*$said"
	grep "class=verdict.*$said" r.html
}

# bats test_tags=timed
@test "cap-demo probe: an unknown write that was read can become stale" {
	start_net 2
	# The first put under the cut fails, but its value stays for good.
	run probe_files eventual '[ $op = get ] || [ -L $key.won ] || ! is_cut ||
		! ln -s $value $key.won || exit 1
	    [ $op = put ] || [ ! -L $key.won ] || exec readlink $key.won' \
	    -W 6s -r 20 -J --history h
	assert_match "$output" 'In the end the nodes agreed on a value that a later'
	figures h out
}

# bats test_tags=quick,timed
@test "cap-demo probe: a store that mixes up its keys is wrong, 1" {
	start_net 2
	run -1 probe_files eventual 'files=all' -W 1s -J --history h
	# The history names the key that each value was written to.
	local cnt
	cnt=$(awk 'NR == FNR { if ($4 == "write") key[$6] = $5; next }
	    $4 == "read" && $7 != "-" { n += key[$7] != $5 }
	    END { print n }' h.eventual h.eventual)
	assert_match "$output" "[.] $cnt gets returned a value that was never written"
	figures h out
}

# bats test_tags=timed
@test "cap-demo probe: keys that are empty for a while are not lost" {
	spawn_ready partsim -C d up -n 2
	# The second get of a key at a node is in the first of the final rounds.
	run -2 probe_files eventual 'if [ $op = get ]; then
		echo >>$key.$node; [ $(wc -l <$key.$node) != 2 ] || exit 0
	    fi' -C d -W 0
	assert_match "$output" 'all nodes returned the same in the end'
	[[ $output != *'empty at the end'* ]]
}

# bats test_tags=slow
@test "cap-demo probe --keep-empty: empty values at the end are lost, 1" {
	start_net 2
	run -1 probe_files eventual '[ $op = put ] || ! was_cut || exec echo' \
	    -r 10 --keep-empty
	assert_match "$output" 'written were empty at the end[.]'
}

# bats test_tags=slow
@test "cap-demo probe: the timeline shows no answers that waited for healing" {
	command -v script >/dev/null || skip 'no script(1)'
	start_net 2
	export -f probe_files
	export code='[ $node = n2 ] ||
	    while is_cut; do partsim -q wait 500ms; done'
	SHELL=$BASH script -qec 'probe_files strong "$code" -W 6s -r 20' log ||
	    [ $? -eq 2 ]
	assert_match "$(grep -a 'isolated strong   |' log | tail -n 1)" '\|.*[.+].*\|'
}

# bats test_tags=slow
@test "cap-demo probe: nor does the timeline show those that outlast the load" {
	command -v script >/dev/null || skip 'no script(1)'
	start_net 2
	export -f probe_files
	# The load never goes on longer than five quarters after healing.
	export code='[ $node = n2 ] || ! is_cut || {
	    while is_cut; do partsim -q wait 500ms; done; partsim -q wait 5500ms; }'
	SHELL=$BASH script -qec 'probe_files strong "$code" -r 20' log ||
	    [ $? -eq 2 ]
	assert_match "$(grep -a 'isolated strong   |' log | tail -n 1)" '\|.*[.+].*\|'
}

# bats test_tags=timed
@test "cap-demo probe: the timeline tells of no partition that was not made" {
	command -v script >/dev/null || skip 'no script(1)'
	start_net 2
	export -f probe_files
	SHELL=$BASH run -2 script -qec \
	    'probe_files strong "exit 1" -W 400ms --timeout 500ms' log
	assert_eq "$(sed -En 's/.* s of [0-9.]+, ([^,]*),.*/\1/p' log | sort -u)" \
	    'before the partition'
}

# bats test_tags=timed
@test "cap-demo probe: a partition that it healed first gives no side its name" {
	start_net 2
	partsim -q partition n1
	run -2 probe_files strong 'exit 1' -W 400ms --timeout 100ms -J
	assert_eq "$(json type=phase side <out)" majority
}

# bats test_tags=slow
@test "cap-demo probe: a node that hangs has not refused" {
	start_net 2
	run probe_files strong '[ $node = n2 ] || ! is_cut || partsim -q wait 1m' \
	    --timeout 2s -r 10
	assert_match "$output" 'side let strong operations time out after '
}

# bats test_tags=slow
@test "cap-demo probe: reads from before a long ^Z are not the last" {
	start_net 2
	# Only the first of the final reads of each key finds n2 behind.
	run -2 probe_files eventual 'if [ $op$node = getn2 ] &&
	    ! mkdir $key.early && mkdir $key.final; then
		if mkdir once; then
			kill -STOP $PPID
			{ partsim -q wait 15s; kill -CONT $PPID; } &
		fi
		exit 0
	    fi' -W 0
	assert_match "$output" 'all nodes returned the same in the end'
}

# bats test_tags=timed
@test "cap-demo probe: gets that fail now and then are no difference" {
	spawn_ready partsim -C d up -n 2
	export PARTSIM_NET=$PWD/d
	# The two keys take turns at failing, so no round of reads is complete.
	run -2 probe_files eventual 'if [ $op$node = getn2 ]; then
		echo >>$key.gets; name=${key%.*}
		[ $((($(wc -l <$key.gets) + ${name#e}) % 2)) = 0 ] || exit 1
	    fi' -W 0
	assert_match "$output" 'all nodes returned the same in the end'
}

# bats test_tags=timed
@test "cap-demo probe: a net that ends after healing leaves no result, 69" {
	start_net 2
	run -69 probe_files strong 'if was_cut && partsim -q assert open n1 n2; then
		partsim -q quit
	    fi' -r 20
	assert_match "$stderr" 'the net stopped answering'
}

# bats test_tags=quick,timed
@test "cap-demo probe: a refused write that is read is in the first lines, 1" {
	spawn_ready partsim -C d up -n 2
	run -1 probe_files eventual '[ $op$node != putn1 ] ||
	    { echo $value >$key.kept; exit 3; }
	    [ $op = put ] || files=$key.kept' -C d -W 0 --fail-status 3
	assert_match "$output" '^[^.]*[.] [0-9]+ refused writes were read: a status'
}

# bats test_tags=timed
@test "cap-demo probe: v01 is not the value v1, 1" {
	spawn_ready partsim -C d up -n 2
	run -1 probe_files strong '[ $op = put ] || mkdir $key.$node ||
	    exec sed -n "\$s/v/v0/p" $key' -C d -W 0
	assert_match "$output" '^[^.]* were not always right.* such as "v0[1-9]'
}

# bats test_tags=timed
@test "cap-demo probe: an earlier partition ends before the first operation" {
	spawn_ready partsim -C d up -n 2
	local -x PARTSIM_NET=$PWD/d
	partsim -q partition n1
	run -2 probe_files strong '[ $op = get ] || ! is_cut || exit 1' -W 0 \
	    --timeout 5s
	[ ! -e was-cut ]
}

# bats test_tags=slow
@test "cap-demo probe: nodes that the user keeps apart need not agree, 2" {
	start_net 3
	partsim -q isolate n2
	run -2 probe_files eventual 'files=$node.$key' -r 20
	assert_match "$output" 'differ in the end; another fault blocks the link n1>n2'
	[[ $output != *'stayed different'* ]]
}

# bats test_tags=timed
@test "cap-demo probe: the groups are complete when names are long" {
	local i long=replica-in-the-far-data-center
	spawn_ready partsim -C d up -n 2
	for i in 1 2 3 4 5; do partsim -q -C d node $long$i; done
	run -2 probe_files strong : -C d -W 0 -J
	assert_match "$output" "\"groups\":\"n1[^\"]*,${long}5\""
}

# bats test_tags=slow
@test "cap-demo probe: only the end of a pause counts, whichever verb ends it" {
	start_net 3
	spawn sleep 600
	partsim -q node n3 pid "$spawned"
	local verb once='! is_cut || ! mkdir once || partsim -q'
	run -2 probe_files strong "$once resume n3" -W 2s -r 20
	rmdir once
	[[ $output != *'changed its faults'* ]]
	for verb in resume liveness; do
		partsim -q pause n3
		run -2 probe_files strong "$once $verb n3" -W 2s -r 20
		rmdir once
		assert_match "$output" "changed its faults .* .see \"$verb\""
	done
}

# bats test_tags=slow
@test "cap-demo probe: a declaration that ends a fault is a change, too" {
	start_net 3
	spawn sleep 600
	# After healing, at the latest in the final reads.
	local line once='! partsim log | grep ^at | tail -n 2 | head -n 1 |
	    grep -q "partition n1" || ! mkdir once || partsim -q'
	for line in "node n3 pid $spawned" 'frame n2 n3 none'; do
		printf '%s\n' "node n3 pid $spawned" 'pause n3' \
		    'frame n2 n3 line' 'loss n2 n3 0' | partsim -q
		run -2 probe_files strong "$once $line" -W 2s -r 20
		rmdir once
		assert_match "$output" "changed its faults .* .see \"${line%% *}\""
	done
}

# bats test_tags=slow
@test "cap-demo probe: nodes behind a long delay need not agree, 2" {
	start_net 3
	partsim -q delay n2 n3 60s
	# In the end n2 is empty, like a replica that waits for a new copy.
	run -2 probe_files eventual '[ $op$node != getn2 ] || ! was_cut || exit 0' \
	    -r 20
	assert_match "$output" 'differ in the end; another fault hinders the link'
}

# bats test_tags=slow
@test "cap-demo probe: jitter can make a short delay long, 2" {
	start_net 3
	partsim -q delay n2 n3 5ms jitter 60s
	run -2 probe_files eventual 'files=$node.$key' -r 20
	assert_match "$output" 'another fault hinders the link'
}

# bats test_tags=slow
@test "cap-demo probe: nodes whose sockets were removed need not agree, 2" {
	start_net 3
	rm d/n2/to/n3
	run -2 probe_files eventual 'files=$node.$key' -r 20
	assert_match "$output" 'another fault hinders the link n2>n3'
}

# bats test_tags=slow
@test "cap-demo probe: nodes whose calls are refused need not agree, 2" {
	start_net 3
	partsim -q oneway n2 n3 connect mode refuse
	run -2 probe_files eventual 'files=$node.$key' -r 20
	assert_match "$output" 'another fault hinders the link n2>n3'
}

# bats test_tags=slow
@test "cap-demo probe: a short delay does not excuse nodes that differ, 1" {
	start_net 2
	partsim -q delay n1 n2 5ms
	run -1 probe_files eventual 'files=$node.$key' -r 20
	assert_match "$output" 'stayed different'
}

# bats test_tags=slow
@test "cap-demo probe: nodes need not agree while a third is paused, 2" {
	start_net 3
	spawn sleep 600
	partsim -q node n3 pid "$spawned"
	partsim -q pause n3
	run -2 probe_files eventual 'files=$node.$key' -r 20
	assert_match "$output" 'differ in the end; another fault pauses n3'
}

# bats test_tags=slow
@test "cap-demo probe: nodes need not agree after a loss that has ended, 2" {
	start_net 2
	partsim -q frame n1 n2 u32le
	partsim -q loss n1 n2 1%
	run -2 probe_files eventual 'files=$node.$key
	    ! is_cut || ! mkdir once || partsim -q clear' -r 20
	assert_match "$output" 'differ in the end; another fault .* .see "clear"'
}

# bats test_tags=slow
@test "cap-demo probe: the load does not start under an early partition" {
	start_net 2
	run -2 probe_files strong '! mkdir once || partsim -q partition n1' -r 20
	assert_match "$output" 'so the partition did not show'
}
