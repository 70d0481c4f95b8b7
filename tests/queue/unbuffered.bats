#!/usr/bin/env bats
# qpop -u follows the reader of its pipe; see dsqueue-pipe(7).
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

at_terminal() { SHELL=$BASH script -qec "$1" /dev/null </dev/null | tr -d '\r'; }

# start_qpop ARGUMENT ...: the test itself is the reader, on descriptor 8.
start_qpop() {
	mkfifo pipe
	spawn env --default-signal sh -c 'exec qpop "$@" >pipe' sh "$@"
	exec 8<pipe
}

expect_line() {
	local line
	read -r line <&8
	assert_eq "$line" "$1"
}

pipe_has_data() { read -rt 0 <&8; }

# A reader that takes all that is in the pipe at once, as Python and Perl do.
# die_at LINE: it prints the lines before this one, and dies.
die_at() {
	perl -e '$| = 1; while (<STDIN>) { kill KILL => $$ if $_ eq "$ARGV[0]\n";
	    print }' "$1"
}

# count_lines_per_read SECONDS: each read costs this much time.
count_lines_per_read() {
	perl -e 'while (sysread STDIN, $_, 65536) { print tr/\n//, "\n";
	    select undef, undef, undef, $ARGV[0] }' "$1"
}

# bats test_tags=quick,nats
@test "-u: a message is acknowledged when the reader comes back for more" {
	seq 100 | qpush q
	start_qpop -u -a q
	expect_line 1
	wait_until 10 pipe_has_data
	assert_eq "$(qdepth q)" 100
	expect_line 2
	wait_until 10 depth_is q 99
	exec 8<&-
	wait_status 141
	assert_eq "$(qpop -a q)" "$(seq 2 100)"
}

# bats test_tags=quick
@test "-u: wherever a quick reader dies, no line is missing" {
	local line
	for line in 1 2 9 777 4000; do
		seq 5000 | qpush "q$line"
		qpop -u -a "q$line" | die_at "$line" >got || :
		qpop -a "q$line" >>got
		sort -nu got | cmp - <(seq 5000)
	done
}

# bats test_tags=nats
@test "-u -k: wherever the reader dies, no job's output is missing" {
	local line
	for line in 1 7 30; do
		seq 60 | qpush "q$line"
		qpop -u -k -P 4 -x "q$line" echo | { nap_ms 200; die_at "$line"; } \
		    >got || :
		qpop -k -x "q$line" sh -c 'echo "$1"; [ "$Q_ATTEMPT" = 1 ]' sh >>got
		sort -nu got | cmp - <(seq 60)
	done
}

# bats test_tags=quick
@test "-u: a message whose key holds up the next one is not the last" {
	local how line
	for how in '-a q' '-k -P 2 -x q echo'; do
		for line in 1 2 12; do
			seq 30 | qpush -k key q
			# shellcheck disable=SC2086
			qpop -u $how | die_at "$line" >got || :
			qpop -a q >>got
			awk '!seen[$0]++' got | cmp - <(seq 30)
		done
	done
}

@test "-u: the messages of a key that were parked behind it follow in order" {
	local how
	for how in '-a q' '-k -P 2 -x q echo'; do
		seq 20 | qpush -k key q
		# The second qpop finds nothing, but parks the rest of the key.
		qpop -B 0 q sh -c 'qpop q echo; exit 75' || :
		# shellcheck disable=SC2086
		qpop -u $how | die_at 3 >got || :
		qpop -a q >>got
		awk '!seen[$0]++' got | cmp - <(seq 20)
	done
}

@test "-u: a message before a wait for the queue's rate is not the last" {
	local how
	qctl create q rate=20/s
	for how in '-a q' '-k -x q echo'; do
		seq 4 | qpush q
		# shellcheck disable=SC2086
		qpop -u $how | die_at 2 >got || :
		qpop -a q >>got
		sort -nu got | cmp - <(seq 4)
	done
}

