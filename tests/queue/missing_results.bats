#!/usr/bin/env bats
# What qpop says when the output of -k or --into is not whole, and other
# silences; see qpop-output(7).
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal

at_terminal() { script -qec "$1" /dev/null </dev/null | tr -d '\r'; }

# The line of the manual, for the numbers up to the first argument.  On a busy
# machine, one program may report that the other holds a lock; that is left out.
typed() {	# count qpop-argument ...
	local said=$BATS_TEST_TMPDIR.said rc=0
	{
		seq "$1" | qpush --resume job | qpop --into out "${@:2}"
	} 2>"$said" || rc=$?
	sed '/: process [0-9]* holds .*; waiting$/d' "$said" >&2
	return "$rc"
}

start_over='qpop: if you can push all input again, to start over:'
start_over+=' mv --backup=t out out.old && rm out.qpop && qctl rm job'
see_page='qpop: see "Missing results" in qpop-output(7)'

# bats test_tags=quick
@test "missing: each run reports the jobs that a new file lacks" {
	local lacks='qpop: out: 3 results are missing, because jobs were finished before this file was created, or by another consumer'
	typed 3 -x job echo
	rm out*
	run -0 typed 3 -v -x job echo
	assert_eq "$stderr" "$lacks"$'\n'"$start_over"
	run -0 typed 4 -v -x job echo
	assert_eq "$stderr" "$lacks"$'\n'"$start_over"
	eval "${stderr##*over: }"
	run -0 typed 4 -x job echo
	assert_eq "$stderr$(xargs <out)" '1 2 3 4'
}

@test "missing: a line that is resumed and ends whole says nothing" {
	run -0 typed 4 -n 1 -x job echo
	assert_eq "$stderr" ''
	run -0 typed 4 -P 2 -x job echo
	assert_eq "$stderr" ''
	assert_eq "$(at_terminal 'seq 5 | qpush -q --resume job |
	    qpop --into out -x job echo' | grep qpop:)" ''
	assert_eq "$(xargs <out)" '1 2 3 4 5'
}

@test "missing: the advice to start over keeps every earlier file" {
	local word
	echo precious >out
	for word in first second; do
		typed 1 -x job echo "$word"
		run -0 typed 1 -v -x job echo changed
		eval "${stderr##*over: }"
	done
	assert_eq "$(cat out.old.~1~ out.old | xargs)" 'precious first 1 second 1'
}

@test "missing: the files of -p lack nothing by having only their part" {
	seq 20 | qpush --resume -F 1 job
	qpop -p 1/2 --into one -x job echo
	run -0 qpop -v -p 2/2 --into two -x job echo
	assert_eq "$stderr" ''
	sort -n one two | cmp - <(seq 20)
}

@test "missing: nothing advises to remove results, or the queue of others" {
	typed 2 job
	rm out*
	run -0 typed 2 -v job
	assert_eq "${stderr#*$'\n'}" "$see_page"
	run -1 sh -c 'qpop -v -k job >new'
	assert_eq "${stderr#*$'\n'}" "$see_page"
	qctl group add job other
	run -0 typed 2 -v -x job echo
	assert_eq "${stderr#*$'\n'}" "$see_page"
}

@test "missing: jobs that went elsewhere between two runs are reported" {
	typed 2 -x job echo
	seq 4 | qpush --resume job
	qpop -n 1 --into other -x job echo
	qpop job
	run -0 typed 5 -x job echo
	assert_match "$stderr" '^qpop: out: 2 results are missing'
	run -0 typed 6 -x job echo
	assert_match "$stderr" '^qpop: out: 2 results are missing'
}

@test "missing: a job that went elsewhere after a kill is reported" {
	local job='[ "$1" != 3 ] || [ -e taken ] || {
		qctl wait job 0 1
		kill -9 $PPID
	}; echo "$1"'
	run -137 typed 4 -x job sh -c "$job" sh
	qpop -W 20s job >taken
	run -0 typed 4 -x job sh -c "$job" sh
	assert_eq "$(wc -l <out)" 3
	assert_match "$stderr" 'qpop: out: 1 result is missing'
}

