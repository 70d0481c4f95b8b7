#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# raftnode --users.  tests/unit/raft_command_test.c tries every command.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/tls

setup() {
	setup_raft
	PATH=$PATH:$("$REPO/tests/support/peers.sh" redis-tools)
	free_ports 1
	printf '%s\n' 'web read pw-web' 'app write pw-app' 'ops admin pw-ops' >users
	for name in web app ops default; do echo "pw-$name" >"$name"; done
	listen=(-a "tcp:127.0.0.1:$port" --users users)
	remote=(raftctl -W 30 -C "tcp:127.0.0.1:$port")
}

as() { "${remote[@]}" --user "$1" --password-file "$1" "${@:2}"; }

# The first word of each line that answers these requests.
answers() {
	printf '%s\r\n' "$@" | socat -t 30 - "TCP:127.0.0.1:$port" |
	    tr -d '\r' | cut -d ' ' -f 1 | paste -sd ' '
}

# bats test_tags=timed
@test "users: a follower grants each role its own rights, and no more" {
	raftctl -q init -n 2
	node_start 1 -e 1s
	node_start 2 -e 1s "${listen[@]}" --password-file default
	wait_until 30 leveled
	wait_until 30 raftctl -q transfer 1
	as app put k v
	as app lock l true
	RAFT_USER=web RAFT_PASSWORD_FILE=web "${remote[@]}" status
	as web member
	as web dump >backup
	run -77 as web put k w
	assert_match "$stderr" 'user web has the role read, but SET needs write'
	run -77 as web lock l true
	run -77 as app member remove n1
	run -77 as app transfer n2
	run -77 as app snapshot
	as ops snapshot
	"${remote[@]}" --password-file default snapshot
	run -0 redis-cli -u "redis://web:pw-web@127.0.0.1:$port" GET k
	assert_eq "$output" v
	assert_eq "$(answers 'GET k' 'AUTH ops pw-web' 'AUTH pw-ops' 'AUTH x ""' \
	    'AUTH web pw-web' MULTI 'DEL k' EXEC 'EVAL "return 1" 0')" \
	    '-NOAUTH -WRONGPASS -WRONGPASS -WRONGPASS +OK +OK -NOPERM -EXECABORT -NOPERM'
	assert_match "$(answers 'HELLO 3 AUTH app pw-app' 'INCR n' \
	    "EVAL \"redis.call('RECOVERED')\" 0" 'AUTH web pw-web' 'INCR n')" \
	    ':1 -ERR \+OK -NOPERM$'
	assert_match "$(printf 'AUTH web pw-web\nINCR n\n' | talk 2)" :2
	as app del k n
	run -77 as app load <backup
	as ops load <backup
	run -1 grep -r pw- raft "${node_err[@]}"
}

@test "users: a missing or damaged file stops the start, and says where" {
	local line
	raftctl -q init -n 1
	run -66 raftnode -i 1 --users none
	run -65 raftnode -i 1 --users <(cat users)
	for line in 'bob secret read' 'bob read' 'ann write secret' \
	    'default read secret' "bob read $(printf %0511d 0)"; do
		printf 'ann read x\n%s\n' "$line" >bad
		run -65 raftnode -i 1 --users bad
		assert_match "$stderr" 'bad: line 2: '
		[[ $stderr != *secret* ]]
	done
	raftctl -q -C plain init --plain "n1=tcp:127.0.0.1:$port"
	run -78 raftnode -C plain -i 1 --users users
}

# bats test_tags=quick
@test "users: an empty file admits nobody, and one from Windows is read" {
	: >users
	cluster 1 "${listen[@]}"
	assert_eq "$(answers 'AUTH ""' 'AUTH default ""' 'AUTH "" ""' 'HELLO 3' PING)" \
	    '-WRONGPASS -WRONGPASS -WRONGPASS -NOAUTH -NOAUTH'
	printf '\xef\xbb\xbf# staff\r\n\r\nann\tread  two #words \r\n' >users
	reload 1
	assert_eq "$(answers 'AUTH ann "two #words"' PING)" '+OK +PONG'
}

# bats test_tags=quick
@test "users: SIGHUP ends withdrawn access only, and a damaged file ends none" {
	local watcher queued stays changed
	echo 'bob read old' >>users
	cluster 1 "${listen[@]}"
	exec {queued}<>"/dev/tcp/127.0.0.1/$port" {stays}<>"/dev/tcp/127.0.0.1/$port" \
	    {changed}<>"/dev/tcp/127.0.0.1/$port"
	printf '%s\n' 'AUTH app pw-app' 'TAIL 1 600000' MULTI 'SET k stolen' >&$queued
	printf '%s\n' 'AUTH ops pw-ops' 'RWATCH k 0 600000' QUIT >&$stays
	printf '%s\n' 'AUTH bob old' 'RWATCH k 0 600000' >&$changed
	spawn "${remote[@]}" --user web --password-file web watch k
	watcher=$spawn_out
	all_wait() { [ "$(info 1 waiting)" = 4 ]; }
	wait_until 30 all_wait
	echo junk >users
	reload 1
	logged 1 'reload_failed .*users: line 1'
	wait_until 30 all_wait
	as web wait
	printf '%s\n' 'app read pw-app' 'bob read new' 'ops admin pw-ops' >users
	reload 1
	raftctl put k news
	wait_status 77
	[ ! -s "$watcher" ]
	assert_eq "$(cat <&$queued)" $'+OK\r'
	assert_eq "$(cat <&$changed)" $'+OK\r'
	assert_match "$(cat <&$stays)" news
	run -77 as app put k v
}

@test "users: SIGHUP cannot open the port for nodes to callers without a key" {
	raftctl -q init "n1=tcp:127.0.0.1:$port"
	node_start 1 --users users
	echo plain >>raft/n1/data/peer-keys
	reload 1
	assert_eq "$(info 1 peer_plain)" 0
	logged 1 'reload_failed .*--users'
}
