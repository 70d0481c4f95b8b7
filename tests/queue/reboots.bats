#!/usr/bin/env bats
# Which boot it is, which disk, and who is alive: what the control page of a
# queue is worth after all that can happen to it.
# shellcheck disable=SC2034,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/queue

stamp_of() { od -An -tx8 -j8 -N8 "$1/control"; }

# A command that runs until it is told to stop; ./ran has a line for each run.
begin_job() {
	mkfifo stop
	spawn qpop "$1" sh -c 'echo run >>ran; read -r _ <stop'
	wait_until 10 test -e ran
}

end_job() {
	echo >stop
	wait_status 0
	assert_file ran run 'it ran once'
}

# bats test_tags=quick
@test "queue: a disk that was away: pushes that the page forgot are there" {
	qctl create q segment=64k
	qpush q one
	cp q/control old
	qpush q two three
	cat old >q/control
	qpush q four
	run -0 qpop -a q
	assert_eq "$output" $'one\ntwo\nthree\nfour'

	# Also when the log has a new segment since.
	cp q/control old
	seq 20000 | qpush q
	cat old >q/control
	run -0 qdepth q
	assert_eq "$output" 20000
	run -0 qpop -a q
	assert_eq "$output" "$(seq 20000)"
	run -0 qctl verify q
}

