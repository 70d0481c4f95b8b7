#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets stderr
# qpush --resume stores only what no earlier --resume has stored.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/queue

# adds MESSAGES INPUT OPTION ...: these are new; both are lists with commas.
adds() {
	tr , '\n' <<<"$2" | qpush --resume "${@:3}" q
	assert_eq "$(qpop -a q | paste -sd ,)" "$1"
}

has_depth() { [ "$(qdepth q)" = "$1" ]; }

# bats test_tags=quick
@test "resume: a line counts as often as it occurs, wherever it stands" {
	qpush --resume q a b a
	assert_eq "$(qpop q)" a
	adds b,a,c,a c,a,a,b,a
	adds '' b,a,c
	adds d,,e a,d,,e -A
	run -0 qpush -v --resume --print-seq q b f
	assert_eq "$output" $'1\n8'
	assert_match "$stderr" 'skipped 1 of 2'
}

# bats test_tags=quick
@test "resume: ids are as dsqueue(5) says" {
	qpush --resume q a a
	qpush --resume -k key q a
	id=$(sed -n 's/^id //p' q/queue)
	plain=$(printf '%s\0a' "$id" | sha256sum | cut -c -32)
	keyed=$(printf '%skkey\0a' "$id" | sha256sum | cut -c -32)
	assert_eq "$(qpop -a -o '%i ' q)" "$plain-1 $plain-2 $keyed-1 "
}

# bats test_tags=quick
@test "resume: equal lines of two queues both survive a merge" {
	qpush --resume a x y
	qpush --resume b x z
	qpop -a -J a | qpush -J both
	qpop -a -J b | qpush -J both
	assert_eq "$(qpop -a both | xargs)" 'x y x z'
}

# bats test_tags=quick
@test "resume: given keys and ids tell messages apart" {
	adds a,a x:a,y:a -K :
	adds a y:a,z:a -K :
	adds 'b 1' 'b 1'
	adds '' 'b 1' -F 1
	adds '1:old,:none' '1:old,1:again,:none' -I 1::
	adds 2:new '1:new,2:new,:none' -I 1::
	for expected in $'j\nk' ''; do
		qpush --resume -J q '{"id":"j","payload":"j"}' '{"payload":"k"}'
		assert_eq "$(qpop -a q)" "$expected"
	done
}

@test "resume: the memory outlasts the log, the index and a reboot" {
	seq 3000 | qpush --resume q
	qpop -a q >/dev/null
	qctl compact q
	rm q/index/* q/control
	export DSUTILS_BOOT_ID=0123456789abcdef0123456789abcdef
	seq 3001 -1 1 | qpush --resume q
	assert_eq "$(qpop -a q)" 3001
	assert_match "$(qctl info q)" 'dedup-count.1000000.*dedup-time.36500d'
}

@test "resume: dead letters of all groups are requeued, not stored again" {
	qctl create q groups=main,other
	qpush --resume q a b c
	run -123 qpop -a -r 1 q grep -v a
	run -123 qpop -a -r 1 -g other q grep -v b
	run -0 qpush -v --resume q a b c
	assert_match "$stderr" 'requeued 2 dead letters'
	assert_eq "$(qpop -a -o '%o %s' q)" '0 a'
	assert_eq "$(qpop -a -o '%o %s' -g other q)" '1 b'
}

# bats test_tags=quick
@test "resume: a message that dies before its line is read is not repeated" {
	qpush --resume q a
	mkfifo input
	spawn bash -c 'exec qpush --resume q <input'
	exec 8>input
	echo b >&8
	wait_until 20 has_depth 2
	run -123 qpop -r 1 q false
	echo a >&8
	exec 8>&-
	wait_status 0
	assert_eq "$(qpop -a q)" b
}

# bats test_tags=quick
@test "resume: from a pipe, a last record needs its delimiter" {
	for option in -q -Fname -A; do
		run -65 qpush --resume $option q$option < <(printf 'name\na\ncu')
		assert_match "$stderr" '3: .*cut short'
	done
	assert_eq "$(qpop -a q-q; qpop -a q-Fname; qpop -a q-A)" $'name\na\na'
	run -64 qpush --resume -w q < <(:)
	printf 'a\nb' >file
	qpush --resume q <file
	assert_eq "$(qpop -a q)" $'a\nb'
}

# bats test_tags=quick
@test "resume: at the limit it refuses new messages, and forgets none" {
	qctl create q dedup-count=100 dedup-time=36500d
	for _ in first again; do
		run -65 qpush --resume q < <(seq 150)
		assert_match "$stderr" 'raise dedup-count.*stored 100$'
	done
	seq 100 | qpush --resume q
	qctl set q dedup-count=150
	seq 150 | qpush --resume q
	qpop -a q | cmp - <(seq 150)
}

@test "resume: a queue that has held messages keeps its attributes" {
	qpush q old
	qpop q
	run -78 qpush --resume q a
	assert_match "$(qctl info q)" 'dedup-time.10m'
	advice=${stderr#*type: }
	eval "${advice%%$'\n'*}"
	adds a a
	qctl create large dedup-count=2000000
	qpush --resume large a
	assert_match "$(qctl info large)" 'dedup-count.2000000'
}

@test "resume: it needs a named queue in a directory" {
	run -64 qpush --resume </dev/null
	run -64 qpush --resume nats://127.0.0.1:1/q a
	DSQUEUE_AT=nats://127.0.0.1:1 run -64 qpush --resume q a
	[ ! -e q ]
}

@test "resume: a bounded queue takes the rest from a running pipe" {
	qctl create q max-messages=7
	run -75 qpush --resume -W 0 q < <(seq 40)
	seq 40 | qpush --resume q | qpop -a q | cmp - <(seq 40)
}

@test "resume: after a kill at any write or sync, each line is there once" {
	for operation in write sync; do
		for ((n = 1; ; n++)); do
			rm -rf q
			DSUTILS_FAULT=$operation:$n:kill run qpush --resume q a b a
			adds a,b,a,c a,b,a,c
			[ "$status" = 137 ] || break
		done
		[ "$n" -gt 2 ]
	done
}

@test "resume: a chain cannot take a repeated line for one that is stored" {
	qpush --resume b x
	qpush a x z
	run -65 sh -c 'qpop -a a | qpush --resume b'
	assert_match "$stderr" 'needs the whole input'
	assert_eq "$(qdepth a)" 2
	qpop -a a | qpush --resume -I 1 with-ids
	assert_eq "$(qdepth a) $(qdepth with-ids)" '0 2'
}
