#!/usr/bin/env bats
# shellcheck disable=SC2016,SC2154	# inner shells expand; bats sets stderr
# The recipe of dsqueue-pipe(7) for store and forward, with a real sshd on a
# host of partsim.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

setup() {
	setup_test
	need_programs qpush qpop qctl qdepth partsim
	command -v ssh >/dev/null || skip 'ssh is missing'
	need_hosts
	peers=$("$REPO/tests/support/peers.sh" openssh-server)
	configure_ssh
	sed -n '/^... file: forward$/,/^.Ed/{ s/\\e/\\/; /^\./!p; }' \
	    "$REPO/man/dsqueue-pipe.7" >forward
	chmod +x forward
	recipe=$(sed -n 's/^.Dl \(qpop .*forward\)$/\1/p' \
	    "$REPO/man/dsqueue-pipe.7")
	export peers recipe
}

# The account "tester" has its home here.  ssh reads no file of the machine.
configure_ssh() {
	local part program
	ssh-keygen -q -t ed25519 -N '' -f key
	echo "tester:x:1000:1000::$PWD:/bin/sh" >passwd
	echo "host $(<key.pub)" >known_hosts
	printf '%s\n' 'Port 2222' "IdentityFile $PWD/key" 'IdentityAgent none' \
	    "UserKnownHostsFile $PWD/known_hosts" 'HostKeyAlias host' \
	    'KexAlgorithms curve25519-sha256' >ssh_config
	printf '%s\n' 'Port 2222' "HostKey $PWD/key" 'AuthorizedKeysFile key.pub' \
	    'StrictModes no' 'PidFile none' \
	    "SetEnv PATH=$PWD/bin:$PATH ASAN_OPTIONS=$ASAN_OPTIONS" >sshd_config
	# Since version 9.8, sshd consists of several programs.
	for part in Session Auth; do
		program=$peers/../root/usr/lib/openssh/sshd-${part,}
		[ ! -x "$program" ] || echo "Sshd${part}Path $program" >>sshd_config
	done
	mkdir bin
	printf '#!/bin/sh\nexec %s -F ssh_config "$@"\n' "$(command -v ssh)" >bin/ssh
	chmod +x bin/ssh
}

start_sshd() {
	partsim -q start host "$peers/sshd" -D -e -f "$PWD/sshd_config"
	partsim -q wait port host 2222
}

# Run the script of standard input as "tester", on a net with the node "host".
on_net() {
	{ declare -f start_sshd nap; echo "poll=$poll"; cat; } >steps
	PATH=$PWD/bin:$PATH unshare -rm sh -ec '
	    mount --bind passwd /etc/passwd
	    exec unshare --user --map-user=1000 --map-group=1000 \
	        partsim run -q --hosts -n host bash -e steps' </dev/null
}

@test "ssh: a plain pipe loses its messages, and the recipe keeps them" {
	seq 100 | qpush piped
	seq 100 | qpush outbox
	qpush -k key outbox a b c
	qctl set outbox backoff=50ms tries=2
	qctl close outbox
	: >errors
	run -0 on_net <<-'END'
	qpop -a piped | { qctl wait piped; ssh host qpush inbox; } ||
	    echo "ssh: $?"
	$recipe 2>errors &
	until [ "$(grep -c refused errors)" -gt 2 ]; do kill -0 $!; nap; done
	qdepth outbox
	start_sshd
	wait $!
	END
	assert_eq "${lines[*]}" 'ssh: 255 103'
	assert_eq "$(qdepth piped) $(qdepth outbox)" '0 0'
	qpop -a inbox >got
	assert_eq "$(grep '[0-9]' got | sort -n)" "$(seq 100)"
	assert_eq "$(grep '[a-z]' got | xargs)" 'a b c'
}

@test "ssh: only the refused message of a batch becomes a dead letter" {
	qctl create inbox max-message=8
	qctl create outbox backoff=1ms tries=2
	qpush outbox 1 'far too long' 2
	qctl close outbox
	run -123 on_net <<<'start_sshd; $recipe'
	assert_eq "$(qpop -a inbox | sort | xargs)" '1 2'
	assert_eq "$(qctl dead requeue -a outbox) $(qpop outbox)" '1 far too long'
}

@test "ssh: a lost answer repeats only the messages without an id" {
	qctl create outbox backoff=1ms
	qpush -i 7 outbox named
	qpush outbox plain
	qctl close outbox
	# The first qpush on the host stores its batch, but never ends.
	cat >bin/qpush <<-END
	#!/bin/sh
	"$DSUTILS_BIN/qpush" "\$@" || exit
	! mkdir stored 2>/dev/null || exec tail -f /dev/null
	END
	chmod +x bin/qpush
	run -0 on_net <<-'END'
	start_sshd
	$recipe &
	until [ -e stored ]; do kill -0 $!; nap; done
	partsim -q kill host
	partsim -q restart host
	wait $!
	END
	assert_eq "$(qpop -a inbox | sort | xargs)" 'named plain plain'
}
