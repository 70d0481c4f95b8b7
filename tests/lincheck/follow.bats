#!/usr/bin/env bats
# What lincheck run shows while it runs, and after a signal.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal

CLIENT=$BATS_TEST_DIRNAME/scripted_client.pl
ROW='^[0-9:.]{12}  pause +n1 +[0-9.]+s +[0-9]+ +[0-9]+ +[0-9.]+s$'

# A net with one node that can be paused.
net() {
	export PARTSIM_NET=net
	spawn_ready partsim up -n 1
	spawn sleep 1000
	partsim node n1 pid "$spawned"
}

# attack workload code [option ...]: begin to pause the node again and again.
attack() {
	rm -f h h.log
	spawn env --default-signal lincheck run "$1" -n n1 -r 40 --nemesis pause \
	    --time 1h -o h --report page "${@:3}" "$CLIENT" n1 "$2"
}

has_rows() { [ "$(grep -cE "$ROW" "$2")" -ge "$1" ]; } 2>/dev/null

@test "follow: each fault is logged at once, and printed only with -v" {
	net
	attack set ''
	wait_until 30 has_rows 1 h.log
	assert_eq "$(cat "$spawn_out" "$spawn_err")" ''
	stop "$spawned"
	attack set '' -v
	wait_until 30 has_rows 2 "$spawn_err"
	assert_eq "$(grep -c '^time  .*recovery$' "$spawn_err")$(<"$spawn_out")" 1
}

@test "follow: a terminal shows the faults once, and does not obey a file's name" {
	net
	printf '1\t2\ta\tcas\t-\t- 1\t-\tok\n' >$'a\e[2J'
	terminal
	keys "lincheck run set -n n1 -r 40 --nemesis pause -o \$'h\\\\e[2J' $CLIENT n1\r"
	sees 'pause +n1 .*history: h\\x1b\[2J'
	assert_eq "$(grep -c 'victims  *lasted' "$screen")" 1
	keys "lincheck run set -n n1 -r 40 --nemesis pause $CLIENT n1 >out\r"
	sees 'pause +n1 .*% '
	has_rows 1 out
	keys 'lincheck a* a*\r'
	sees 'linearizable.a\\x1b\[2J'
}

@test "follow: a stale register is announced once, and the run goes on" {
	net
	attack register 'return "ok" if !$writes && $log =~ /resume/' -v
	wait_until 30 grep -q 'h: not-linearizable (.*) at .*goes on' "$spawn_err"
	wait_until 30 has_rows $(($(grep -cE "$ROW" "$spawn_err") + 2)) "$spawn_err"
	assert_eq "$(grep -c not-linearizable "$spawn_err")$(<"$spawn_out")" 1
	grep not-linearizable h.log
	kill -INT "$spawned"
	wait_status 130
	grep '<p>h: not-linearizable' page
}

@test "follow: a value whose write is still open is no violation" {
	net
	# One client stores a value that the others read, and never answers.
	cat >client <<-'END'
		while read -r f key n; do
			if [ $f = read ]; then echo ok $(cat $key 2>/dev/null)
			elif mkdir first; then echo $n >new; mv new $key; : >$key.open; read -r _
			elif [ -e $key.open ] || [ ! -e *.open ]; then echo fail
			else flock . sh -c "echo $n >new; mv new $key"; echo ok; fi
		done >&3
	END
	spawn lincheck run register -n n1 -r 40 -T 1h -v --nemesis pause --time 1h \
	    -o h sh client
	wait_until 30 has_rows 3 "$spawn_err"
	key=$(echo *.open)
	grep -P "\tread\t${key%.open}\t-\t\d+\tok" h
	run -1 grep linearizable "$spawn_err"
}

@test "follow: a signal leaves a report that calls no item lost" {
	net
	for signal in INT:130 TERM:143; do
		attack set 'return "ok" if !$writes' -c linearizable
		wait_until 30 has_rows 1 h.log
		kill "-${signal%:*}" "$spawned"
		wait_status "${signal#*:}"
		assert_eq "$(<"$spawn_out")" ''
		assert_match "$(<page)" 'unknown \(the run was interrupted\).*"fault".*pause +n1 .*</html>'
		run -1 grep -w lost page
	done
}

# bats test_tags=timed
@test "follow: after a signal, the report does not wait for the clients" {
	# The client reports what it finds when it is told to end.
	cat >client <<-'END'
		trap 'cp page seen; exit' TERM
		read -r _
		tail -f /dev/null & : >waiting
		wait
	END
	spawn lincheck run set -P 1 -T 1h --time 1h -o h --report page sh client
	wait_until 30 test -e waiting
	kill -TERM "$spawned"
	wait_status 143
	assert_match "$(<seen)" 'the run was interrupted.*</html>'
	assert_match "$(tail -n 1 h)" 'add.*info$'
}

@test "follow: a holder that is being stopped is no second holder in the report" {
	# The first holder frees the lock and leaves, but is slow to end.  It is
	# killed a second later, so it first waits for the other client.
	cat >client <<-'END'
		trap '' TERM
		read -r _
		if mkdir first; then exec 4>freed; echo ok >&3; exec 3>&- 4>&-; exec tail -f /dev/null; fi
		read -r _ <freed
		echo ok >&3
		read -r _
		kill $PPID
	END
	mkfifo freed
	run -143 lincheck run lock -P 2 -r 10 -T 1h --time 1h -o h --report page sh client
	grep 'verdict: unknown (the run was interrupted)' page
}

@test "follow: after a signal, the report of a long run shows its end" {
	spawn lincheck run register -P 1 -r 0 --time 1h -o h --report page \
	    perl -e 'open(ANSWERS, ">&=3"); syswrite(ANSWERS, "ok " . "7" x 99999 . "\n") while <STDIN>'
	is_long() { [ "$(stat -c %s h)" -gt $((17 << 20)) ]; } 2>/dev/null
	wait_until 30 is_long
	kill -TERM "$spawned"
	wait_status 143
	grep 'verdict: unknown (.*only the end of its long history)' page
}
