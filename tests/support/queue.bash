# shellcheck shell=bash disable=SC2034,SC2154	# bats sets status, output, stderr
# queue: what tests of queues share; loaded after helpers.
#
#	as_nobody cmd ...	run as a user who owns nothing here
#	traced ...		strace, with which the leak checker cannot work
#	need_nobody		skip unless they can reach us; opens this directory
#	hold_lock number queue	hold a lock as a process would that is stopped in
#				the middle of a change; ends with stop $holder_pid
#	newer_version queue	make it one of a version nobody knows yet
#	say status words queue cmd ...	each of these, with the queue for Q, ends
#				with this status and says this of it first; they
#				are started by ${as[@]}
#	$lookers $makers	such commands of all programs; $makers make a queue
#	removed_under queue	each program notices that its queue is gone
#	last_line		of what the last command said
#	lose_last_batch dir	of that log, as after a failed sync
#	fail_malloc		make fail.so: with LD_PRELOAD=$PWD/fail.so, the
#				call of malloc(3) with the number FAIL_AT fails

last_line() { tail -n 1 <<<"$stderr"; }

as_nobody() {
	setpriv --reuid 65534 --regid 65534 --clear-groups "$@"
}

traced() { ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 strace "$@"; }

need_nobody() {
	[ "$(id -u)" -eq 0 ] || skip 'needs another user'
	chmod 755 . .. ../..
	as_nobody test -x "$DSUTILS_BIN/qdepth" -a -x "$PWD" ||
	    skip 'others cannot reach the programs'
}

# 37 is F_OFD_SETLK, 1 F_WRLCK.
hold_lock() {
	spawn_ready perl -e '
	    $| = 1;
	    open(my $f, "+<", "$ARGV[1]/control") or die $!;
	    fcntl($f, 37, pack("s s x4 q q i x4", 1, 0, $ARGV[0], 1, 0))
		or die $!;
	    print "ready\n";
	    select(undef, undef, undef, 60)' "$1" "$2"
	holder_pid=$spawned
}

newer_version() {
	perl -e '
	    open(my $f, "+<", "$ARGV[0]/queue") or die $!;
	    local $/;
	    my $text = <$f>;
	    $text =~ s/^dsqueue \d+/dsqueue 99/ or die;
	    $text =~ s/^crc .*//ms or die;
	    my $crc = 0xffffffff;
	    for my $byte (unpack("C*", $text)) {
		$crc ^= $byte;
		$crc = $crc >> 1 ^ ($crc & 1 ? 0x82f63b78 : 0) for 1 .. 8;
	    }
	    $text .= sprintf("crc %08x\n", $crc ^ 0xffffffff);
	    seek($f, 0, 0);
	    print $f $text;
	    truncate($f, length($text))' "$1"
}

lookers=('qpop Q' 'qpop Q cat' 'qdepth Q' 'qdepth -a Q' 'qctl info Q'
    'qctl set Q tries=1')
makers=('qpush Q x' 'qpop -f Q' 'qpop -W 0 Q cat')

say() {
	local cmd words
	for cmd in "${@:4}"; do
		read -ra words <<<"${cmd/Q/"$3"}"
		run "-$1" "${as[@]}" "${words[@]}"
		assert_eq "${stderr%%$'\n'*}" "${words[0]}: $3: $2"
	done
}

# Who makes a queue has to be known to have opened this one.
removed_under() {
	local pids=() errs=() i
	follow() {
		spawn "$@"
		pids+=("$spawned") errs+=("$spawn_err")
	}
	mkfifo in go
	printf '#!/bin/sh\ntouch begun\nexec cat go\n' >hold
	chmod +x hold
	qctl create "$1" max-messages=3
	follow sh -c 'exec qpush "$1" <in' - "$1"
	exec 8>in
	echo 1 >&8
	follow qpop -W 20 "$1" ./hold
	wait_until 10 test -e begun
	follow qpop -f "$1"
	echo 1 >&8
	wait_until 10 test -s "$spawn_out"
	follow qdepth -f "$1"
	wait_until 10 test -s "$spawn_out"
	follow qctl wait "$1"
	[[ $1 == *:* ]] ||
	    wait_until 10 grep -q "$1/control" "/proc/$spawned/maps"
	qctl rm "$1"
	echo 2 >&8
	exec 8>&-
	echo >go
	for i in "${!pids[@]}"; do
		wait_status 66 "${pids[i]}"
		assert_match "$(diagnostics_in "${errs[i]}")" \
		    "^q[a-z]+: $1: no such queue"$'(\nqpush: stored 2)?$'
	done
}

fail_malloc() {
	! sanitized || skip 'the sanitizer has a malloc of its own'
	cat >fail.c <<'C'
#include <errno.h>
#include <stdlib.h>
void *__libc_malloc(size_t), *__libc_realloc(void *, size_t);
static int fails(void)
{
	static long n;
	const char *at = getenv("FAIL_AT");
	if (at == NULL || ++n != atol(at))
		return 0;
	errno = ENOMEM;
	return 1;
}
void *malloc(size_t len) { return fails() ? NULL : __libc_malloc(len); }
void *realloc(void *p, size_t len) { return fails() ? NULL : __libc_realloc(p, len); }
C
	${CC:-cc} -shared -fPIC -o fail.so fail.c
}

# The kernel has dropped what it could not write.
lose_last_batch() {	# directory of a log
	truncate -s -8 "$1"/*
	truncate -s +8 "$1"/*
}
