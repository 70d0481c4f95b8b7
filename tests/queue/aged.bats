#!/usr/bin/env bats
# An old queue is as fast and as safe as a new one.  Work is counted, not timed.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers

# This worker appends its jobs to the file "got".
worker=(sh -c 'while read -r job; do echo "$job" >>got; echo 0 >&3; done')

growth_is_bounded() {
	! sanitized || skip 'the counts are the same without a sanitizer'
	"$REPO/tests/queue/growth.py" "$@"
}

# Age q, with the programs in PATH.  The file "pushed" lists its messages.
age() {
	qctl create q segment=64k
	"$REPO/tests/support/aged.py" --postpone --stuck 2100 "$@" q 1500 >pushed
}

by_key() { grep -v ' - ' | sort -s -k 2,2; }

# Every ready job is in "got", in the order of its key, and all others remain.
nothing_is_lost() {
	cmp <(sort -u got) <(grep ^ready pushed | sort)
	cmp <(by_key <got | uniq) <(grep ^ready pushed | by_key)
	cmp <(qctl peek -a -S ready,delayed,dead q) \
	    <(grep -v '^ready\|^done' pushed)
	run -0 qctl verify q
}

# Print how many lookups in the index a command makes.
lookups() {
	rm -f lookups
	DSUTILS_LOOKUP_LOG=lookups "$@" >/dev/null
	awk '{ sum += $1 } END { print sum }' lookups
}

# The key "hot" has $1 messages, and the first one is in flight.
block_hot_key() {
	seq "$1" | qpush -k hot q
	qpop -l 1h q
}

# --- cost --------------------------------------------------------------------

@test "aged: no work doubles in a queue that is ten times as old" {
	growth_is_bounded mixed 2500
}

# bats test_tags=slow
@test "aged: no work doubles behind a stuck key that is not in the index" {
	growth_is_bounded stuck 2500
}

@test "aged: batches cost no more behind the deeper backlogs of a few keys" {
	growth_is_bounded --draw 12 backlogs 2500
}

# bats test_tags=slow
@test "aged: no work doubles for consumers with any options" {
	growth_is_bounded --draw 20 mixed 2500
}

@test "aged: no work doubles for ten times the input of --resume" {
	growth_is_bounded resume 10000
}

@test "aged: jobs do not check the delayed messages behind a busy key" {
	block_hot_key 5000
	seq 5000 | qpush -D 5h q
	run -1 qpop q
	seq 41 | qpush q
	qpop q
	[ "$(lookups qpop -a --worker q "${worker[@]}")" -lt 4000 ]
	cmp got <(seq 2 41)
}

@test "aged: a few delayed messages are checked only for a while" {
	block_hot_key 6000
	seq 100 | qpush -D 5h q
	seq 1100 | qpush q
	qpop -n 1000 --worker q "${worker[@]}"
	[ "$(lookups qpop -a --worker q "${worker[@]}")" -lt 5000 ]
	cmp got <(seq 1100)
}

@test "aged: old delayed messages do not bring a later backlog into the index" {
	seq 1000 | qpush -D 5h q
	block_hot_key 30000
	qpush q free
	assert_eq "$(qpop q)" free
	# All 30,000 would take more than 3 MB.
	[ "$(cat q/index/* | wc -c)" -lt 1500000 ]
}

@test "aged: new consumers do not all pass the same finished messages" {
	block_hot_key 10000
	run -1 qpop q
	seq 600 | awk '{ print $1 % 2 ? "hot" : $1, $1 }' | qpush -F 1 q
	qpop -a q >/dev/null
	qpush q first second
	assert_eq "$(qpop q)" first
	# Each of the 300 finished messages would cost four.
	[ "$(lookups qpop q)" -lt 150 ]
	assert_eq "$(qdepth q)" 10300
}

@test "aged: jobs do not read the message that holds up the group" {
	block_hot_key 10000
	seq 100 | qpush q
	ASAN_OPTIONS=detect_leaks=0 \
	    strace -o calls -e trace=pread64 qpop -a --worker q "${worker[@]}"
	[ "$(awk '{ sum += $NF } END { print sum }' calls)" -lt 2000000 ]
	cmp got <(seq 100)
}

@test "aged: a large message is not searched for each number before it" {
	{ seq 200; printf '%0999999d\n' 7; } | qpush q
	# A shell's counters include the children that it has waited for.
	run -0 sh -c 'qctl cancel q $(seq 0 199) && grep ^rchar /proc/$$/io'
	[ "${output#* }" -lt 10000000 ]
	assert_eq "$(qdepth q)" 1
}

@test "aged: the remains of a segment are copied only when they have halved" {
	local line
	line=$(printf %08000d 0)
	qctl create q segment=64k
	for _ in 1 2 3 4 5 6; do
		qpush -D 9h q "$line" "$line"
		yes "$line" | head -n 6 | qpush q
		ASAN_OPTIONS=detect_leaks=0 \
		    strace -A -o calls -e trace=unlinkat qpop -a q >/dev/null
	done
	grep -o '"\.c[0-9a-f]*"' calls >copies
	qctl compact q
	assert_eq "$(sort copies | uniq -c | awk '$1 > 2')" ''
	qctl cancel q 0
	[ "$(qctl compact q)" -ge 8000 ]
}

@test "aged: compact shrinks an index that has emptied, under a consumer" {
	local old
	seq 80000 | qpush -D 9h q
	run -1 qpop q
	old=$(ls q/index)
	qctl compact q
	assert_eq "$(ls q/index)" "$old" 'an index that is in use'
	spawn qpop -f q
	qpush q before
	wait_until 10 eval '[ "$(qdepth q)" -eq 80000 ]'
	qctl purge q
	ln "q/index/$old" kept
	[ "$(qctl compact q)" -gt "$(wc -c <kept)" ]
	[ "$(wc -c <kept)" -gt 5000000 ]
	[ "$(cat q/index/* | wc -c)" -lt 200000 ]
	qpush q after
	qctl close q
	wait_status 0
	assert_file "$spawn_out" $'before\nafter'
	run -0 qctl verify q
}