@test "missing: a copy of the directory keeps the count" {
	mkdir first
	(cd first && typed 2 job)
	cp -a first/. .
	qpush --resume job 3
	qpop job
	run -0 typed 3 job
	assert_match "$stderr" '^qpop: out: 1 result is missing'
}

@test "missing: an older copy of the file that is put back is reported" {
	typed 2 job
	mkdir backup
	cp out* backup
	typed 5 job
	cp backup/out backup/out.qpop .
	run -0 typed 5 job
	assert_match "$stderr" '^qpop: out: up to 5 of the results may be'
	cp backup/* .
	run -0 typed 5 job
	assert_match "$stderr" '^qpop: out: 3 results are missing'
}

@test "missing: a copy made during a run is reported when it is put back" {
	typed 2 job
	mkdir backup
	typed 3 job sh -c 'cp -p out out.qpop backup; cat'
	cp -p backup/* .
	run -0 typed 3 job
	assert_match "$stderr" '^qpop: out: up to 3 of the results may be'
}

@test "missing: jobs that leave the queue during the run are reported by it" {
	local meanwhile='[ "$0" != 1 ] || { qpop job; qctl cancel job 4; } >/dev/null
	    echo "$0"'
	local lacks='qpop: job: 2 results are missing, because jobs were removed, or finished by another consumer, during this run'
	seq 5 | qpush --resume job
	run -0 qpop -x --into out job sh -c "$meanwhile"
	assert_eq "$stderr $(xargs <out)" "$lacks 1 3 4"
	qctl rm job
	seq 5 | qpush --resume job
	run -0 qpop -x -k job sh -c "$meanwhile"
	assert_eq "$stderr ${lines[*]}" "$lacks 1 3 4"
}

@test "missing: a plain copy of a whole file causes no alarm" {
	mkdir first
	(cd first && typed 2 job)
	cp -R first/. .
	run -0 typed 3 job
	assert_eq "$stderr$(xargs <out)" '1 2 3'
}

# As far as the memo can tell, that is also a turn of 0.4.0.
@test "missing: a run that has not saved its count causes no alarm" {
	typed 1 -x job true
	cp out.qpop-mem saved
	wait_until 20 sh -c 'touch now; [ now -nt out.qpop ]'
	typed 3 -x job true
	cp saved out.qpop-mem
	run -0 typed 4 -x job true
	assert_eq "$stderr" ''
	qpush --resume job 5
	qpop job
	run -0 typed 5 -x job true
	assert_match "$stderr" '^qpop: out: 1 result is missing'
}

# bats test_tags=quick
@test "missing: results that a kill has left unacknowledged count once each" {
	touch out
	seq 3 | qpush --resume job
	DSUTILS_FAULT=rename:3:killafter run -137 qpop --into out job
	assert_eq "$(qdepth job) $(xargs <out)" '3 1 2 3'
	for _ in recovery afterwards; do
		run -0 qpop --into out job
		assert_eq "$stderr$(xargs <out)" '1 2 3'
	done
}

@test "missing: a kill between the memo and the record is no restored copy" {
	typed 1 job
	seq 3 | qpush --resume job
	DSUTILS_FAULT=rename:2:kill run -137 qpop --into out job
	assert_match "$(<out.qpop-mem)" 'results 0*3'
	run -0 typed 3 job
	[[ $stderr != *missing* ]]
	assert_eq "$(xargs <out)" '1 2 3'
}

# The argument is the action of DSUTILS_FAULT; "torn" strikes only writes.
count_survives_each() {
	local n
	for ((n = 1; n < 100; n++)); do
		rm -rf job out*
		typed 1 job
		seq 3 | qpush --resume job
		DSUTILS_FAULT=any:$n+:$1 qpop --into out job && break
		run -0 typed 3 job
		[[ $stderr != *missing* ]]
		qpush --resume job 4
		qpop job
		run -0 typed 4 job
		assert_match "$stderr" '^qpop: out: 1 result is missing'
	done
	((n > 5 && n < 100))
}

@test "missing: the count is right after a kill at each file operation" {
	count_survives_each torn
	count_survives_each kill
}

@test "missing: a job that was cancelled and then redone is not missing" {
	seq 3 | qpush --resume job
	qctl cancel job 0
	qpop -n 1 --into out -x job echo
	qctl cancel job 2
	run -0 typed 3 -v -x job echo
	assert_eq "$stderr$(xargs <out)" '2 1 3'
	rm out*
	run -0 typed 3 -v -x job echo
	assert_match "$stderr" '^qpop: out: 3 results are missing'
}

@test "missing: the memo refuses no name or directory that the record allows" {
	local name
	name=$(printf %0246d 0)
	qpush q 1 2
	qpop -n 1 --into "$name" -x q echo
	run -0 qpop -v --into "$name" -x q echo changed
	assert_match "$stderr" 'has changed'
	mkdir out.qpop-mem
	run -0 typed 2 -x job echo
	assert_eq "$stderr$(xargs <out)" '1 2'
}

@test "missing: a rotation is reported until the memo is removed, for --resume" {
	local command
	for command in '-x job echo' job; do
		eval "typed 2 $command"
		rm out out.qpop
		eval "typed 2 -q $command"
		run -0 eval "typed 3 -v $command"
		assert_match "$stderr" '2 results are missing'
		run -0 eval "typed 4 -v $command"
		assert_match "$stderr" '2 results are missing'
		rm out.qpop-mem
		run -0 eval "typed 5 -v $command"
		assert_eq "$stderr" ''
		rm -r job out*
	done

	qpush q 1
	qpop --into log -x q echo
	rm log*
	run -0 qpop --into log -x q echo
	assert_eq "$stderr" ''
}

@test "missing: a file that has lost its record may lack results" {
	typed 3 job
	truncate -s 2 out
	rm out.qpop
	run -0 typed 3 job
	assert_match "$stderr" '^qpop: out: up to 3 of the results may be missing'
	run -0 typed 3 job
	assert_match "$stderr" '^qpop: out: up to 3 of the results may be missing'
}

# bats test_tags=quick
@test "missing: -k reports a file that the shell has just made or emptied" {
	seq 4 | qpush --resume job
	run -0 sh -c 'qpop -v -k -n 1 job >out; qpop -v -k -n 1 job >>out'
	assert_eq "$stderr" ''
	run -0 sh -c 'qpop -v -k -x job echo >out'
	assert_match "$stderr" '^qpop: stdout: 2 results are missing.*qctl rm job$'
	run -1 sh -c 'rm out; qpop -v -k job >>out'
	assert_match "$stderr" '^qpop: stdout: 4 results are missing'
	touch -d yesterday out
	run -1 sh -c 'qpop -v -k job >>out'
	assert_eq "$stderr" ''
}

@test "missing: a changed command, or -e in place of -x, gets one warning" {
	typed 2 -x job echo a b
	run -0 typed 3 -v -x job echo 'a b'
	assert_eq "$stderr" "qpop: out: the command has changed; 2 results are from an earlier one
$start_over"
	run -0 typed 4 -v -x job echo 'a b'
	assert_eq "$stderr" ''
	run -0 typed 4 -e job echo 'a b'
	assert_match "$stderr" 'has changed; 4 results'
	run -0 typed 4 -q -x job echo
	assert_eq "$stderr" ''
}

@test "missing: a command that finished no job may be corrected in silence" {
	echo header >out
	run -127 typed 2 -x job ehco
	run -123 typed 2 -r 1 -x job false
	run -0 typed 2 -x job echo
	assert_eq "$stderr$(xargs <out)" 'header 1 2'
	run -127 typed 3 -x job ehco
	run -0 typed 3 -x job echo
	assert_eq "$stderr$(xargs <out)" 'header 1 2 3'
}

@test "missing: a memo that is absent or damaged is replaced in silence" {
	local damage
	for damage in 'rm out.qpop-mem' 'truncate -s -1 out.qpop-mem' \
	    'sed -i s/^command.*/command/ out.qpop-mem' ': >out.qpop-mem'; do
		typed 1 -x job echo
		eval "$damage"
		run -0 typed 1 -x job printf
		assert_eq "$stderr" '' "$damage"
		run -0 typed 1 -x job echo
		assert_match "$stderr" 'has changed; 1 result is'
	done
}

