#!/usr/bin/env bats
# Time limits, ^C and ^Z: the same checks for every user of lib/proc/job.h.
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal
load ../support/raft

is_suspended() { grep -q '^State:.T' "/proc/$1/status"; }
is_running() { ! is_suspended "$1"; }

# obeys_keys PROGRAM: ^Z suspends it with its command, fg continues both, and ^C
# ends both.  timeout(1) moves the command into a process group of its own.
obeys_keys() {
	local wrapper
	mkfifo never
	echo 'echo $$ >pid; echo "is up"; exec cat never' >client
	terminal
	for wrapper in '' 'timeout 100'; do
		keys "$1 $wrapper sh client\r"
		sees 'is up'
		for _ in 1 2; do
			keys '\032'
			sees 'Stopped.*% '
			wait_until 10 is_suspended "$(<pid)"
			keys 'fg\r'
			wait_until 10 is_running "$(<pid)"
		done
		keys '\003'
		sees '% '
		keys 'echo st$?\r'
		sees st130
		wait_until 10 dead "$(<pid)"
	done
}

# reports_terminal PROGRAM: it says when its command cannot have the terminal.
reports_terminal() {
	keys "$1 sh -c 'echo \$\$ >pid; read a </dev/tty' &\r"
	sees 'stopped, because it wants the terminal'
	kill -KILL "$(<pid)"
	keys 'wait; echo st$?\r'
	sees st0
}

# follows_stop PROGRAM: the shell gets the terminal back from a command that
# suspends itself with SIGSTOP.
follows_stop() {
	keys "$1 sh -c 'kill -STOP \$\$'\r"
	sees 'Stopped.*% '
	keys 'fg; echo st$?\r'
	sees st0
}

shares_terminal() {
	obeys_keys "$1"
	reports_terminal "$1"
}

# ends_all_processes PROGRAM ...: its time limit ends clients that ignore TERM:
# behind a wrapper, in another process group, and without a parent.
ends_all_processes() {
	local pid
	mkfifo never
	echo 'trap "" TERM; echo $$ >>pids; exec cat never' >client
	cat >wrapper <<-'EOF'
	(setsid sh client >/dev/null 2>&1 &)
	timeout 100 sh client &
	read -r message
	sh client
	exit
	EOF
	run "$@" sh wrapper </dev/null
	[ "$(wc -l <pids)" -ge 3 ]
	for pid in $(<pids); do
		dead "$pid"
	done
}

@test "jobs: qpop -x shares the terminal with its command" {
	qpush q a
	shares_terminal 'qpop -x q'
	qpush q b
	follows_stop 'qpop -x q'
}

@test "jobs: lincheck record shares the terminal with its command" {
	shares_terminal 'lincheck record -o history read k -'
	follows_stop 'lincheck record -o history read k -'
}

@test "jobs: partsim run shares the terminal with its command" {
	shares_terminal 'partsim -C net run -n 1'
	follows_stop 'partsim -C net run -n 1'
}

@test "jobs: raftctl watch shares the terminal with its command" {
	setup_raft
	cluster 1
	shares_terminal 'raftctl watch -n 1 k'
}

# bats test_tags=timed
@test "jobs: qpop -T ends all processes of a command" {
	qpush q a
	ends_all_processes qpop -T 2s --results out q
	assert_file out/0/status '143 time limit'
}

# bats test_tags=timed
@test "jobs: qpop -T ends all processes of a worker" {
	qpush q a
	ends_all_processes qpop -T 2s --worker q
	assert_eq "$status" 123
}

# bats test_tags=timed
@test "jobs: lincheck record -W ends all processes of its command" {
	ends_all_processes lincheck record -W 2s -o history read k -
	assert_eq "$status" 79
}

# bats test_tags=timed
@test "jobs: lincheck run -T ends all processes of a client" {
	ends_all_processes lincheck run register -P 1 -T 2s --time 1s --settle 1s
}

# bats test_tags=timed
@test "jobs: cap-demo probe --timeout ends all processes of a command" {
	probe() {
		cap-demo probe -C net --timeout 2s --node n1=a --node n2=b \
		    --get "$* {key}" --put "$* {key} {value}"
	}
	spawn_ready partsim -C net up -n 2
	ends_all_processes probe
	assert_eq "$status" 2
}

# stays_in_charge PROGRAM: its command is in the background and gets no keys, but
# ^Z and fg work, and repeated ^C ends both.
stays_in_charge() {
	local parent
	mkfifo never
	echo 'echo $PPID >parent; echo $$ >pid; exec cat never' >client
	terminal
	keys "$1 sh client\r"
	wait_until 10 test -s pid
	parent=$(<parent)
	keys '\032'
	sees 'Stopped.*% '
	is_running "$(<pid)"
	keys 'fg\r'
	wait_until 10 is_running "$parent"
	wait_until 10 eval 'keys "\003"; dead "$parent"'
	wait_until 10 dead "$(<pid)"
}

@test "jobs: qpop --worker takes the keys for its workers" {
	qpush q a
	stays_in_charge 'qpop --worker q'
}

@test "jobs: lincheck run takes the keys for its clients" {
	stays_in_charge 'lincheck run register -P 1 -T 1m --time 1m'
}
