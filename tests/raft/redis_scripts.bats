#!/usr/bin/env bats
# EVAL, and the process that it runs in; raft-redis(7).

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/redis

lua() { says "${at:-1}" "EVAL \"$1\" ${2:-0}"; }
runner() { pgrep -P "${node_pid[1]}" -x raftnode-lua; }

# Begin a script at n1 whose process is stopped, once its keys have been copied.
held_script() {
	local before
	assert_eq "$(lua 'return 1')" :1
	kill -STOP "$(runner)"
	before=$(info 1 connected_clients)
	spawn lua "$@"
	arrived() { [ "$(info 1 connected_clients)" -gt "$before" ]; }
	wait_until 30 arrived
}

# bats test_tags=timed
@test "EVAL: 120 clients at three nodes count on one key, and none fails" {
	calm_cluster 3
	run -0 "${python[@]}" "$clients/cases.py" counter
	# No node takes a result for the word of the leader, and sends the script again.
	assert_eq "$(at=2 lua "redis.call('incr','n') return {err='NOTLEADER a'}")" \
	    '-NOTLEADER a'
	assert_eq "$(raftctl get n)" 241
	wait_until 30 agreed
}

@test "EVAL: plain writes to its key do not starve a script" {
	calm_cluster 1
	run -0 "${python[@]}" "$clients/cases.py" busy_key
}

# bats test_tags=quick
@test "EVAL: a script that only reads runs again if its key has changed" {
	calm_cluster 1
	raftctl put a old
	held_script "return redis.call('get','a')" '1 a'
	raftctl put a new
	kill -CONT "$(runner)"
	wait_status 0
	assert_file "$spawn_out" '$3 new'
}

# bats test_tags=quick,timed
@test "EVAL: a script with an unknown outcome does not run again" {
	calm_cluster 2
	wait_until 30 raftctl -q transfer n1
	assert_eq "$(lua 'return 1')" :1
	node_kill STOP 2
	assert_match "$(lua "return redis.call('incr','n')" '1 n')" ^-UNKNOWN
	node_kill CONT 2
	assert_eq "$(raftctl -W 30 get n)" 1
}

# The node is stopped meanwhile, or on a busy machine it would give up first.
@test "EVAL: an endless script ends after a processor second" {
	local stat
	calm_cluster 1
	assert_eq "$(lua 'return 1')" :1
	stat=/proc/$(runner)/stat
	spawn lua "redis.call('set','a',1) \
	    while 1 do pcall(function() while 1 do end end) end" '1 a'
	has_ended() { ! grep -s ') [^Z] ' "$stat"; }
	has_begun() { has_ended || awk '{ exit $14 < 5 }' "$stat"; }
	wait_until 30 has_begun
	node_kill STOP 1
	wait_until 120 has_ended
	node_kill CONT 1
	wait_status 0
	assert_file "$spawn_out" \
	    '-ERR the script ran for more than 1 second; nothing was written'
	assert_eq "$(lua "return redis.call('exists','a')")" :0
}

@test "EVAL: a script at a limit writes nothing, and the next one runs" {
	stopped() { assert_match "$(lua "redis.call('set','a',1) $1" '1 a')" "$2"; }
	calm_cluster 1
	stopped "local s = 'x' while 1 do pcall(function() s = s .. s end) end" '64 MiB'
	stopped "local t = {('x'):rep(1e5)} t[2] = t t[3] = t return t" 'at most 16 MiB'
	stopped "for i = 1, 1e4 do redis.call('incr','a') end" '10000 commands'
	# shellcheck disable=SC2046	# words
	assert_eq "$(says 1 "MSET $(printf '%d x ' $(seq 100))")" +OK
	stopped "local i = 1 while redis.call('get',i) do i = i + 1 end" '^-BUSY in 100 runs'
	assert_eq "$(lua "return redis.call('exists','a')")" :0
}