# bats test_tags=quick
@test "missing: dead letters are reported once, even those of an earlier run" {
	local dead='qpop: q: 1 result is missing, because of 1 dead letter; see "qctl dead ls -g g q"'
	qctl create q groups=g
	qpush q true 'exit 65'
	assert_eq "$(at_terminal 'qpop -g g --into out -x q sh -c' |
	    grep -o 'qpop.*dead letter.*')" "$dead"
	run -0 qpop -g g --into out -x q sh -c
	assert_eq "$stderr" "$dead"
	run -1 qpop -v -g g -k q
	assert_eq "$stderr" "$dead"
	run -0 qpop -q -g g --into out -x q sh -c
	assert_eq "$stderr" ''
}

# bats test_tags=quick
@test "missing: cron hears of jobs that went elsewhere, but not of a rotation" {
	seq 4 | qpush --resume job
	qctl cancel job 3
	qpop --into out -x job echo
	rm out*
	run -0 typed 5 -x job echo
	assert_eq "$stderr" ''
	assert_match "$(at_terminal 'qpop --into out -x job echo')" \
	    '^qpop: out: 3 results are missing'
	qpush --resume job 6
	qpop job
	run -0 typed 7 -x job echo
	assert_match "$stderr" '^qpop: out: 1 result is missing'
	assert_eq "${stderr#*$'\n'}" "$see_page"
	assert_match "$(at_terminal 'qpop -k job >new')" 'stdout: 7 results'
}

