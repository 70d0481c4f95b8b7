#!/usr/bin/env bats
# Queues with little disk space or little address space.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers

# Run the script on standard input, with a disk of size $1 mounted on "disk".
on_disk() {
	unshare -rm true 2>/dev/null || skip 'namespaces are not permitted'
	mkdir disk
	{ declare -f fill_with_keys fill_up got_all; cat; } >script
	unshare -rm bash -exc 'mount -t tmpfs -o "size=$0" tmpfs disk
	    . ./script' "$1"
}

fill_up() { cat /dev/zero >>disk/filler || :; }

# Push up to $1 messages with 1000 keys; "stored" gets those that fit.
fill_with_keys() {
	seq "$1" | awk '{ print int(rand() * 1000), $1 }' >input
	qpush -W 0 -F 1 disk/q <input || [ $? -eq 75 ]
	head -n "$(qdepth disk/q)" input >stored
	[ -s stored ]
	fill_up
}

got_all() {
	cmp <(awk '!seen[$0]++' got | sort -s -k 1,1) <(sort -s -k 1,1 stored)
	[ "$(qdepth disk/q)" -eq 0 ]
	qctl verify disk/q
}

# bats test_tags=quick
@test "small: two consumers with -p drain a full disk" {
	on_disk 12m <<-'END'
	fill_with_keys 150000
	qpop -a -p 1/2 disk/q >>got &
	qpop -a -p 2/2 disk/q >>got
	wait $!
	got_all
	END
}

# bats test_tags=slow
@test "small: a lone part stops before it jams a full disk" {
	on_disk 24m <<-'END'
	fill_with_keys 400000
	qpop -a -p 1/2 disk/q >got 2>err || [ $? -eq 75 ]
	grep 'too full to skip' err
	export DSUTILS_BOOT_ID=next
	qpop -a disk/q >>got
	got_all
	qctl compact disk/q
	qpush disk/q again
	[ "$(qpop disk/q)" = again ]
	[ -n "$(ls disk/q/index)" ]
	END
}

# bats test_tags=slow
@test "small: a full disk that a312f990 has jammed is drained" {
	git -C "$REPO" cat-file -e a312f990 2>/dev/null || skip 'no history'
	old=$("$REPO/tests/support/release.sh" a312f990 qpush qpop)
	export old
	on_disk 16m <<-'END'
	PATH=$old:$PATH fill_with_keys 200000
	for part in 1/2 2/2 1/1; do
		timeout -s KILL 3 "$old/qpop" -a -p $part disk/q >>got || :
	done
	[ "$(qdepth disk/q)" -gt 0 ]
	qpop -a disk/q >>got
	got_all
	qctl compact disk/q
	"$old/qpush" disk/q again
	[ "$("$old/qpop" disk/q)" = again ]
	END
}

@test "small: a process killed during a sync does not jam a full disk" {
	on_disk 8m <<-'END'
	fill_with_keys 1000
	DSUTILS_FAULT=sync:1:kill qpop disk/q | cat >got
	[ "${PIPESTATUS[0]}" -eq 137 ]
	qpop -a disk/q >>got
	got_all
	END
}

@test "small: a process killed during a write does not jam a full disk" {
	on_disk 12m <<-'END'
	fill_with_keys 1000
	# The journal's reserve is used up, and the last batch is torn.
	DSUTILS_FAULT=write:1:torn qpop -n 100 disk/q || [ $? -eq 137 ]
	truncate -s +0 disk/q/journal/*
	fill_up
	qpop -a disk/q >got
	got_all
	END
}

@test "small: files that killed processes have half made are removed" {
	qpush q one
	touch q/log/.c0000000000000008 q/journal/.0000000000000008
	qctl compact q
	assert_eq "$(find q/log q/journal -name '.*')" ''
}

# bats test_tags=slow
@test "small: an index that outgrows the free space stays in memory" {
	on_disk 20m <<-'END'
	seq 150000 | qpush -D 1h disk/q
	qpush disk/q free
	[ "$(ulimit -t 20; qpop disk/q)" = free ]
	qdepth -a disk/q
	[ -z "$(ls disk/q/index)" ]
	END
}

# A truncated page raises the same SIGBUS as one for which btrfs has no block.
@test "small: a refused change of the control page is an error, not a crash" {
	# The thread that syncs opens the queue, too, which would mend the page.
	declare -f nap >damage
	cat >>damage <<-'END'
	until [ "$(grep -c /control /proc/$PPID/maps)" -ge 2 ] &&
	    ! grep -qv ') S ' /proc/$PPID/task/*/stat; do
		poll=0.01 nap
	done
	truncate -s 0 disk/q/control
	END
	on_disk 8m <<-'END'
	qpush disk/q one
	qpop -T 60 disk/q bash damage 2>err || status=$?
	[ "$status" -eq 75 ]
	grep -x 'qpop: disk/q/control: No space left on device' err
	[ "$(qpop -W 20 disk/q)" = one ]
	{
		echo two
		qpop -W 20 disk/q >got
		truncate -s 0 disk/q/control
		echo three
	} | qpush disk/q || status=$?
	[ "$status" -eq 74 ]
	qctl verify disk/q
	END
}

@test "small: more messages than the disk holds pass an idle consumer" {
	on_disk 12m <<-'END'
	qctl create disk/q
	qpop -f -W 20 disk/q >got &
	for _ in {1..30}; do
		seq -f %01000g 500 | tee -a stored | qpush disk/q
		qctl wait disk/q
	done
	qctl close disk/q
	wait $!
	cmp got stored
	END
}

# bats test_tags=slow
@test "small: a full window of ids fits on a disk of 64 MiB" {
	on_disk 64m <<-'END'
	for ((n = 0; n < 200000; n += 10000)); do
		seq -f '%0100.0f' $n $((n + 9999)) | qpush -q -I 1 disk/q
		[ "$(qpop -a disk/q | wc -l)" -eq 10000 ]
	done
	seq -f '%0100.0f' 100000 100100 | qpush -q -I 1 disk/q
	[ "$(qdepth disk/q)" -eq 0 ]
	END
}

@test "small: ten queues need less than 1 GiB of address space" {
	if grep -qa '__[at]san_init' "$DSUTILS_BIN/qpop"; then
		skip 'sanitizers need more'
	fi
	bash -ec 'ulimit -v $((1 << 20))
	    for i in {0..9}; do qpush q$i hello; done
	    qdepth -o prom q? >/dev/null
	    [ "$(qpop q0)" = hello ]'
}

# bats test_tags=slow
@test "small: one transaction can outgrow the map of the index" {
	seq 400000 | qpush -F 1 q
	qctl set q max-per-key=1
	run -75 qpush -W 0 -k 400000 q second
	qpush -k new q first
	[ "$(cat q/index/* | wc -c)" -gt $((40 << 20)) ]
	assert_eq "$(qpop q)" 1
}

@test "small: a random mix of consumers and kills drains a full disk" {
	unshare -rm true 2>/dev/null || skip 'namespaces are not permitted'
	OLD_BIN='' SEED=2 TIME=0 MESSAGES=30000 \
	    run -0 "$REPO/tests/torture/queue_mix.sh"
	assert_match "$output" 'all in order$'
}