@test "EVAL: does not report a write that its transaction would skip" {
	after_mib() {
		lua "for i = 1, $1 do redis.call('getex','big') end $2" '2 a big'
	}
	calm_cluster 1
	assert_eq "$(says 1 'SETRANGE big 1048575 x' 'SET a 1')" ':1048576 +OK'
	assert_match "$(after_mib 16 "return redis.call('getdel','a')")" '^-TOOBIG'
	assert_eq "$(after_mib 15 "return redis.call('getdel','a')")" '$1 1'
	assert_eq "$(after_mib 15 "return redis.call('exists','a')")" :0
}

@test "EVAL: a script has only what is allowed, and leaves nothing to the next" {
	local word
	calm_cluster 1
	for word in os io debug require package load loadstring loadfile dofile getfenv \
	    setfenv newproxy collectgarbage _G; do
		assert_match "$(lua "return $word")" "nonexistent global variable '$word'"
	done
	for word in "'keys','*'" "'scan',0" "'dbsize'" "'member','list'" "'getrev','a'" \
	    "'set','a',1,'ifrev',0"; do
		assert_match "$(lua "return redis.call($word)")" 'not allowed in a script'
	done
	for word in 'x = 1' 'redis.call = 1' "rawset(math,'x',1)" "getmetatable('').x = 1" \
	    "(''):dump()" 'unpack({}, 0, 2^31 - 1)' 'return (' 'error()'; do
		assert_match "$(lua "$word")" '^-ERR (user_script|raftnode|the script failed)'
	done
	assert_match "$(lua '\x1bLua')" 'not bytecode'
	assert_match "$(lua 'return 1' '2 a')" '^-ERR the number of keys'
	assert_eq "$(lua "return {ok = ARGV[1]}" '0 "a\r\n:1"')" '+a  :1'
	assert_eq "$(lua "return redis.call('time')[1] + 0 >= $EPOCHSECONDS")" :1
}

@test "EVAL: its process is confined, and starts after the program was replaced" {
	local pid
	cp "$DSUTILS_BIN/raftnode" .
	PATH=$PWD:$PATH calm_cluster 1
	rm raftnode
	cp /bin/false raftnode
	assert_eq "$(lua 'return 1')" :1
	pid=$(runner)
	assert_eq "$(ls "/proc/$pid/fd")" 0
	assert_match "$(cat "/proc/$pid/status")" $'NoNewPrivs:\t1\nSeccomp:\t2'
	run -1 grep RAFT_DIR "/proc/$pid/environ"
	kill -TERM "$pid"
	assert_eq "$(lua 'return 2') $(runner)" ":2 $pid"
	node_kill KILL 1
	wait_until 30 dead "$pid"
}

# Start n1 under a filter, as systemd does, with these calls of DENY.
filtered() {
	cat >filter.c <<-EOF
		#include <linux/prctl.h>
		#include <sys/socket.h>
		#include <errno.h>
		#include <seccomp.h>
		#include <unistd.h>
		#define DENY(call, op, first) seccomp_rule_add(c, SCMP_ACT_ERRNO(EINVAL), \
		    SCMP_SYS(call), 1, SCMP_A0(SCMP_CMP_##op, first));
		int main(int argc, char **argv) {
			scmp_filter_ctx c = seccomp_init(SCMP_ACT_ALLOW);
			$1
			return seccomp_load(c) || execvp(argv[1], argv + 1);
		}
	EOF
	${CC:-cc} -o filter filter.c -lseccomp
	spawn_ready ./filter raftnode -C raft -i 1
	raftctl -W 30 wait
}

@test "EVAL: works under another filter, and is refused without seccomp" {
	raftctl -q init -n 1
	filtered 'DENY(socket, GT, AF_INET6)'
	assert_eq "$(lua 'return 1')" :1
	stop "$spawned"
	filtered 'DENY(seccomp, GE, 0) DENY(prctl, EQ, PR_SET_SECCOMP)'
	assert_match "$(lua 'return 1')" '^-ERR .*cannot confine'
}

# bats test_tags=slow
@test "EVAL: a process that stands still is replaced" {
	calm_cluster 1
	held_script 'return 2'
	wait_until 30 grep -q 'has failed; nothing was written' "$spawn_out"
	assert_eq "$(lua 'return 3')" :3
}