@test "missing: cron hears of another program, but not of other arguments" {
	typed 1 -x job echo monday
	run -0 typed 2 -x job echo tuesday
	assert_eq "$stderr" ''
	run -0 typed 2 -x job env echo wednesday
	assert_match "$stderr" 'has changed; 2 results'
	run -0 typed 3 -x job env echo thursday
	assert_eq "$stderr" ''
	assert_match "$(at_terminal 'qpop --into out -x job env echo friday')" \
	    'has changed; 3 results'
	run -0 typed 4 -x job echo saturday
	assert_match "$stderr" 'has changed; 3 results'
}

@test "missing: cron hears of another script for the same interpreter" {
	echo 'echo "$1"' | tee a.sh >b.sh
	echo 'print "$ARGV[0]\n"' | tee a.pl >b.pl
	typed 1 -x job sh a.sh monday
	run -0 typed 2 -x job sh -e a.sh tuesday
	assert_eq "$stderr" ''
	run -0 typed 3 -x job sh b.sh tuesday
	assert_match "$stderr" 'has changed; 2 results'
	typed 4 -q -x job timeout 60 perl -I . a.pl
	run -0 typed 5 -x job timeout 60 perl -I . b.pl
	assert_match "$stderr" 'has changed; 4 results'
}

@test "missing: under -k, cron hears only of the dead letters of this run" {
	local dead='1 result is missing, because of 1 dead letter'
	local line='seq "$0" | qpush --resume job | qpop -r 1 -k -x job test 3 !='
	qpush q a
	run -123 qpop -r 1 -k q false
	assert_match "$stderr" "$dead"
	run -1 qpop -k q false
	assert_eq "$stderr" ''
	assert_match "$(at_terminal 'qpop -k q false')" "$dead"
	qpush q b
	run -123 qpop -r 1 -k q false
	assert_match "$stderr" "$dead"
	# The second run requeues the dead letter, and buries it again.
	for count in 3 4; do
		run -123 sh -c "$line" "$count"
		assert_match "$stderr" "$dead"
	done
}