@test "-u -k: the output before a job that waits for a retry is not the last" {
	seq 4 | qpush q
	qpop -u -k -P 4 -B 400ms -x q sh -c '[ "$1.$Q_ATTEMPT" != 3.1 ] && echo "$1"' \
	    sh | die_at 2 >got || :
	qpop -a q >>got
	sort -nu got | cmp - <(seq 4)
}

# bats test_tags=quick
@test "-u -k: a job that fails after the reader has left acknowledges nothing" {
	mkfifo gate
	seq 2 | qpush q
	start_qpop -u -k -x q sh -c '[ "$0" = 1 ] || { cat gate; exit 1; }; echo 1'
	expect_line 1
	exec 8<&-
	: >gate
	wait_status 141
	assert_eq "$(qpop -a q)" "$(seq 2)"
}

@test "-u -k: the output before a batch that is filling is not the last" {
	mkfifo input pipe
	spawn sh -c 'qpush q <input |
	    { qpop -u -k -b 10 q cat >pipe; echo $? >status; }'
	exec 7>input 8<pipe
	echo 1 >&7
	wait_until 10 pipe_has_data
	echo 2 >&7
	wait_until 10 depth_is q 2
	expect_line 1
	exec 8<&-
	wait_until 10 test -s status
	exec 7>&-
	wait_status 0
	assert_file status 141
	assert_eq "$(qpop -a q | xargs)" '1 2'
}

@test "-u -k: a silent job stays behind the unfinished output of its key" {
	seq 3 | qpush -k key q
	qpop -u -k -x q sh -c '[ "$0" = 2 ] || echo "$0"' | die_at 1 || :
	assert_eq "$(qpop -a q | xargs)" '1 2 3'
}

# The reader leaves at the end of a large claim, whose last line comes alone.
@test "-u: keys make no message the last, however quick the reader is" {
	seq 100001 140000 | qpush -F 1 q
	{ qpop -u -a q || :; } | perl -e 'my $bytes = 0;
	    while (my $len = sysread STDIN, $_, 1 << 20) {
		my $is_alone = $len == 7 && $bytes % 7 == 0;
		last if $is_alone && $bytes > 7 * 4096 && $_ != 140000;
		$bytes = $is_alone ? 0 : $bytes + $len;
		print;
	    }' >got
	qpop -a q >>got || [ $? = 1 ]
	sort -u got | cmp - <(seq 100001 140000)
}

@test "-u -k: a quick reader that dies within the last batch loses no line" {
	seq 300 | qpush q
	qpop -u -k -b 1000 q cat | die_at 3 >got || :
	assert_eq "$(xargs <got) $(qdepth q)" '1 2 300'
	qpop -u -k -b 1000 q cat | die_at never | cmp - <(seq 300)
	assert_eq "$(qdepth q)" 0
}

@test "-u -k: after a signal, the reader gets the whole last batch" {
	seq 3 | qpush q
	start_qpop -u -k -f -b 3 q cat
	expect_line 1
	kill -TERM "$spawned"
	assert_eq "$(cat <&8; echo end)" $'2\n3\nend'
	wait_status 0
	assert_eq "$(qdepth q)" 0
}

@test "-u -k: the jobs of one key still run one at a time" {
	seq 40 | awk '{ print $1 % 3, $1 }' >in
	qpush -F 1 q <in
	qpop -u -k -P 4 -r 1 -x q sh -ec 'mkdir "$Q_KEY"; echo "$1"; rmdir "$Q_KEY"' \
	    sh | cmp - in
}

# bats test_tags=nats
@test "-u: the last message goes alone, and is acknowledged once it is read" {
	seq 3000 | qpush q
	run -0 sh -c 'qpop -u -a q | perl -e "
	    while (sysread STDIN, \$_, 65536) { \$last = \$_ } print \$last"'
	assert_eq "$output" 3000
	assert_eq "$(qdepth q)" 0
	qpush q a b
	run -0 bash -o pipefail -c 'qpop -u -a q | head -n 2'
	assert_eq "$(qdepth q)" 0
}

