#!/usr/bin/env bats
# qpop(1) with commands: real processes, every row of the table of fates.
# shellcheck disable=SC2016

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal

# Commands wait in steps of ./tick.
setup() {
	setup_test
	printf '#!/bin/sh\nexec sleep 0.02\n' >tick
	chmod +x tick
}

assert_depth() { assert_eq "$(qdepth "${2-q}")" "$1" depth; }

# bats runs tests in the background, where INT is ignored.
with_signals=(env '--default-signal=INT,TERM,HUP,PIPE')

# dead MEMBER: of the only dead message.
dead_is() {
	qctl dead ls -J "${2-q}" >dead.json
	cat dead.json
	assert_eq "$(wc -l <dead.json)" 1 'dead messages'
	grep -qF "$1" dead.json
}

no_dead() { assert_eq "$(qctl dead ls q)" '' dead; }

# The attempt the next run of a command would be.
assert_attempt() {
	run -0 qpop -W 20 "${2-q}" sh -c 'echo "$Q_ATTEMPT"'
	assert_eq "$output" "$1" attempt
}

# No thread of the process is in fdatasync(2), 75 on x86-64, 83 on others.
rests() { ! grep -qE '^(75|83) ' /proc/"$1"/task/*/syscall; }

lines() { [ "$(cat -- "${@:2}" 2>/dev/null | wc -l)" -ge "$1" ]; }

# --- the table of fates ------------------------------------------------------------

# bats test_tags=quick,nats
@test "qpop: exit 0 acknowledges" {
	qpush q a b
	run -0 qpop -a q true
	assert_depth 0
	no_dead
	run -1 qpop q true
}

# bats test_tags=nats
@test "qpop: a command that removes the queue ends it: 66" {
	qpush q 1 2
	run -66 qpop -a q qctl rm q
}

# bats test_tags=nats
@test "qpop: other statuses count and come again, until the last try" {
	for code in 1 2 64 66 74 99 101 110 112 125 128 254; do
		qpush q a
		run -123 qpop -B 0 -r 2 q sh -c "exit $code"
		assert_depth 1
		no_dead
		run -123 qpop -B 0 -r 2 q sh -c '[ "$Q_ATTEMPT" = 2 ]; exit '$code
		assert_depth 0
		assert_match "$stderr" \
		    "exit status $code in try 2: dead \(tries\)"
		dead_is "\"tries\":2"
		dead_is "\"status\":$code"
		dead_is '"reason":"tries"'
		qctl dead rm -aq q
	done
}

# bats test_tags=quick,nats
@test "qpop: 75 and 111 come again, uncounted" {
	for code in 75 111; do
		qpush q a
		for i in 1 2 3; do
			run -123 qpop -B 0 -r 1 q sh -c \
			    '[ "$Q_ATTEMPT" = 1 ] && exit '$code
		done
		no_dead
		assert_attempt 1
	done
}

# bats test_tags=quick,nats
@test "qpop: 65 and 100 are dead at once" {
	for code in 65 100; do
		qpush q a
		run -123 qpop q sh -c "echo why >&2; exit $code"
		assert_depth 0
		dead_is '"reason":"rejected"'
		dead_is "\"status\":$code"
		dead_is '"tries":1'
		dead_is '"stderr":"why\n"'
		qctl dead rm -aq q
	done
}

# bats test_tags=nats
@test "qpop: 126, 127 and 255 have used a try, and stop qpop, which says why" {
	for pair in 126:126 127:127 255:124; do
		qpush q a b
		run "-${pair#*:}" qpop -q -a -B 0 q sh -c "exit ${pair%:*}"
		assert_match "$stderr" "^qpop: message [0-9]+: exit status \
${pair%:*}: taking no more messages\$"
		assert_depth 2
		no_dead
		run -0 qpop -a q sh -c 'read m; echo "$m $Q_ATTEMPT"'
		assert_eq "$output" $'a 2\nb 1'
	done
}

@test "qpop: a job that always stops qpop is not the first again, and dies" {
	printf '#!/bin/sh\nread n; [ "$n" != 1 ] || exit 255; echo "$n" >>log\n' \
	    >work
	chmod +x work
	seq 4 | qpush q
	run -124 qpop -a -B 1h q ./work
	[ ! -e log ]
	run -0 qpop -a q ./work
	assert_file log $'2\n3\n4'
	# After the last try others are served as well.
	qpush q 1 5
	run -124 qpop -a -r 1 q ./work
	dead_is '"status":255'
	dead_is '"reason":"tries"'
	run -0 qpop -a q ./work
	assert_eq "$(tail -n 1 log)" 5
}

# Restart=on-failure, as systemd does it, but at once.
@test "qpop: the example's service goes on with others after such a job" {
	unit=$REPO/systemd/qpop@.service
	grep -qx 'StartLimitIntervalSec=0' "$unit"
	grep -qE '^RestartSec=[1-9]' "$unit"
	read -ra start < <(sed -n 's/^ExecStart=//p' "$unit" |
	    sed 's,/usr/local/bin/,,; s,/var/lib/dsutils/%i,q,
		s,/usr/local/lib/dsutils/%i,./work,')
	printf '#!/bin/sh\n[ "$1" != 1 ] || exit 255; echo "$1" >>log\n' \
	    >work
	chmod +x work
	qctl create q tries=9 backoff=1ms
	seq 20 | qpush q
	qctl close q
	run -1 grep '^RestartPreventExitStatus=.*124' "$unit"
	for ((i = 0; i < 9; i++)); do
		run -124 "${start[@]}"
	done
	run -0 "${start[@]}"
	assert_eq "$(sort -n log | xargs)" "$(seq 2 20 | xargs)"
	dead_is '"tries":9'
}

# bats test_tags=quick
@test "qpop: a signal counts, and is told of the dead" {
	qpush q a
	run -123 qpop -B 0 -r 2 q sh -c 'kill -SEGV $$'
	assert_depth 1
	run -123 qpop -B 0 -r 2 q sh -c 'kill -KILL $$'
	assert_match "$stderr" 'killed by SIGKILL in try 2: dead'
	dead_is '"signal":9'
}

@test "qpop: -T sends TERM, which counts" {
	qpush q a
	run -123 qpop -T 50ms -B 0 -r 1 q sleep 60
	dead_is '"reason":"time limit"'
	dead_is '"signal":15'
}

# bats test_tags=quick,timed
@test "qpop: -T: a command that then ends with 0 was not done" {
	qpush q a
	run -123 qpop -T 50ms -B 0 -r 2 q sh -c '
	    trap "exit 0" TERM; while :; do ./tick; done'
	assert_depth 1
	assert_attempt 2
	qpush q b
	run -123 qpop -T 50ms -r 1 q sh -c '
	    trap "exit 75" TERM; while :; do ./tick; done'
	dead_is '"reason":"time limit"'
	# At most once it was, and that is told.
	qpush q c
	run -123 qpop -m -T 50ms q sh -c '
	    trap "exit 0" TERM; while :; do ./tick; done'
	assert_depth 0
}

# bats test_tags=timed
@test "qpop: -T and -b: what the command said of single records holds" {
	seq 3 | qpush q
	run -123 qpop -n 3 -T 50ms -B 0 -b 3 q sh -c 'trap "exit 0" TERM
	    printf "1 0\n3 0\n" >&3; while :; do ./tick; done'
	run -0 qpop -a q cat
	assert_eq "$output" 2
}

# bats test_tags=timed
@test "qpop: -T that TERM does not end sends KILL to the group" {
	qpush q a
	run -123 qpop -T 50ms -B 0 -r 1 q sh -c '
	    trap "" TERM
	    (while :; do ./tick; done) &
	    echo $! >child
	    while :; do ./tick; done'
	dead_is '"signal":9'
	wait_until 2 dead "$(cat child)"
}

@test "qpop: a command that ends in time is not bothered by -T" {
	qpush q a
	run -0 qpop -T 20 q sh -c 'trap "echo told" TERM; ./tick; echo done'
	assert_eq "$output" 'done'
}

@test "qpop: 123 if some failed, the others are acknowledged" {
	seq 4 | qpush q
	run -123 qpop -a -B 1h q sh -c 'read n; [ "$n" != 2 ]'
	assert_depth 1
}

@test "qpop: 0 if what failed was acknowledged in a later try" {
	qpush q a b
	run -0 qpop -a -B 0 q sh -c '[ "$Q_ATTEMPT" = 3 ]'
	assert_depth 0
	qpush q a
	run -123 qpop -n 1 -B 0 q sh -c '[ "$Q_ATTEMPT" = 3 ]'
}

# Not on NATS: a server counts messages from 1.
# bats test_tags=no-nats
@test "qpop: -r 0 tries for ever; options beat attributes" {
	qpush q a
	qctl set q tries=1 backoff=0
	for i in 1 2 3; do
		run -123 qpop -r 0 q sh -c "[ \$Q_ATTEMPT = $i ]; exit 1"
	done
	no_dead
	assert_depth 1
	# What was tried too often already is dead before it runs.
	run -123 qpop q touch ran
	[ ! -e ran ]
	assert_eq "$stderr" 'qpop: message 0: not done after try 3: dead (tries)'
	dead_is '"tries":3'
	qpush q b
	run -123 qpop q false
	run -1 qpop -W 20ms q false
	assert_depth 0
}

@test "qpop: the backoff doubles, with jitter, up to ten minutes" {
	qpush q a
	# milliseconds of "again in 1.234s"
	again() {
		sed -n 's/.*again in \(.*\)$/\1/p' <<<"$stderr" | awk '
		    /ms$/ { print $0 + 0; next }
		    /us$/ { print ($0 + 0) / 1000; next }
		    /m$/ { print ($0 + 0) * 60000; next }
		    { print ($0 + 0) * 1000 }'
	}
	# It is printed with two digits, and cut.
	in_range() {
		echo "again in $(again) ms, want $1 to $2"
		awk -v a="$(again)" -v l="$1" -v h="$2" \
		    'BEGIN { exit !(a != "" && a >= l * 0.97 - 1 && a <= h) }'
	}
	run -123 qpop -v -B 20ms q false
	in_range 10 20
	run -123 qpop -v -W 20 -B 20ms q false
	in_range 20 40
	run -123 qpop -v -W 20 -B 20ms q false
	in_range 40 80
	qpush q b
	run -123 qpop -v -B 1h q sh -c 'read m; exit 1'
	in_range 300000 600000
}

@test "qpop: -q is silent about the dead" {
	qpush q a
	run -123 qpop -q -r 1 q false
	assert_eq "$stderr" ''
}

# --- what cannot be run ---------------------------------------------------------------

@test "qpop: a command that is not there is 127, and nothing is taken" {
	qpush q a
	run -127 qpop q no-such-command-anywhere
	assert_eq "$stderr" 'qpop: no-such-command-anywhere: No such file or directory'
	run -127 qpop q ./nothing
	assert_depth 1
	run -0 qpop -o '%a' q
	assert_eq "$output" 1
}

@test "qpop: a command that cannot be executed is 126, nothing is taken" {
	qpush q a
	echo true >script
	run -126 qpop q ./script
	run -126 qpop q /
	assert_depth 1
}

# bats test_tags=quick
@test "qpop: a command that breaks later puts back uncounted" {
	qpush q a b
	printf '#!/bin/sh\nrm script\n' >script
	chmod +x script
	run -127 qpop -a q ./script
	assert_depth 1
	printf '#!/no/such/interpreter\n' >script
	chmod +x script
	run -127 qpop -a q ./script
	assert_attempt 1
}

@test "qpop: a script without #! is run by sh, as execvp does" {
	qpush q a
	echo 'echo "$1 $(cat)"' >script
	chmod +x script
	run -0 qpop q ./script arg
	assert_eq "$output" 'arg a'
}

@test "qpop: -- before the command is skipped, its options are its own" {
	qpush q a
	run -0 qpop q -- echo -n x
	assert_eq "$output" x
}

# --- what a command is given -------------------------------------------------------------

# Not on NATS: the server takes 1 MiB.
# bats test_tags=no-nats
@test "qpop: the message is stdin exactly, and can be read twice" {
	head -c 20000000 /dev/urandom >big
	qctl create q max-message=32M
	qpush -w q <big
	printf 'no newline\0' | qpush -w q
	qpush -w q </dev/null
	for file in big text nothing; do
		qpop q sh -c "cat >/dev/null; cat /dev/stdin >$file.out"
	done
	cmp big big.out
	printf 'no newline\0' | cmp - text.out
	[ -e nothing.out ]
	[ ! -s nothing.out ]
}

@test "qpop: a command that does not read, and one that is slow to, are fine" {
	head -c 1000000 /dev/zero | qpush -w q
	run -0 qpop q true
	assert_depth 0
}

@test "qpop: the environment tells of the message" {
	qctl create q groups=g
	seq=$(qpush --print-seq -k 'a key' q m)
	export Q_COUNT=9 Q_KEY=outer
	qpop -g g q env | grep ^Q_ | sort >out
	cat out
	grep -qx "Q_ATTEMPT=1" out
	grep -qx "Q_GROUP=g" out
	grep -qx "Q_KEY=a key" out
	grep -qx "Q_QUEUE=q" out
	grep -qx "Q_SEQ=$seq" out
	grep -qx "Q_SLOT=1" out
	grep -qxE 'Q_TIMESTAMP=[0-9]{10}\.[0-9]{9}' out
	grep -qxE 'Q_ID=.+' out
	[ "$(wc -l <out)" -eq 8 ]
	qpush q unkeyed
	qpush -k '' -i mine q 'empty key'
	run -0 qpop -g g q sh -c 'echo "${Q_KEY-unset}"'
	assert_eq "$output" unset
	run -0 qpop -g g q sh -c 'echo "[${Q_KEY-unset}] $Q_ID"'
	assert_eq "$output" '[] mine'
}

@test "qpop: the id stays through retries; attempts count" {
	qpush q a
	for i in 1 2 3; do
		qpop -B 0 q sh -c 'echo "$Q_ID $Q_ATTEMPT" >>ids; exit 1' || :
	done
	assert_eq "$(cut -d ' ' -f 2 ids)" $'1\n2\n3'
	assert_eq "$(cut -d ' ' -f 1 ids | sort -u | wc -l)" 1
}

# Not on NATS: a server does not tell who has a message, nor takes it away.
# bats test_tags=no-nats
@test "qpop: a command has its own process group and one holder" {
	qpush q a b
	cat >look <<-'EOF'
	#!/bin/bash
	ls -l /proc/self/fd | grep -c /holders/ >holders.$Q_SLOT
	ls -l /proc/self/fd >fds.$Q_SLOT
	ps -o pgid= -p $$ | tr -d ' ' >pgid.$Q_SLOT
	echo $$ >pid.$Q_SLOT
	until [ -e pid.1 ] && [ -e pid.2 ]; do ./tick; done
	EOF
	chmod +x look
	run -0 qpop -a -P 2 q ./look
	for i in 1 2; do
		cat "fds.$i"
		assert_file "holders.$i" 1
		cmp "pid.$i" "pgid.$i"
	done
}

@test "qpop: descriptors and ignored signals are passed on as they were" {
	qpush q a
	echo inherited >file
	run -0 bash -c 'qpop q sh -c "cat <&5" 5<file'
	assert_eq "$output" inherited
	qpush q a b
	run -0 env --default-signal=INT,TERM,PIPE bash -c \
	    'qpop q grep -E "Sig(Ign|Blk)" /proc/self/status'
	# But for the real-time ones, whose default env cannot restore.
	assert_eq "$(grep -cE '[08]0000000$' <<<"$output")" 2
	run -0 env --default-signal=TERM bash -c 'trap "" PIPE INT
	    qpop q grep SigIgn /proc/self/status'
	assert_match "$output" '1002$'
}

@test "qpop: -x gives the message as an argument" {
	qpush q 'a  b' '-n' "it's
	two"
	run -0 qpop -ax q printf '<%s>'
	assert_eq "$output" "<a  b><-n><it's
	two>"
	qpush q a
	run -0 qpop -x q printf '<%s>' 1 {} 2 {}
	assert_eq "$output" '<1><a><2><a>'
	qpush q 'x y'
	run -0 qpop -x q sh -c 'echo "$1"; cat' sh </etc/passwd
	assert_eq "$output" 'x y'
}

@test "qpop: -x: {} is a word of its own: 64" {
	qpush q a
	run -64 qpop -x q sh -c 'echo {}'
	assert_match "$stderr" 'use "\$1"'
	run -64 qpop -xJ q echo
	run -64 qpop -x q
	assert_depth 1
}

# Not on NATS: a server counts messages from 1.
# bats test_tags=quick,no-nats
@test "qpop: -x: what cannot be an argument is dead at once" {
	printf 'a\0b' | qpush -w q
	head -c 200000 /dev/zero | tr '\0' x | qpush -w q
	qpush q good
	run -123 qpop -ax q echo
	assert_eq "$output" good
	assert_match "$stderr" 'message 0: cannot be an argument: dead .holds a NUL.'
	assert_match "$stderr" 'message 1: cannot be an argument: dead .too long.'
	assert_eq "$(qctl dead ls q | cut -f 4,5)" $'holds a NUL\t65\ntoo long\t65'
	assert_depth 0
	printf 'a\0b' | qpush -w once
	run -123 qpop -mx once echo
	assert_match "$stderr" 'message 0: cannot be an argument: lost .holds a NUL.'
	run -1 qctl dead ls once
}

# All arguments together have a limit, too.
@test "qpop: -x: a message is not to blame for a command that is too long" {
	head -c 100000 /dev/zero | tr '\0' x | qpush -w q
	long=$(head -c 30000 /dev/zero | tr '\0' y)
	small=(bash -c 'ulimit -s 1024; exec "$@"' bash)
	run -123 "${small[@]}" qpop -x q true "$long" "$long" {} {}
	run -0 qctl dead requeue -aq q
	run -126 "${small[@]}" qpop -x q true "$long" "$long" "$long" "$long" \
	    "$long" "$long" "$long" "$long" "$long"
	assert_depth 1
}

@test "qpop: -J gives a line of JSON, so that qpush -J moves messages" {
	qpush -k a -i one q 1
	printf '%s\n' a:2 b:3 :4 $'b:\xff' | qpush -K : q
	qpop -J q jq -c '[.key, .id, .payload]' >first
	assert_file first '["a","one","1"]'
	qpush -k a -i two q 5
	run -0 qpop -aJ -b 1000 q qpush -J new
	assert_depth 0
	run -0 qpop -aJ new jq -c '[.key, .payload // .payload_b64]'
	assert_eq "$(sort <<<"$output")" \
	    $'["","4"]\n["a","2"]\n["a","5"]\n["b","/w=="]\n["b","3"]'
	run -0 qpush -i two new again		# the id went with it
	assert_eq "$(qdepth new)" 0
}

@test "qpop: a fork that fails is an error of the system, not a full queue" {
	qpush q a
	run -71 strace -o trace -e trace=clone \
	    -e inject=clone:error=EAGAIN qpop q cat
	assert_match "$stderr" '^qpop: cat: cannot start: Resource temporarily'
	assert_depth 1
}

# Not on NATS: a server does not cancel messages.
# bats test_tags=no-nats
@test "qpop: of a batch that is done, only the cancelled one is taken away" {
	qpush q a b c
	mkfifo pipe
	exec 8<>pipe
	spawn sh -c 'exec qpop -a -b 3 q sh -c "cat >>seen; echo \$\$ >up
	    head -c 300000 /dev/zero | tr \"\\0\" x >&2; while [ ! -e go ]
	    do ./tick; done" 2>pipe'
	# It waits until somebody reads the output of its command.
	wait_until 10 grep -q pipe_write "/proc/$spawned/wchan"
	touch go
	wait_until 10 grep -q 'State:.Z' "/proc/$(cat up)/status"
	run -75 qctl cancel -W 0 q 1
	exec 9<pipe 8>&-
	tr -d x <&9 >told
	exec 9<&-
	wait_status 0
	assert_file seen $'a\nb\nc'
	assert_match "$(tr -d '\0' <told)" 'q: message 1 was taken away'
	assert_depth 0
}

@test "qpop: says once that \"while read\" skips a message without a newline" {
	loop='while read -r f; do echo "$f"; done'
	qpush q a b
	run -0 qpop -a q sh -c "$loop"
	assert_eq "$output" ''
	assert_match "$stderr" '^qpop: "while read" skips a message.*qpop -x'
	assert_eq "$(wc -l <<<"$stderr")" 1
	qpush q a
	run -0 qpop -q q sh -c "$loop"
	assert_eq "$stderr" ''
	echo a | qpush -w q
	run -0 qpop q bash -c "$loop"
	assert_eq "$output$stderr" a
	qpush q a b
	run -0 qpop -a -b 2 q sh -c "$loop"
	assert_eq "$output$stderr" $'a\nb'
	qpush q a
	run -0 qpop q sh -c 'while read -r f || [ -n "$f" ]; do echo "$f"; done'
	assert_eq "$output$stderr" a
}

# --- at a terminal -------------------------------------------------------------------------

@test "qpop: at a terminal TERM for qpop alone says nothing of its -x command" {
	qpush q poison
	printf '%s\n' '#!/bin/sh' 'echo $PPID >up' \
	    'while [ ! -e go ]; do ./tick; done' 'exit 65' >job
	chmod +x job
	terminal 'qpop -x q ./job'
	wait_until 10 test -s up
	kill -TERM "$(cat up)"
	touch go
	wait_until 10 dead "$(cat up)"
	assert_eq "$(qctl dead ls q | cut -f 4,5)" $'rejected\t65'
}

# Not on NATS: a server does not cancel messages.
# bats test_tags=no-nats
@test "qpop: at a terminal a cancelled -x command leaves nothing behind" {
	qpush q job
	printf '%s\n' '#!/bin/sh' \
	    'sh -c "trap : TERM; echo \$\$ >up; while :; do ./tick; done" &' \
	    'exec sleep 60' >job
	chmod +x job
	terminal			# it stays when qpop has ended
	keys 'qpop -x q ./job\r'
	wait_until 10 test -s up
	run -0 qctl cancel -q q 0
	wait_until 10 dead "$(cat up)"
}

# Not on NATS: no delay (-D) on a server.
# bats test_tags=no-nats
@test "qpop: at a terminal an empty answer says why" {
	terminal
	keys 'qctl create q; qpop q; echo $?\r'
	sees 'qpop: q: nothing to take: it is empty.*1'
	qpush -D 1h q later
	qpush -k a q a1 a2
	spawn qpop q sh -c 'touch up; while [ ! -e go ]; do ./tick; done'
	wait_until 10 test -e up
	keys 'qpop q\r'
	sees '1 in flight, 1 delayed, 1 behind one with the same key; the next is due at ..:'
	touch go
	wait_status 0
	keys 'qpop -B 1h q false; qpop q\r'
	sees '1 delayed, 1 waiting for a retry; the next'
	keys 'qctl create r rate=2/m; qpush r a b; qpop r; qpop r\r'
	sees 'r: nothing to take: 1 held back by the queue.s rate; the next is due'
	keys 'qctl set q paused=yes; qpop q\r'
	sees 'nothing to take: it is paused'
	keys 'qpop -q q\r'
	sees 'qpop -q q'
	sees '^[^a-z]*% '
}

@test "qpop: -x less: the terminal is its own; ^Z stops both, fg goes on" {
	seq 100 >one; seq 7 >two
	qpush q one two three
	terminal
	keys 'qpop -ax q less\r'
	sees 'one'
	keys '\032'
	sees 'Stopped'
	sees '% '
	assert_depth 3
	keys 'fg\r'
	sees ':'
	keys q
	sees 'two'
	keys q
	sees 'three: No such file'
	sees '% '
	assert_depth 1
}

@test "qpop: -x: ^Z stops nothing where no shell could continue it" {
	seq 100 >notes
	qpush q notes
	terminal 'qpop -x q less'
	sees 'notes'
	keys '\032'
	sees ':'		# it draws the screen again
	keys G
	sees '100'
	keys q
	wait_status 0
	assert_depth 0
}

# bats test_tags=quick
@test "qpop: -x: ^C ends the command and qpop; the message is put back uncounted" {
	qpush q a b
	terminal
	keys "qpop -ax q sh -c 'echo up; exec sleep 60' sh\r"
	sees 'up.*up'
	keys '\003'
	sees '% '
	keys 'echo st$?\r'
	sees 'st130'
	assert_depth 2
	run -0 qpop -a q sh -c 'cat; echo " $Q_ATTEMPT"'
	assert_eq "$output" $'a 1\nb 1'
}

@test "qpop: -x: a password is read from the terminal, without an echo" {
	qpush q host
	cat >ask <<-'EOF'
	#!/bin/bash
	read -rsp "password for $1: " p </dev/tty
	echo; echo "${#p} letters"
	EOF
	chmod +x ask
	terminal
	keys 'seq 3 | qpop -x q ./ask | cat\r'
	sees 'password for host: '
	keys 'secret\r'
	sees '6 letters'
	run -1 grep -q secret "$screen"
}

@test "qpop: a command that cannot have the terminal is reported, and can be ended" {
	qpush q host
	terminal
	keys "qpop -x -P 2 q sh -c 'read a </dev/tty' &\r"
	sees 'qpop: sh: stopped, because it wants the terminal'
	keys 'kill -HUP $!; kill $!; wait $!; echo st$?\r'
	sees 'st1[0-9][0-9]'
	assert_eq "$(qdepth q)" 1
}

@test "qpop: -x: -T ends all of a command in the foreground" {
	qpush q a
	terminal
	keys "qpop -x -T 50ms q sh -c 'sleep 60; echo no''t reached'\r"
	sees '% '
	run -1 grep 'not reached' "$screen"
	assert_eq "$(qdepth q)" 1
}

@test "qpop: without -x commands stay in the background of a terminal" {
	qpush q a
	terminal
	keys "qpop q sh -c 'ps -o tpgid=,pgid= -p \$\$'\r"
	sees 'pgid= -p'
	sees '([0-9]+) +([0-9]+)'
	[ "${BASH_REMATCH[1]}" != "${BASH_REMATCH[2]}" ]
}

# --- stdout and stderr ---------------------------------------------------------------------

@test "qpop: stderr is passed on, its tail is kept for the dead" {
	qpush q a
	run -123 qpop -q -r 1 q sh -c 'seq 5000 >&2; exit 1'
	seq 5000 >want
	diff <(cat <<<"$stderr") want
	qctl dead ls -J q | grep -q '4999\\n5000\\n'
	qctl dead ls -J q >dead.json
	run -1 grep -q '"stderr":"1\\n' dead.json
}

@test "qpop: stderr is passed on while the command runs" {
	qpush q a
	mkfifo gate
	spawn qpop q sh -c 'echo progress >&2; read x <gate'
	wait_until 10 grep -qx progress "$spawn_err"
	echo >gate
	wait_status 0
}

@test "qpop: stderr is a file that outlives qpop" {
	qpush q a
	mkfifo gate
	spawn qpop q sh -c 'trap "" TERM; echo $$ >pid; read x <gate
	    echo still >&2 && echo ok >wrote'
	wait_until 10 test -s pid
	kill -KILL "$spawned"
	wait_status 137
	echo >gate
	wait_until 10 dead "$(cat pid)"
	assert_file wrote ok
}

# bats test_tags=quick
@test "qpop: results that cannot be written are not acknowledged" {
	for p in 2 4; do
		seq 1000 | qpush q
		run -74 sh -c "exec qpop -a -b 300 -P $p q cat >/dev/full"
		assert_match "$stderr" 'stdout: No space left on device'
		assert_eq "$(qpop -a q | sort -n)" "$(seq 1000)"
	done
}

# Not on NATS, where a message that was put back still counts as in flight.
# bats test_tags=quick,no-nats
@test "qpop: a job that ignores a failed write is not acknowledged" {
	cat >job <<-'EOF'
	trap '' PIPE
	while read -r m || [ -n "$m" ]; do
		touch "$m.runs"
		until [ -e "$m.may" ]; do ./tick; done
		echo "$m" || touch "$m.refused"
		[ "$1" != worker ] || echo 0 >&3
	done
	exit 0
	EOF
	for form in 'q sh job' '--worker q sh job worker'; do
		rm -f first.* late.*
		qpush q first late
		spawn sh -c "exec qpop -a -P 2 $form >/dev/full"
		wait_until 10 test -e first.runs -a -e late.runs
		touch first.may
		wait_until 10 eval '[ "$(qdepth -S in-flight q)" = 1 ]'
		touch late.may
		wait_status 74
		# A careful job could have stopped here, and kept its input.
		[ -e late.refused ]
		run -0 qpop -a q sh -c 'echo "$(cat) $Q_ATTEMPT"'
		assert_eq "$output" $'first 1\nlate 1'
	done
}

@test "qpop: output of parallel commands is not interleaved within a line" {
	seq 8 | qpush q
	cat >print <<-'EOF'
	#!/bin/bash
	read -r n
	for ((i = 0; i < 40; i++)); do
		for ((j = 0; j < 10; j++)); do
			printf '%s-' "$n"
			printf '%s-' "$n" >&2
		done
		echo
		echo >&2
	done
	printf 'last %s' "$n"
	EOF
	chmod +x print
	qpop -a -P 4 q ./print >out 2>err
	for n in $(seq 8); do
		line=$n-$n-$n-$n-$n-$n-$n-$n-$n-$n-
		assert_eq "$(sed 's/last [0-9]//g' out | grep -cx -- "$line")" 40
		assert_eq "$(grep -cx -- "$line" err)" 40
		assert_eq "$(grep -c "last $n" out)" 1
	done
	assert_eq "$(wc -l <out)" 320
}

@test "qpop: very long lines of parallel commands come out whole" {
	qpush q a b c
	qpop -a -P 3 q sh -c 'read c
	    head -c 1000000 /dev/zero | tr "\0" "$c"; echo' >out
	assert_eq "$(wc -l <out)" 3
	assert_eq "$(tr -d abc <out | tr -d '\n' | wc -c)" 0
	run -1 grep -qE 'ab|ba|ac|ca|bc|cb' out
	assert_eq "$(wc -c <out)" 3000003
}

# Not on NATS: it needs qctl verify, which a server does not have.
# bats test_tags=no-nats
@test "qpop: a slow reader of parallel commands holds up output, not signals" {
	mkfifo pipe
	exec 7<>pipe
	seq 20 | qpush q
	spawn bash -c 'exec qpop -a -P 2 q sh -c "seq 50000" >pipe'
	wait_until 10 eval '[ "$(qdepth -S in-flight q)" = 2 ]'
	for i in 1 2 3 4 5; do nap; done
	kill -TERM "$spawned"
	nap
	kill -TERM "$spawned"
	timeout 20 cat <&7 >got &
	cat=$!
	wait_status 143
	kill "$cat"
	wait "$cat" || :
	qctl verify q
	no_dead
}

# bats test_tags=quick
@test "qpop: -P whose reader is gone puts back, uncounted, and dies of PIPE" {
	qpush q a b c d
	run "${with_signals[@]}" bash -c \
	    'qpop -a -P 2 q yes | head -n 1; echo "${PIPESTATUS[0]}"'
	assert_eq "$output" $'y\n141'
	assert_depth 4
	run -0 qpop -a q sh -c 'echo $Q_ATTEMPT'
	assert_eq "$output" $'1\n1\n1\n1'
}

@test "qpop: what a command left running does not hold qpop up" {
	qpush q a b
	run -0 qpop -a -P 2 q sh -c 'read m; (exec sleep 60) &
	    echo $! >>left; echo "$m"'
	assert_eq "$(sort <<<"$output")" $'a\nb'
	assert_depth 0
	# shellcheck disable=SC2046
	kill $(cat left)
}

# --- -P, -n, -a, -f ---------------------------------------------------------------------------

# bats test_tags=nats
@test "qpop: -P runs commands at once, slots are distinct" {
	seq 4 | qpush q
	run -0 qpop -a -P 4 q sh -c '
	    echo >"up.$Q_SLOT"
	    until [ -e up.1 ] && [ -e up.2 ] && [ -e up.3 ] && [ -e up.4 ]
	    do ./tick; done'
	assert_depth 0
}

@test "qpop: without -P one command at a time, in order" {
	seq 20 | qpush q
	run -0 qpop -a q cat
	assert_eq "$(wc -l <<<"$output")" 1
	assert_eq "$output" 1234567891011121314151617181920
}

# Not on NATS: no delay (-D) on a server.
# bats test_tags=no-nats
@test "qpop: one message, -n N, and -a do not wait for backoff or delay" {
	seq 5 | qpush q
	qpush -D 1h q later
	run -0 qpop q cat
	assert_eq "$output" 1
	run -0 qpop -n 2 -P 4 q sh -c 'cat; echo'
	assert_eq "$(sort <<<"$output")" $'2\n3'
	run -123 qpop -a -B 1h q sh -c 'read n; echo "$n"; [ "$n" != 4 ]'
	assert_eq "$output" $'4\n5'
	assert_depth 2
	run -1 qpop -a q cat
}

@test "qpop: -a takes what comes while its commands run" {
	qpush q a
	mkfifo gate
	spawn qpop -a -P 2 q sh -c 'read m; echo "$m" >>log
	    [ "$m" != a ] || read x <gate'
	wait_until 10 grep -qsx a log
	qpush q b
	wait_until 10 grep -qx b log
	echo >gate
	wait_status 0
	assert_depth 0
}

@test "qpop: -f runs what comes, backoff included, and ends 0 on TERM" {
	spawn qpop -f -B 10ms q sh -c 'read m; echo "$m $Q_ATTEMPT" >>log
	    [ "$Q_ATTEMPT" = 3 ]'
	wait_until 10 qdepth q
	wait_until 10 qpush q a
	wait_until 10 grep -qsx 'a 3' log
	kill -TERM "$spawned"
	wait_status 0
	assert_depth 0
}

@test "qpop: a stderr that does not block gets all that commands say" {
	qpush q a
	run -0 perl -MFcntl -e '
	    pipe(my $r, my $w) or die;
	    fcntl($w, F_SETFL, O_WRONLY | O_NONBLOCK) or die;
	    unless (fork) {
		open(STDERR, ">&", $w) or die;
		close($r); close($w);
		exec qw(qpop q sh -c), "seq 100000 >&2" or die;
	    }
	    my ($full, $want) = (0, "");
	    vec($want, fileno($w), 1) = 1;
	    until ($full > 1) {		# and qpop has met it
		select(undef, undef, undef, 0.02);
		$full += select(undef, my $can = $want, undef, 0) == 0;
	    }
	    close($w);
	    my ($n, $got) = (0);
	    $n += $got while $got = sysread($r, my $data, 65536);
	    wait; print "$? $n\n";'
	assert_eq "$output" '0 588895'
}

@test "qpop: -P says when a process left behind can print no more" {
	local left='left behind can print no more'
	qpush q a b c
	run -0 qpop -P 2 q sh -c 'sleep 60 2>&- & echo $! >pid'
	kill "$(cat pid)"
	assert_match "$stderr" "$left"
	run -0 qpop -P 2 q sh -c '(exec >&- 2>&-; : >up; exec sleep 60) &
	    echo $! >pid; until [ -e up ]; do ./tick; done'
	kill "$(cat pid)"
	assert_eq "$stderr" ''
	run -0 qpop -P 2 q echo a
	assert_eq "$output$stderr" a
}

# Not on NATS: no delay (-D) on a server.
# bats test_tags=timed,no-nats
@test "qpop: -f answers 123 when its message died with another consumer" {
	qpush q a
	spawn qpop -q -f -B 2s q false
	wait_until 20 eval '[ "$(qdepth -S delayed q)" = 1 ]'
	kill -STOP "$spawned"
	qctl close q
	run -123 qpop -f -r 1 q true
	kill -CONT "$spawned"
	wait_status 123
}

@test "qpop: -f ends once a closed queue is drained, also of what backs off" {
	qpush q a
	qctl close q
	run -0 qpop -f -B 50ms q sh -c '[ "$Q_ATTEMPT" = 2 ]'
	assert_depth 0
}

# --- batches ---------------------------------------------------------------------------------

@test "qpop: -b gives records, counts them, and acknowledges all" {
	seq 5 | qpush q
	run -0 qpop -b 3 -n 3 q sh -c 'echo "$Q_COUNT ${Q_SEQ-none}"; cat'
	assert_eq "$output" $'3 none\n1\n2\n3'
	run -0 qpop -0 -b 10 q sh -c 'tr "\0" "|"'
	assert_eq "$output" '4|'
	run -0 qpop -a -L -b 10 q sh -c 'cat -v'
	assert_eq "$output" '^@^@^@^A5'
	assert_depth 0
}

# Not on NATS: the server takes 1 MiB.
# bats test_tags=no-nats
@test "qpop: -b takes at most 16 MiB, and one message always" {
	qctl create q max-message=20M
	head -c 7000000 /dev/zero >seven
	for i in 1 2 3; do qpush -w q <seven; done
	head -c 17000000 /dev/zero | qpush -w q
	run -0 qpop -a -b 10 q sh -c 'echo "$Q_COUNT"'
	assert_eq "$output" $'2\n1\n1'
}

@test "qpop: -b takes at most one message of a key" {
	printf '%s\n' a:1 a:2 b:3 a:4 b:5 c:6 | qpush -K : q
	run -0 qpop -a -b 10 q sh -c 'echo "$Q_COUNT:"; cat'
	assert_eq "$output" $'3:\n1\n3\n6\n2:\n2\n5\n1:\n4'
}

# bats test_tags=quick,nats
@test "qpop: -b: descriptor 3 says the fate of records" {
	seq 6 | qpush q
	run -123 qpop -B 0 -r 2 -n 6 -b 6 q sh -c '
	    printf "%s\n" "1 0" "2 75" "3 65" "4 1" "5 1" "5 0" >&3; exit 75'
	dead_is '"payload":"3"'
	qctl dead rm -aq q
	# 1, 5 are acknowledged; 2, 6 uncounted; 4 counted.
	run -0 qpop -a q sh -c 'echo "$(cat) $Q_ATTEMPT"'
	assert_eq "$output" $'2 1\n4 2\n6 1'
}

# bats test_tags=quick
@test "qpop: -b: with exit 0 all is acknowledged whatever was said" {
	seq 3 | qpush q
	run -0 qpop -n 3 -b 3 q sh -c 'echo "1 65" >&3'
	assert_depth 0
	no_dead
}

@test "qpop: -b: failures that exit 0 overrides are named" {
	first=$(seq 4 | qpush --print-seq q | head -n 1)
	run -0 qpop -q -n 4 -b 4 --ok 2 q sh -c '
	    printf "%s\n" "1 1" "1 0" "2 65" "3 2" "4 1" >&3'
	assert_eq "$(grep -o '[0-9]*: status [0-9]*' <<<"$stderr")" \
	    "$((first + 1)): status 65"$'\n'"$((first + 3)): status 1"
	assert_match "$stderr" 'end it with exit 1$'
	seq 2 | qpush q
	run -0 qpop -n 2 -b 2 q sh -c 'printf "1 0\nnonsense\n" >&3'
	assert_eq "$stderr" ''
}

@test "qpop: -b: the loop of the page keeps the messages that failed" {
	script=$(sed -n '/^for f; do gzip/,/^done/p' "$REPO/man/qpop.1")
	touch a c
	qpush q a b c
	run -123 qpop -a -r 1 -x -b 3 q sh -c "$script" sh
	assert_eq "$(echo ?.gz)" 'a.gz c.gz'
	dead_is '"payload":"b"'
	assert_depth 0
}

@test "qpop: -b: nonsense on descriptor 3 is told and ignored" {
	seq 2 | qpush q
	run -123 qpop -n 2 -b 2 -B 0 q sh -c '
	    printf "0 0\n3 0\n1\n1 256\n1 -1\nx 0\n 1 0\n1  0\n\n2 0\377\n2 0\n1 0" >&3
	    exit 1'
	assert_eq "$(grep -c 'descriptor 3' <<<"$stderr")" 10
	run -0 qpop -a q cat
	assert_eq "$output" 1
}

@test "qpop: -b: what was tried before runs alone" {
	seq 5 | qpush q
	run -123 qpop -n 3 -b 3 -B 0 q false
	run -0 qpop -a -b 10 q sh -c 'echo "$Q_COUNT: $(paste -sd " ")"'
	assert_eq "$output" $'1: 1\n2: 4 5\n1: 2\n1: 3'
}

@test "qpop: -b: with -m what was tried before is not lost" {
	seq 5 | qpush q
	run -123 qpop -n 3 -b 3 -B 0 q false
	run -0 qpop -a -m -b 10 q cat
	assert_eq "$(sort <<<"$output")" $'1\n2\n3\n4\n5'
}

# bats test_tags=quick
@test "qpop: -b: a record's 255 stops qpop, a signal counts for the unnamed" {
	seq 3 | qpush q
	run -124 qpop -n 3 -b 3 -B 0 q sh -c \
	    'printf "1 0\n2 255\n" >&3; kill -TERM $$'
	run -0 qpop -a q sh -c 'echo "$(cat) $Q_ATTEMPT"'
	assert_eq "$output" $'2 2\n3 2'
}

# --- at most once ----------------------------------------------------------------------------

@test "qpop: -m: a failing command's message does not come again; 123" {
	qpush q a
	run -123 qpop -m q false
	assert_depth 0
	no_dead
	run -1 qpop q true
}

# Not on NATS: acknowledged first, its key is free.
# bats test_tags=quick,no-nats
@test "qpop: -m: acknowledged before the start; its key stays busy" {
	printf '%s\n' k:1 k:2 | qpush -K : q
	mkfifo gate
	spawn qpop -m q sh -c 'echo >up; read x <gate'
	wait_until 10 test -e up
	assert_depth 1
	run -1 qpop q cat
	echo >gate
	wait_status 0
	run -0 qpop q cat
	assert_eq "$output" 2
}

# Not on NATS: acknowledged first, it does not wait again.
# bats test_tags=no-nats
@test "qpop: -m: what was not started waits again" {
	printf '#!/no/such/interpreter\n' >script
	chmod +x script
	seq 5 | qpush q
	run -127 qpop -m -a q ./script
	run -127 qpop -m -a -b 3 q ./script
	run -127 qpop -m -a -P 3 q ./script
	run -0 qpop -a q sh -c 'read n; echo "$n $Q_ATTEMPT"'
	assert_eq "$output" $'1 1\n2 1\n3 1\n4 1\n5 1'
	run -0 qctl verify q
}

# --- signals ---------------------------------------------------------------------------------

# bats test_tags=nats
@test "qpop: the first signal lets commands end, then qpop dies of it" {
	for sig in INT TERM HUP; do
		qpush q a b
		mkfifo gate
		spawn "${with_signals[@]}" qpop -a q sh -c \
		    'trap "exit 1" INT TERM HUP; echo >up; read x <gate'
		wait_until 10 test -e up
		kill -s "$sig" "$spawned"
		for i in 1 2 3 4 5; do nap; done
		alive "$spawned"
		echo >gate
		wait_status $((128 + $(kill -l "$sig")))
		assert_depth 1
		qctl purge -q q
		rm up gate
	done
}

# bats test_tags=quick
@test "qpop: a second signal is passed on, the message is put back uncounted" {
	qpush q a b
	spawn "${with_signals[@]}" qpop -a -P 2 q sh -c '
	    trap "echo told >>log; exit 1" INT
	    echo >>up; while :; do ./tick; done'
	wait_until 10 lines 2 up
	kill -INT "$spawned"
	# Two that are pending at once would be one.
	wait_until 10 grep -qx 'ShdPnd:.0*' "/proc/$spawned/status"
	for i in 1 2 3; do nap; done
	[ ! -e log ]
	kill -INT "$spawned"
	wait_status 130
	assert_file log $'told\ntold'
	no_dead
	run -0 qpop -a q sh -c 'echo "$Q_ATTEMPT"'
	assert_eq "$output" $'1\n1'
}

@test "qpop: a command that a second signal ends in good order is not done" {
	qpush q a b
	spawn "${with_signals[@]}" qpop -a q sh -c '
	    trap "exit 0" INT
	    echo >>up; while :; do ./tick; done'
	wait_until 10 lines 1 up
	wait_until 10 eval 'kill -INT "$spawned"; dead "$spawned"'
	wait_status 130
	run -0 qpop -a q sh -c 'cat; echo " $Q_ATTEMPT"'
	assert_eq "$output" $'a 1\nb 1'
}

# --- death of qpop and of its commands --------------------------------------------------------

# Not on NATS: a killed consumer's messages come after ack-wait.
# bats test_tags=no-nats
@test "qpop: killed, its command gets TERM and the message comes at once" {
	qpush q a
	spawn qpop q sh -c 'trap "echo term >told; exit" TERM; echo $$ >pid
	    while :; do ./tick; done'
	wait_until 10 test -s pid
	first=$spawned
	spawn qpop -W 20 q sh -c 'echo "$Q_ATTEMPT"'
	second=$spawned
	for i in 1 2 3; do nap; done
	alive "$second"
	kill -KILL "$first"
	wait_status 0 "$second"
	# The try of the killed one counted.
	assert_file "$spawn_out" 2
	assert_file told term
}

# Not on NATS: a killed consumer's messages come after ack-wait.
# bats test_tags=no-nats
@test "qpop: what died with its consumer is named, and no silent 1" {
	qpush q a b
	run -137 qpop -r 1 q sh -c 'kill -KILL $PPID'
	run -123 qpop -a -W 20 -r 1 q cat
	assert_eq "$output" b
	assert_eq "$stderr" 'qpop: message 0: not done after try 1: dead (tries)'
	dead_is '"tries":1'
	dead_is '"signal":9'
	qctl dead requeue -aq q
	run -137 qpop -r 1 q sh -c 'kill -KILL $PPID'
	qpush q c
	run -123 qpop -q -a -W 20 -r 1 q cat
	assert_eq "$stderr" ''
}

# Not on NATS: a killed consumer's messages come after ack-wait.
# bats test_tags=quick,no-nats
@test "qpop: a command that outlives its killed qpop keeps the message" {
	qpush q a
	mkfifo gate
	spawn qpop q sh -c 'trap "" TERM; echo $$ >pid; read x <gate'
	wait_until 10 test -s pid
	kill -KILL "$spawned"
	wait_status 137
	alive "$(cat pid)"
	run -1 qpop q true
	run -1 qpop -W 30ms q true
	assert_depth 1
	spawn qpop -W 20 q sh -c 'echo "$Q_ATTEMPT"'
	for i in 1 2 3; do nap; done
	alive "$spawned"
	echo >gate
	wait_status 0
	assert_file "$spawn_out" 2
	assert_depth 0
}

# Not on NATS: a killed consumer's messages come after ack-wait.
# bats test_tags=no-nats
@test "qpop: so does a child of the command" {
	qpush q a
	spawn qpop q sh -c 'trap "" TERM; (while [ ! -e go ]; do ./tick; done) &
	    echo $! >child; echo $$ >pid; wait'
	wait_until 10 test -s pid
	kill -KILL "$spawned" "$(cat pid)"
	wait_status 137
	run -1 qpop q true
	touch go
	run -0 qpop -W 20 q true
}

# Not on NATS: no order between keys, and keys may share a partition.
# bats test_tags=no-nats
@test "qpop: a stopped consumer keeps its messages, others go on" {
	printf '%s\n' a:1 a:2 b:1 b:2 c:1 | qpush -K : q
	spawn qpop -a q sh -c 'echo >up; while [ ! -e go ]; do ./tick; done
	    echo "$Q_KEY:$(cat)" >>log'
	wait_until 10 test -e up
	# Stopped in the middle of a sync it would hold up the others' syncs.
	wait_until 10 rests "$spawned"
	kill -STOP "$spawned"
	run -0 qpop -a q sh -c 'echo "$Q_KEY:$(cat)"'
	assert_eq "$output" $'b:1\nb:2\nc:1'
	run -1 qpop q true
	assert_depth 2
	touch go
	kill -CONT "$spawned"
	wait_status 0
	assert_file log $'a:1\na:2'
	assert_depth 0
}

@test "qpop: the keyboard stops it once no lock is held, and it goes on" {
	seq 50 | qpush q
	spawn env --default-signal=TSTP qpop -a -P 2 q ./tick
	for i in 1 2 3 4 5; do
		nap
		kill -TSTP "$spawned" || break
		wait_until 10 stopped_or_gone
		# Others push and pop meanwhile.
		qpush q more
		run -0 qpop q
		kill -CONT "$spawned" || break
	done
	wait_status 0
}

stopped_or_gone() {
	dead "$spawned" || grep -q '^State:.T' "/proc/$spawned/status"
}

# Not on NATS: a killed consumer's messages come after ack-wait.
# bats test_tags=no-nats
@test "qpop: a poison message that kills qpop each time is dead in the end" {
	qpush q poison
	for i in 1 2 3; do
		run -137 qpop -W 20 -r 3 q sh -c 'echo >>ran; kill -KILL $PPID'
	done
	# The last holder may still be going.
	wait_until 10 eval 'qpop -r 3 q sh -c "echo >>ran" || [ "$(qdepth q)" = 0 ]'
	assert_depth 0
	assert_eq "$(wc -l <ran)" 3
	dead_is '"tries":3'
}

# Not on NATS: a server does not tell who has a message, nor takes it away.
# bats test_tags=no-nats
@test "qpop: a claim ended by qctl: the ack changes nothing, and it is told" {
	qpush q a
	mkfifo gate
	spawn qpop q sh -c 'echo "$Q_SEQ" >seq; read x <gate'
	wait_until 10 test -s seq
	qctl nack --force q "$(cat seq)"
	echo >gate
	wait_until 10 dead "$spawned"
	grep -q 'taken away' "$spawn_err"
	# It waits again: that is no success.
	wait_status 123
	assert_depth 1
}

# Not on NATS: the disk is the server's.
# bats test_tags=quick,no-nats
@test "qpop: a try is made durable while its command runs; 74 if not" {
	qpush q a b
	mkfifo gate
	spawn env DSUTILS_FAULT=sync:1+:EIO \
	    qpop -f q sh -c 'echo >>up; read x <gate'
	wait_until 10 test -e up
	wait_until 10 grep -q 'Input/output error' "$spawn_err"
	alive "$spawned"
	echo >gate
	wait_status 74
	assert_file up ''
}

# Not on NATS: the disk is the server's.
# bats test_tags=no-nats
@test "qpop: -m that cannot be made durable delivers nothing: 74" {
	qpush q a
	run -74 env DSUTILS_FAULT=sync:1+:EIO qpop -m q
	assert_eq "$output" ''
	qpush q b
	run -74 env DSUTILS_FAULT=sync:1+:EIO qpop -m q touch ran
	[ ! -e ran ]
}

# Not on NATS: the disk is the server's.
# bats test_tags=no-nats
@test "qpop: a damaged message is skipped and told, the others are run" {
	qpush q aaaa bbbb cccc
	# They were taken once, so that their places are known.
	run -123 qpop -n 3 -B 0 -P 3 q false
	at=$(cat q/log/* | grep -abo bbbb | cut -d : -f 1)
	printf X | dd of="$(ls q/log/*)" bs=1 seek="$at" conv=notrunc 2>dd.err
	run -0 qpop -a -r 0 q sh -c 'cat; echo'
	assert_eq "$output" $'aaaa\ncccc'
	assert_match "$stderr" 'message [0-9]+ is damaged and was skipped'
	run -1 qpop -a -r 0 q cat
	no_dead
	run -1 qctl verify q
}

# --- order per key ----------------------------------------------------------------------------

# Not on NATS: no order between keys, and keys may share a partition.
# bats test_tags=quick,no-nats
@test "qpop: a failing message holds back its key, and nobody else's" {
	printf '%s\n' a:1 b:1 a:2 b:2 c:1 | qpush -K : q
	run -123 qpop -a -B 1h q sh -c 'm=$(cat); echo "$Q_KEY$m"
	    [ "$Q_KEY$m" != a1 ]'
	assert_eq "$output" $'a1\nb1\nb2\nc1'
	assert_depth 2
}

# Not on NATS: a requeued message is the last of its key.
# bats test_tags=quick,no-nats
@test "qpop: a dead message frees its key; requeued it goes first" {
	printf '%s\n' a:1 a:2 a:3 | qpush -K : q
	run -123 qpop -n 2 -q q sh -c 'm=$(cat); echo "$m"; [ "$m" != 1 ] || exit 65'
	assert_eq "$output" $'1\n2'
	qctl dead requeue -aq q
	run -0 qpop -a q sh -c 'echo "$(cat) $Q_ATTEMPT"'
	assert_eq "$output" $'1 1\n3 1'
}

# Every run appends "begin KEY N", then "end KEY N ok|failed" to its log with
# the time; per key the runs must not overlap, and go through 1..n in order,
# each again until it is ok.
judge() {
	sort -n "$@" | awk -v n="$N" '
	    $2 == "begin" {
		if (busy[$3] != "") {
			print "overlap of " $3 ": " busy[$3] " and " $4; bad = 1
		}
		if ($4 != done[$3] + 1) {
			print $3 ": " $4 " after " done[$3] + 0; bad = 1
		}
		busy[$3] = $4; runs++
	    }
	    $2 == "end" {
		if (busy[$3] != $4) {
			print "end of " $3 " " $4 " without begin"; bad = 1
		}
		busy[$3] = ""
		if ($5 == "ok") done[$3] = $4
	    }
	    END {
		for (k in done) {
			keys++
			if (done[k] != n) { print k ": up to " done[k]; bad = 1 }
		}
		print runs " runs of " keys " keys"
		exit bad || keys != 16
	    }'
}

work_script() {
	cat >work <<-'EOF'
	#!/bin/bash
	read -r n
	printf '%s begin %s %s\n' "${EPOCHREALTIME/./}" "$Q_KEY" "$n" >>"log.$1.$Q_SLOT"
	s=ok rc=0
	(( (RANDOM ^ $$) % 5 )) || { s=failed rc=1; }
	printf '%s end %s %s %s\n' "${EPOCHREALTIME/./}" "$Q_KEY" "$n" "$s" >>"log.$1.$Q_SLOT"
	exit "$rc"
	EOF
	chmod +x work
}

@test "qpop: 8 consumers, 16 keys, random failures: order and no overlap" {
	work_script
	N=12
	for n in $(seq "$N"); do
		for k in $(seq 16); do echo "key$k:$n"; done
	done | qpush -K : q
	qctl close q
	pids=()
	for c in 1 2 3 4 5 6 7 8; do
		qpop -f -r 0 -B 1ms q ./work "$c" 2>"err.$c" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		rc=0
		wait "$pid" || rc=$?
		[ "$rc" -eq 0 ] || [ "$rc" -eq 123 ]
	done
	run -0 judge log.*
	assert_depth 0
}

# Not on NATS: a killed consumer's messages come after ack-wait.
# bats test_tags=no-nats
@test "qpop: the same with -P, and consumers killed meanwhile" {
	work_script
	N=12
	for n in $(seq "$N"); do
		for k in $(seq 16); do echo "key$k:$n"; done
	done | qpush -K : q
	seed=${SEED:-$RANDOM}
	echo "seed $seed"
	RANDOM=$seed
	consumer() { spawn qpop -f -P 4 -r 0 -B 1ms q ./work "$1"; }
	pids=()
	for c in 1 2; do consumer "$c"; pids+=("$spawned"); done
	for c in $(seq 3 12); do
		for ((i = RANDOM % 10; i >= 0; i--)); do nap; done
		v=$((RANDOM % 2))
		kill -KILL "${pids[v]}"
		consumer "$c"
		pids[v]=$spawned
	done
	wait_until 20 eval '[ "$(qdepth q)" = 0 ]'
	# While it starts, TERM kills it, even if a lock defers that for a moment.
	heeds_term() { grep -qs ^sigmask: "/proc/$1"/fdinfo/*; }	# a signalfd
	for p in "${pids[@]}"; do
		wait_until 20 heeds_term "$p"
		kill -TERM "$p"
		wait_status 0 "$p"
	done
	# A killed command may have begun without an end: it had its TERM.
	sort -n log.* | awk '
	    $2 == "begin" {
		if ($4 > done[$3] + 1) { print $3 ": " $4 " after " done[$3]; bad = 1 }
		if ($4 < done[$3]) { print $3 ": back to " $4; bad = 1 }
	    }
	    $2 == "end" && $5 == "ok" { done[$3] = $4 }
	    END {
		for (k in done)
			if (done[k] != '"$N"') { print k " ends at " done[k]; bad = 1 }
		exit bad
	    }'
}

# Not on NATS: no delay (-D) on a server.
# bats test_tags=slow,no-nats
@test "qpop: 100,000 blocked and delayed messages cost a pop nothing" {
	pops() {
		strace -f -c -o "$1" qpop -n 50 -g main q true
		awk '$NF == "total" { print $(NF - 1) == "" ? $3 : $4 }' "$1"
	}
	qpush q first
	seq 60 | qpush q
	qpop q true
	few=$(pops few)
	qpush -D 1h -k busy q head
	seq 50000 | qpush -k busy q
	seq 50000 | qpush -D 1h q
	seq 120 | qpush q
	qpop -n 12 q true		# passes what is blocked, once
	many=$(pops many)
	echo "system calls of 50 pops: $few, then $many"
	[ "$many" -le $((few * 2)) ]
	run -0 qpop q cat
}