@test "missing: 0.5.0 and this qpop read each other's memos" {
	local old
	old=$("$REPO/tests/support/release.sh" 55564379 qpop) ||
		skip 'needs the history of the sources'
	typed_old() { PATH=$old:$PATH typed "$@"; }

	typed_old 1 -x job echo a
	run -0 typed 2 -x job echo b
	assert_match "$stderr" 'has changed; 1 result is'
	qpush --resume job 3
	qpop job
	run -0 typed_old 4 -x job echo c
	assert_match "$stderr" 'has changed; 2 results.*1 result is missing'
	run -0 typed 5 -x job echo d
	assert_match "$stderr" 'has changed; 3 results.*1 result is missing'

	# With the same command, 0.5.0 leaves the lines that it does not know.
	rm out*
	typed 6 -x job echo e
	run -0 typed_old 7 -x job echo e
	assert_match "$stderr" '^qpop: out: 5 results are missing'
	run -0 typed 8 -x job echo f
	assert_eq "$stderr$(xargs <out)" 'e 6 e 7 f 8'
}

@test "advice: to run again mentions >>, unless the output is safe from >" {
	local job="sh -c 'kill \$PPID; echo \$0'" options
	seq 20 | qpush q
	for options in '-a' '-k -P 2'; do
		assert_match "$(at_terminal "qpop $options -x q $job >out")" \
		    $'run qpop again[^\n]*\nqpop: [^\n]* with >>'
	done
	assert_match "$(at_terminal 'qpop -k -n 1 q | cat')" 'with >>$'
	for options in '-k -n 1 q' '-n 1 --into file q >out' \
	    '-k -n 1 q >/dev/null'; do
		assert_match "$(at_terminal "qpop $options")" 'again to continue$'
	done
}

# bats test_tags=quick,timed
@test "missing: qpop reports a qpush that has failed" {
	local failed='qpop: q: results may be missing, because qpush failed'
	run -0 sh -c 'echo "{" | qpush -J q | qpop --into out q'
	assert_match "$stderr" "$failed"
	run -0 sh -c 'qpush --no-such-option q | qpop --into out q'
	assert_match "$stderr" "$failed"
	run -0 sh -c '{ echo "{" | qpush -J q; qpush q 1; } | qpop --into out q'
	assert_match "$stderr" "$failed"
	run -0 sh -c '{ qpush q 2; qpush q 3; } | qpop --into out q'
	assert_eq "$stderr" ''
}

# bats test_tags=timed
@test "missing: qpop reports a qpush that was killed, but not one that runs" {
	mkfifo input
	exec 7<>input
	spawn sh -c 'sh -c "echo \$\$ >pid; exec qpush --resume q <input" | {
	    qpop -n 1 --into out q; touch first; qpop --into out q; }' 7>&-
	echo 1 >&7
	wait_until 20 test -e first
	assert_eq "$(<"$spawn_err")" ''
	kill -9 "$(<pid)"
	wait_status 0
	assert_match "$(<"$spawn_err")" 'qpush failed or was killed.*pipeline again'
}

@test "missing: only a terminal learns of delays, other consumers and -n" {
	qpush q 1 2 3 4 5 6
	qpush -D 1h q 7 8
	qpop -l 1h q
	run -0 qpop -n 1 --into out q
	assert_eq "$stderr" ''
	assert_match "$(at_terminal 'qpop -n 1 --into out q')" \
	    '^qpop: q: 2 results .* not yet due.*1 result .* other consumers.*3 results .* -n has ended'
	qctl set q paused=yes
	assert_match "$(at_terminal 'qpop --into out q')" \
	    '3 results .* paused.*qctl set q paused=no$'
	assert_eq "$(at_terminal 'qpop -q --into out q')" ''
}

# The second job has the key of the first, and stops the others.
# bats test_tags=timed
@test "missing: a retry is reported if it stops new jobs or may never end" {
	local job='[ "$1" != bad ] || exit "$0"; echo "$1"' queue
	for queue in counted uncounted unlimited; do
		qpush "$queue" bad 1 2
	done
	spawn qpop -r 99 -B 0.1 --into counted.out -x counted sh -c "$job" 1
	local counted_err=$spawn_err
	wait_until 20 sh -c '[ "$(qdepth -S ready counted)" = 0 ]'
	spawn qpop -B 0.1 --into uncounted.out -x uncounted sh -c "$job" 75
	local uncounted_err=$spawn_err
	spawn qpop -r 0 -B 0.1 --into unlimited.out -x unlimited sh -c "$job" 1
	local unlimited_err=$spawn_err
	qpush -K : q k:bad k:1 other:2
	spawn qpop -P 2 -r 99 -B 0.1 --into out -x q sh -c "$job" 1
	wait_until 30 grep -q cancel "$spawn_err"
	wait_until 30 grep -q '3 results are missing' "$uncounted_err"
	wait_until 30 grep -q '3 results are missing' "$unlimited_err"
	assert_eq "$(<"$counted_err")" ''
	eval "$(sed -n 's/.*without it: //p' "$spawn_err")"
	wait_until 20 dead "$spawned"
	assert_eq "$(xargs <out)" '1 2'
	assert_eq "$(grep -v 'taken away' "$spawn_err")" 'qpop: q: 3 results are missing, because all output waits for a retry of message 0
qpop: to go on without it: qctl cancel q 0
qpop: q: 1 result is missing, because jobs were cancelled'
}