# bats test_tags=quick
@test "-u: the last message that has any output goes alone" {
	{ seq 100; yes '' | head -n 5; } | qpush q
	run -0 sh -c 'qpop -u -a -w q | perl -e "
	    while (sysread STDIN, \$_, 65536) { \$last = \$_ } print \$last"'
	assert_eq "$output" 100
	assert_eq "$(qdepth q)" 0
}

# bats test_tags=nats
@test "-u -f: a message that is not the last any more waits for the reader" {
	qpush q a
	start_qpop -u -f q
	wait_until 10 pipe_has_data
	qpush q b
	expect_line a
	wait_until 10 pipe_has_data
	assert_eq "$(qdepth q)" 2
	expect_line b
	wait_until 10 depth_is q 0
	kill -TERM "$spawned"
	wait_status 0
}

# bats test_tags=nats
@test "-u: a stuck reader holds two messages, and others get the rest" {
	seq 100 | qpush q
	start_qpop -u -f q
	expect_line 1
	wait_until 10 pipe_has_data
	assert_eq "$(qpop -u -a q | wc -l)" 98
	assert_eq "$(qdepth q)" 2
}

@test "-u: large messages and keys arrive whole, in the order of the queue" {
	seq 3000 | awk '{ printf "%d %0*d\n", $1 % 37, $1 % 500 ? 5 : 70000, $1 }' >in
	qpush -F 1 q <in
	qpop -u -a q | cmp - in
	assert_eq "$(qdepth q)" 0
}

# bats test_tags=timed
@test "-u: a reader with a fixed cost for each read gets ever more at once" {
	seq 300 | qpush q
	qpop -u -a q | count_lines_per_read 0.06 >sizes
	[ "$(sort -n sizes | tail -n 1)" -ge 8 ]
}

# bats test_tags=timed
@test "-u -k: a reader with a fixed cost gets the output of several jobs" {
	seq 40 | qpush q
	qpop -u -k -P 4 -x q echo | count_lines_per_read 0.2 >sizes
	[ "$(sort -n sizes | tail -n 1)" -ge 2 ]
}

@test "-u: bytes of another writer make no message count as read" {
	seq 10 | qpush q
	mkfifo pipe
	exec 7<>pipe 8<pipe
	seq -f 'other%g' 3 >&7
	spawn env --default-signal sh -c 'exec qpop -u -a q >pipe 7>&- 8<&-'
	wait_until 10 sh -c '[ "$(qdepth -S in-flight q)" = 1 ]'
	expect_line other1
	expect_line other2
	expect_line other3
	expect_line 1
	wait_until 10 pipe_has_data
	exec 7>&- 8<&-
	wait_status 141
	assert_eq "$(qdepth q)" 10
}

# --- signals -----------------------------------------------------------------

# bats test_tags=nats
@test "-u: after a signal, qpop waits for its reader, and nothing repeats" {
	local how
	for how in '-a q' '-k -x q echo'; do
		seq 50 | qpush q
		rm -f pipe
		# shellcheck disable=SC2086
		start_qpop -u $how
		expect_line 1
		wait_until 10 pipe_has_data
		kill -INT "$spawned"
		nap_ms 300
		alive "$spawned"
		{ echo 1; cat <&8; } >got
		wait_status 130
		[ "$(wc -l <got)" -lt 50 ]
		qpop -a q >>got
		sort -n got | cmp - <(seq 50)
	done
}

@test "-u: a signal in the middle of a large claim repeats and loses nothing" {
	seq 300000 | qpush q
	start_qpop -u -a q
	head -c 100000 <&8 >got
	kill -TERM "$spawned"
	cat <&8 >>got
	wait_status 143
	[ "$(qdepth q)" -gt 0 ]
	qpop -a q >>got
	seq 300000 | cmp - got
}

@test "-u: a second signal returns the messages that the reader has not finished" {
	local how
	for how in '-a q' '-k -x q echo'; do
		seq 50 | qpush q
		rm -f pipe
		# shellcheck disable=SC2086
		start_qpop -u $how
		expect_line 1
		wait_until 10 pipe_has_data
		kill -HUP "$spawned"
		kill -INT "$spawned"
		wait_until 10 dead "$spawned"
		assert_eq "$(qpop -a q)" "$(seq 50)"
	done
}