@test "queue: a disk that was away: new messages are not finished as lost ones" {
	local n size
	# Its recovery is killed at each step, until it has no more.
	for ((n = 1; ; n++)); do
		rm -rf q
		qpush q one
		cp q/control old
		size=$(stat -c %s q/log/*)
		qpush -S q two three
		qpop -a q
		cat old >q/control
		truncate -s "$size" q/log/*
		DSUTILS_FAULT=any:$n:kill run qdepth q
		qpush q four five
		assert_eq "$(qpop -a q | xargs)" 'four five' "step $n"
		qctl verify q
		[ "$status" -eq 137 ] || break
	done
}

@test "queue: an atomic push without its last part is not taken over" {
	qpush q one
	cp q/control old
	seq 400000 >many
	DSUTILS_FAULT=write:2:kill run -137 qpush -A q <many
	cat old >q/control
	run -0 qdepth q
	assert_eq "$output" 1
	qpush q two
	run -0 qpop -a q
	assert_eq "$output" $'one\ntwo'
}

@test "queue: without /proc/sys it is no new boot at each look" {
	unshare -m mount -t proc -o subset=pid proc /proc 2>/dev/null ||
	    skip 'needs to mount /proc'
	mkfifo up stop
	cat >script <<-'END'
	mount -t proc -o subset=pid proc /proc
	qpush q one two
	qpop q sh -c 'echo run >>ran; echo >up; read -r _ <stop' &
	read -r _ <up
	qpop -l 1h q >receipt
	ls q/log q/journal >before
	for i in 1 2 3; do qpop q; done
	ls q/log q/journal | cmp - before || echo 'new segments'
	echo >stop
	wait
	qctl ack q "$(cut -f 1 receipt)" || echo 'lease ended'
	cat ran
	END
	run -0 unshare -m bash script
	assert_eq "$output" run
	# Outside the boot has an id; nobody is there, and the clocks agree.
	qpush q three
	qpop -l 1h q
	DSUTILS_BOOT_ID='' run -1 qpop q
	run -1 qpop q
}

@test "queue: programs at work prove the boot, whatever its id" {
	local stamp
	qpush q one two
	stamp=$(stamp_of q)
	begin_job q
	DSUTILS_BOOT_ID=other run -0 qpop -a q
	assert_eq "$output" two
	DSUTILS_BOOT_ID=another run -0 qpush q three
	assert_eq "$(stamp_of q)" "$stamp"
	end_job
	assert_eq "$(qpop -a q)" three

	# Nobody is there: now the id decides.
	qpush q four
	qpop -l 1h q
	DSUTILS_BOOT_ID=other run -0 qpop q
	assert_eq "$output" four
}

# bats test_tags=quick
@test "queue: control is removed while a command runs: nobody else gets its job" {
	qpush q one
	begin_job q
	rm q/control
	run -1 qpop q
	run -0 qpush q two
	assert_eq "$(qpop -a q)" two
	end_job
	assert_eq "$(qdepth q)" 0
}

# A push whose page goes while it syncs cannot tell what became of it: 74.
@test "queue: control is removed again and again while programs work" {
	local i pusher stored=0
	spawn qpop -f q
	for i in {1..40}; do
		qpush q "$i" && echo "$i" >>stored || [ $? -eq 74 ]
		rm -f q/control
	done
	seq 41 3000 | qpush q 2>err &
	pusher=$!
	while kill -0 $pusher 2>/dev/null; do
		rm -f q/control
		nap
	done
	if wait $pusher; then
		stored=2960
	else
		[ $? -eq 74 ]
		stored=$(sed -n 's/^qpush: stored //p' err)
	fi
	seq 41 $((40 + stored)) >>stored
	qctl close q
	wait_status 0
	assert_eq "$(sort "$spawn_out" | uniq -d)" '' 'delivered twice'
	assert_eq "$(comm -23 <(sort stored) <(sort "$spawn_out"))" '' lost
	run -0 qctl verify q
}

@test "queue: control is removed while a program waits for its lock" {
	local command boot lock
	mapped() { dead "$spawned" || grep -q q/control "/proc/$spawned/maps"; }
	# After a boot it waits when it opens the queue, else later.
	while read -r boot lock command; do
		DSUTILS_BOOT_ID=1 qpush q "$command"
		hold_lock "$lock" q
		# shellcheck disable=SC2086	# words
		DSUTILS_BOOT_ID=$boot spawn $command
		wait_until 10 mapped
		rm q/control
		stop "$holder_pid"
		wait_status 0 "$spawned"
	done <<-'END'
		2 0 qdepth q
		2 1 qpush q x
		1 1 qpush -S q x
		1 0 qpop q
		1 1 qctl compact q
		1 0 qctl repair q
	END
	run -0 qctl verify q
}

@test "queue: without control, and where nobody may write, it is read all the same" {
	unshare -m true 2>/dev/null || skip 'needs to mount'
	mkdir ro
	qpush ro/q one two
	qpop ro/q
	rm -r ro/q/control ro/q/index ro/q/holders
	cat >script <<-'END'
	mount --bind ro ro && mount -o remount,ro,bind ro || exit 99
	qdepth ro/q
	qctl dump ro/q | sed 's/.*"payload"/payload/'
	qctl verify ro/q
	qpop ro/q 2>/dev/null || echo refused
	END
	run -0 unshare -m sh script
	assert_eq "$output" $'1\npayload:"two"}\nrefused'
}

@test "queue: a lost journal is told, once, and by verify" {
	local harm
	for harm in 'rm' 'truncate -s 0'; do
		rm -rf q
		seq 5 | qpush q
		qpop -n 3 q
		$harm q/journal/*
		export DSUTILS_BOOT_ID=another
		run -0 qpop q
		assert_eq "$output" 1
		assert_eq "$stderr" 'qpop: q: part of the journal is lost or damaged; messages may be delivered again'
		run -0 qpop q
		assert_eq "$output$stderr" 2 'told once'
		run -1 qctl verify q
		assert_match "$output" '^journal: damaged at 0'
		unset DSUTILS_BOOT_ID
	done
}

@test "queue: with a missing file it is damaged, and not gone" {
	local cmd file
	for cmd in 'qpop q' 'qpop q true' 'qctl compact q'; do
		rm -rf q
		qctl create q segment=64k
		seq 3000 | qpush q
		qpop -n 2000 q >/dev/null
		for file in q/log/*; do :; done
		rm "$file"
		case $cmd in
		qpop*)	run -1 $cmd
			assert_match "$stderr" ' from [0-9]* on are damaged and were skipped'
			;;
		*)	run -65 $cmd
			assert_match "$stderr" 'q: a file of its log .* is missing; run qctl repair'
			;;
		esac
	done
	run -0 qctl repair q
	run -1 qpop q
	qpush q new
	run -0 qpop q
	assert_eq "$output" new
}

@test "queue: who is told first of a lost journal says so, even with -q" {
	local cmd words
	for words in 'qpush -q q x' 'qpop -q q' 'qdepth -q -S ready q'; do
		rm -rf q
		seq 5 | qpush q
		qpop -n 3 q
		truncate -s 0 q/journal/*
		read -ra cmd <<<"$words"
		DSUTILS_BOOT_ID=another run -0 "${cmd[@]}"
		assert_eq "$stderr" "${cmd[0]}: q: part of the journal is lost or \
damaged; messages may be delivered again"
	done
}

@test "queue: a backup put back over the queue hides nothing" {
	local how part
	for how in 'rm -r' 'ls -d'; do
		rm -rf q bk
		seq -f old%g 5 | qpush q
		mkdir bk
		for part in queue log state journal; do
			cp -a "q/$part" bk
		done
		seq -f new%g 3 | qpush q
		qpop -n 6 q >/dev/null
		qctl compact -q q
		$how q/log q/state q/journal q/queue >/dev/null
		cp -a bk/. q
		run -0 qpop -a q
		assert_eq "$output" "$(seq -f old%g 5)" "$how"
	done
}