@test "-k: jobs that wait for a retry or for their turn count as left" {
	qpush q true false true true true
	terminal
	keys 'qpop -n 4 -B 1h --into out -P 2 -x q sh -c\r'
	sees '1 done, 0 running, 0 failed, 3 left'
	keys '\003'
	sees '4 results are missing'
}

@test "-k: the backlog stops at half the free space of TMPDIR" {
	unshare -rm true || skip 'needs user namespaces'
	mkdir small
	mkfifo gate
	exec 7<>gate
	{ echo 'head -c 1 gate'; yes 'echo >>ran; head -c 1M /dev/zero' |
	    head -n 20; } | qpush q
	spawn unshare -rm sh -c 'mount -t tmpfs -o size=8m none small &&
	    TMPDIR=small exec qpop -P 2 --into out -x q sh -c'
	wait_until 20 sh -c '[ "$(cat ran | wc -l)" -ge 4 ]'
	# Without the limit, the next jobs would have filled the disk by then.
	nap_ms 500
	assert_eq "$(wc -l <ran)" 4
	echo >&7
	wait_status 0
	assert_eq "$(wc -c <out)" $((20 * 1048576 + 1))
}

@test "hint: a terminal learns once that a command has not read its message" {
	local command
	hints() {
		qpush q a b c d
		at_terminal "qpop -a $1" | grep -c -- '-x or -e' || :
	}
	for command in 'q true' '-P 2 -b 2 q true' '-k q true' 'q echo {}' \
	    '-P 4 q sleep 1.1'; do
		assert_eq "$(hints "$command")" 1 "$command"
	done
	for command in 'q cat' 'q cat /dev/stdin' '-x q true' '-q q true' \
	    'q wc -c' 'q sh -c "echo \$(wc -c)"' 'q stat -Lc %s /dev/stdin' \
	    'q sh -c "echo \$Q_ID"' 'q true 2>&1 | cat' '-r 1 q false'; do
		assert_eq "$(hints "$command")" 0 "$command"
	done
}

@test "resume: the next line says to add the redirection, if there was one" {
	local advice=$'to resume: [^\n]*\nqp[a-z]*: add >>file or the rest'
	export TMPDIR=$PWD
	run sh -c 'qpush <<E | qpop -n 1 | cat
1
2
E'
	assert_match "$stderr" "$advice"
	# Here qpush ends last, and prints the advice.
	mkfifo input
	exec 7<>input
	echo $'1\n2' >&7
	run sh -c 'qpush <input | qpop -n 1 >out'
	assert_match "$stderr" "qpush: $advice"
	assert_match "$(at_terminal 'seq 2 | qpush | qpop -n 1')" \
	    $'to resume: [^\n]*\nqp[a-z]*: to remove'
}

@test "qpush: says that dead letters fill the queue, even if they do so later" {
	qctl create q max-messages=2
	qpush q a b
	spawn qpush q c
	wait_until 20 grep -q 'queue is full' "$spawn_err"
	run -1 grep dead "$spawn_err"
	run -123 qpop -a -r 1 q false
	wait_until 20 grep -q '2 dead letters; see "qctl dead ls q"' "$spawn_err"
	qctl dead rm -a q
	wait_status 0
	assert_eq "$(grep -c 'dead letters fill the queue' "$spawn_err")" 1
}