# The checkpoint enters the ids that the producer left, and so copies every page.
@test "aged: compact does not enlarge an index that is full of ids" {
	local before
	seq 100000 | qpush -I 1 q
	mkfifo input
	exec 8<>input
	spawn qpush -q -I 1 q <input
	seq 100001 150000 >&8
	wait_until 60 eval '[ "$(qdepth q)" -eq 150000 ]'
	before=$(cat q/index/* | wc -c)
	qctl compact q
	[ "$(cat q/index/* | wc -c)" -le "$before" ]
	qpush -i 60000 q duplicate
	qpush -i 150000 q duplicate
	assert_eq "$(qdepth q)" 150000
}

# --- faults ------------------------------------------------------------------

@test "aged: workers that are killed at any step lose nothing" {
	local fault
	age
	for fault in mirror:{3,30,60}:kill index:{2,12}:kill \
	    write:{1,40}:torn write:50:killafter; do
		DSUTILS_FAULT=$fault run -137 \
		    qpop -a -r 0 --worker q "${worker[@]}"
		wait_until 10 qdepth -S in-flight -x 0 q
	done
	qpop -a -r 0 --worker q "${worker[@]}"
	nothing_is_lost
}

@test "aged: compactions that are killed or fail lose nothing" {
	local n action
	age --bytes 100
	for action in kill EIO ENOSPC; do
		for n in 3 6 9 12 15 18 21; do
			qpop -n 50 q >>got
			DSUTILS_FAULT=any:$n:$action run qctl compact q
			echo "$status" >>statuses
		done
	done
	grep -qx 137 statuses
	grep -qx 74 statuses
	qpop -a q >>got
	qctl compact q
	assert_eq "$(find q/log -name '.c*')" ''
	nothing_is_lost
}

@test "aged: a reboot, or a lost or damaged index, costs no message" {
	local mishap
	age
	for mishap in 'rm q/index/*' 'rm q/control' 'truncate -s 20k q/index/*' \
	    'export DSUTILS_BOOT_ID=next'; do
		qpop -n 100 --worker q "${worker[@]}"
		eval "$mishap"
	done
	qpop -a q >>got
	nothing_is_lost
	assert_eq "$(sort got | uniq -d)" ''
}

# A worker with many uncommitted jobs stops in its 60th, and the programs in
# directory $1 use the queue meanwhile.
uncommitted_jobs_are_respected() {
	PATH=$1:$PATH age
	mkfifo go
	spawn qpop -a --worker q sh -c 'while read -r job; do
		echo "$job" >>got
		[ $((n += 1)) -ne 60 ] || { touch waiting; cat go; }
		echo 0 >&3
	done'
	wait_until 20 test -e waiting
	assert_eq "$("$1/qdepth" -S in-flight q)" 1
	"$1/qpop" -n 300 q >>got
	"$1/qctl" compact q
	echo >go
	wait_status 0
	nothing_is_lost
	assert_eq "$(sort got | uniq -d)" ''
	run -0 "$1/qctl" verify q
}

# bats test_tags=quick
@test "aged: others see the jobs of a worker whose index lags" {
	uncommitted_jobs_are_respected "$DSUTILS_BIN"
}

# bats test_tags=slow
@test "aged: 0.3.0 sees the jobs of a worker whose index lags" {
	local old
	git -C "$REPO" cat-file -e 1f7ee995 2>/dev/null || skip 'no history'
	old=$("$REPO/tests/support/release.sh" 1f7ee995 qpush qpop qdepth qctl)
	uncommitted_jobs_are_respected "$old"
}

@test "aged: a lone worker commits the index once for many jobs" {
	seq 500 | qpush q
	DSUTILS_FAULT=index:100:kill run -0 qpop -a --worker q "${worker[@]}"
	cmp got <(seq 500)
}

@test "aged: a take that finds nothing does not commit the index" {
	qpush -D 1h q later
	run -1 qpop q
	DSUTILS_FAULT=index:1:kill run -1 qpop q
}

@test "aged: a key that lags in a compact segment does not reread its table" {
	! sanitized || skip 'the counts are the same without a sanitizer'
	qctl create q segment=64k
	# Three of four messages are done, so each of the key is a run of its own.
	for _ in {1..8}; do
		seq 200 | awk '{ printf "%s %0100d\n", $1 % 4 ? $1 : "deep", 0 }' |
		    qpush -F 1 q
	done
	run -123 qpop -q -a -B 1h --worker q sh -c \
	    'while read -r key _; do [ "$key" != deep ]; echo $? >&3; done'
	qctl compact q
	qctl kick q 3
	seq 2000 | qpush q
	strace -y -s 16 -e pread64 -o trace qpop -n 400 -J -b 4 --worker q \
	    sh -c 'jq --unbuffered -r "\"\(.tag) 0\"" >&3'
	# A trailer is read at each visit; the table is what ends at that offset.
	read -r visits tables < <(awk -F '[,)] ' '
	    /RUNS", 16, / { visits++; trailer = $(NF - 1); next }
	    /^pread/ && $(NF - 2) + $(NF - 1) == trailer { tables++ }
	    END { print visits + 0, tables + 0 }' trace)
	echo "$visits visits, $tables tables"
	[ "$visits" -ge 40 ]
	[ "$tables" -le 20 ]
}