# bats test_tags=quick
@test "-u: a signal that ends the reader too keeps the message in its hands" {
	seq 50 | qpush q
	start_qpop -u -a q
	wait_until 10 pipe_has_data
	kill -STOP "$spawned"
	expect_line 1
	exec 8<&-
	kill -INT "$spawned"
	kill -CONT "$spawned"
	wait_status 130
	assert_eq "$(qpop -a q)" "$(seq 50)"
}

# --- other outputs -----------------------------------------------------------

@test "-u: the line to resume a temporary queue carries -u" {
	TMPDIR=$PWD run -0 sh -c 'seq 100 | qpush | qpop -u | head -n 1'
	assert_match "$stderr" 'to resume: qpop --kept=(whole|partial) -u '
	assert_eq "$(qpop -a qpipe.*)" "$(seq 100)"
}

@test "-u changes nothing for a file, a terminal or a qpush" {
	seq 3000 | qpush a
	qpop -u -a a | qpush b
	qpop -u -n 1000 b >out
	qpop -u -n 1000 --into into b
	at_terminal 'qpop -u -a b' | cat out into - | cmp - <(seq 3000)
}

@test "-u refuses what cannot keep its promise, with the reason" {
	qpush q a
	run -64 qpop -u -m q
	assert_match "$stderr" '^qpop: -u excludes -m, because'
	run -64 qpop -u -l 1m q
	assert_match "$stderr" '^qpop: -u excludes -l, because'
	run -64 qpop -u q cat
	assert_match "$stderr" '^qpop: -u needs -k with a command, because'
	run -64 perl -MSocket -e 'socketpair A, B, AF_UNIX, SOCK_STREAM, 0;
	    open STDOUT, ">&A"; exec qw(qpop -u q)'
	assert_match "$stderr" '^qpop: -u needs a pipe, because'
	assert_eq "$(qdepth -S ready q)" 1
}

# bats test_tags=timed
@test "-u: on a server, holds are renewed while qpop waits for its reader" {
	with_nats || skip 'built without libnats'
	nats_path
	start_single
	qctl create "$url/q" partitions=1 ack-wait=2s
	qpush "$url/q" a b
	start_qpop -u -a "$url/q"
	expect_line a
	wait_until 10 pipe_has_data
	run -1 qpop -W 3 "$url/q"
	expect_line b
	wait_status 0
	wait_until 10 depth_is "$url/q" 0
}

# --- without -u --------------------------------------------------------------

# The reader reads nothing until qpop has given its hint.
expect_one_hint() {
	rm -f pipe screen
	mkfifo pipe
	spawn env SHELL="$BASH" script -qefc "qpop $1 >pipe" screen </dev/null
	exec 8<pipe
	watch=$spawned wait_until 20 grep -qs 'with -u' screen
	cat <&8 >/dev/null
	wait_status 0
	assert_eq "$(grep -c 'in the pipe count as done; with -u' screen)" 1
}

@test "without -u, a terminal is told once about a slow reader" {
	seq 3 | qpush q
	expect_one_hint '-a q'
	seq 200000 | qpush q
	expect_one_hint '-a q'
	seq 3 | qpush q
	expect_one_hint '-k -x q echo'
}

@test "without -u, scripts, -q and -m get no hint, and qpop does not wait" {
	qpush q a b c
	mkfifo pipe
	exec 8<>pipe
	run -0 sh -c 'qpop q >pipe'
	assert_eq "$stderr" ''
	assert_eq "$(at_terminal 'qpop -q q >pipe; qpop -m q >pipe')" ''
}

# bats test_tags=timed
@test "without -u, a quick reader causes no hint" {
	seq 100000 | qpush q
	assert_eq "$(at_terminal 'qpop -a q | wc -l')" 100000
}
