#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# The key between nodes, and their addresses.  Machine K is the directory mK.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/tls

setup() {
	setup_raft
	free_ports 3
}

start() {
	spawn_ready env RAFT_DIR="m$1" raftnode -i "$@"
	node_pid[$1]=$spawned node_err[$1]=$spawn_err
}

# Two machines, of which the first runs.  The arguments are for init.
pair() {
	raftctl -q -C m1 init "$@" "n1=tcp:localhost:$port" \
	    "n2=tcp:${second-localhost}:$((port + 1))"
	mkdir m2
	mv m1/n2 m2
	start 1 --bind "tcp:127.0.0.1:$port"
}

ask_first() { raftctl -C m2 -i 1 -c stale -W 30 "$@" get k; }

@test "keys: each init makes another, which no answer, log or dump has" {
	local key
	pair
	start 2 -v
	raftctl -C other init -n 1
	key=$(<m1/n1/data/peer-keys)
	assert_match "$key" '^[0-9a-f]{64}$'
	assert_eq "$(stat -c %a m2/n2/data/peer-keys)" 600
	raftctl -C m1 -W 30 put k v
	{ raftctl -C m1 -W 30 dump; RAFT_DIR=m1 raftctl_info 1; } >said
	run -1 grep -r "${key:0:16}" said "${node_err[@]}" m1/n1/data/log other
}

# bats test_tags=quick,timed
@test "keys: a wrong key and no key are refused, and the log says so once" {
	local begin
	pair
	run -1 ask_first
	openssl rand -hex 32 >m2/n2/data/peer-keys
	begin=$SECONDS
	for i in {1..10}; do run -77 ask_first; done
	assert_match "$stderr" 'wrong key'
	logged 1 'peer_refused why="wrong key.* address=127.0.0.1'
	[ "$(grep -c 'wrong key' "${node_err[1]}")" -le $(((SECONDS - begin) / 10 + 1)) ]
	echo plain >m2/n2/data/peer-keys
	hung_up() { run -69 ask_first -W 0 && [[ $stderr = *'only one side may have a key'* ]]; }
	wait_until 30 hung_up
	logged 1 'the caller is plain, and this node needs a key'
	# A node with a key does not fall back to plain either.
	start 2
	logged 1 'call_failed why="wrong key'
	run -69 raftctl -C m1 -W 0.2 get k
}

@test "keys: the handshake is TLS 1.3 with a key exchange, and needs the secret" {
	local key name
	pair
	key=$(<m1/n1/data/peer-keys)
	name=$(perl -e 'print pack "H*", shift' "$key" | sha256sum | cut -c 1-16)
	echo plain >>m1/n1/data/peer-keys
	reload 1
	shake() {	# 48 bytes that are no hello make the node hang up
		printf %048d 0 | openssl s_client -connect "127.0.0.1:$port" -ign_eof \
		    -msg "$@"
	}
	run -0 shake -psk "$key" -psk_identity "$name" -allow_no_dhe_kex
	assert_match "$output" 'Reused, TLSv1.3'
	assert_match "$output" 'Temp Key|Negotiated TLS1.3 group: X'
	[[ $output != *NewSessionTicket* ]]
	run -1 shake -psk "$key" -psk_identity "$name" -tls1_2
	run -1 shake -psk "$(openssl rand -hex 32)" -psk_identity "$name"
	run -1 shake -psk "$(printf %064d 0)" -psk_identity plain
	run -1 shake
}

@test "keys: a listener that has only a certificate is told nothing" {
	certificate server
	spawn socat -u "OPENSSL-LISTEN:$((port + 1)),bind=127.0.0.1,fork,verify=0,\
cert=server.crt,key=server.key" STDOUT
	local heard=$spawn_out
	SSL_CERT_FILE=ca.crt pair
	logged 1 'call_failed .*has only a certificate'
	run -77 raftctl -C m1 -i 2 -W 30 put k v
	assert_match "$stderr" 'has only a certificate'
	[ ! -s "$heard" ]
}

@test "keys: a node that has had one needs a good file, and a reload keeps the last" {
	local key bad file=m1/n1/data/peer-keys
	pair --plain
	[ ! -e $file ]
	warns() { raftctl -C m1 status | grep 'n1 accepts plain'; }
	wait_until 30 warns
	key=$(openssl rand -hex 32)
	echo "$key" >m2/n2/data/peer-keys
	printf '# since May\r\n\r\n %s' "${key^^}" >$file
	reload 1
	run -1 warns
	rm $file
	reload 1
	logged 1 'reload_failed .*missing'
	run -1 ask_first
	stop "${node_pid[1]}"
	assert_eq "$(grep -c ' reloaded ' "${node_err[1]}")" 1
	run -78 raftnode -C m1 -i 1
	assert_match "$stderr" 'peer-keys: the key file is missing'
	for bad in '' "${key:1}" "${key}0" "plain\0$key" "$(yes "$key" | head -n 9)"; do
		printf %b "$bad" >$file
		run -78 raftnode -C m1 -i 1
		assert_match "$stderr" 'peer-keys: not 1 to 8 lines'
	done
}

@test "keys: add and recover carry the key on, and a new one locks a former member out" {
	local watcher
	raftctl -C m1 init "n1=tcp:localhost:$port"
	start 1
	raftctl -C m1 -W 30 member add "n2=tcp:localhost:$((port + 1))"
	mkdir m2
	mv m1/n2 m2
	raftctl -C m2 -W 30 put k v
	spawn raftctl -C m2 -W 30 watch -r 1
	watcher=$spawned
	wait_until 30 test -s "$spawn_out"
	run -0 raftctl -C m1 -W 30 member remove n2
	assert_match "$stderr" 'n2 keeps its access until you change the key, and any password'
	openssl rand -hex 32 | tee new >m1/n1/data/peer-keys
	reload 1
	wait_status 77 "$watcher"
	stop "${node_pid[1]}"
	raftctl -C m1 recover -y
	start 1
	cp -r m2/n2 m1
	sed -i "s/^cluster .*/$(grep '^cluster' m1/n1/data/cluster)/" m1/n2/data/cluster
	raftctl -C m1 -W 30 member add "n3=tcp:localhost:$((port + 2))"
	cmp new m1/n3/data/peer-keys
}

@test "keys: a thousand idle connections keep no peer out, and are closed" {
	local idle
	pair
	idlers "$port" 1000
	idle=$spawned
	start 2
	raftctl -C m2 -W 30 put k v
	logged 1 'peer_refused why=too_many'
	[ "$(find "/proc/${node_pid[1]}/fd" | wc -l)" -lt 128 ]
	wait_status 0 "$idle"
}

@test "keys: a node that stops does not warn of callers in their handshake" {
	pair
	idlers "$port" 1
	run -1 ask_first	# accepted after the idle one
	stop "${node_pid[1]}"
	run -1 grep 'peer_refused why=closing' "${node_err[1]}"
}

@test "keys: large values and a copy of the state arrive whole" {
	raftctl -C m1 init "n1=tcp:localhost:$port"
	start 1 --snapshot-entries 16
	head -c 1048576 /dev/urandom >value
	raftctl -C m1 -W 30 put early <value
	RAFT_DIR=m1 add_entries 100
	raftctl -C m1 -W 30 snapshot
	raftctl -C m1 -W 30 member add "n2=tcp:localhost:$((port + 1))"
	mkdir m2
	mv m1/n2 m2
	start 2
	logged 2 snapshot_fetched
	# More than 1024 records, after which a connection renews its session key.
	for i in {1..17} late; do raftctl -C m2 -i 1 -W 30 put "$i" <value; done
	has() { raftctl -C m2 -i 2 -c stale get -w "$1" | cmp - value; }
	wait_until 30 has late
	has early
	run -1 grep 'why="TLS' "${node_err[@]}"
}

# bats test_tags=timed
@test "names: a node follows one to a new address, and a lookup that hangs stops nothing" {
	# The name stands for the text of the link "moving"; without it, there is no answer.
	preload names <<-'EOF'
		#include <netdb.h>
		int getaddrinfo(const char *host, const char *port,
		    const struct addrinfo *hints, struct addrinfo **out) {
			typeof(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
			char ip[32] = "";
			if (strcmp(host, "moving") || hints->ai_flags & AI_NUMERICHOST)
				return real(host, port, hints, out);
			close(creat("asked", 0600));
			while (readlink(host, ip, 31) == -1) usleep(20000);
			return ip[0] == '1' ? real(ip, port, hints, out) : EAI_NONAME;
		}
	EOF
	export LD_PRELOAD=$PWD/names.so
	second=moving pair
	wait_until 30 test -e asked
	run -1 ask_first
	run -69 raftctl -C m1 -i 2 -W 0.2 get k
	assert_match "$stderr" 'not resolved in time'
	ln -s unknown moving
	logged 1 'call_failed why="Name or service not known" address=tcp:moving:'
	run -75 raftnode -C m2 -i 2
	for ip in 127.0.0.2 127.0.0.3; do
		ln -sf $ip moving
		start 2
		logged 2 loopback_name
		raftctl -C m1 -W 30 put k $ip
		stop "${node_pid[2]}"
	done
}

@test "names: raftctl waits for a lookup that takes longer than one try" {
	preload slow <<-'EOF'
		#include <netdb.h>
		int getaddrinfo(const char *host, const char *port,
		    const struct addrinfo *hints, struct addrinfo **out) {
			typeof(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
			if (!(hints->ai_flags & AI_NUMERICHOST)) usleep(2500000);
			return real(host, port, hints, out);
		}
	EOF
	cluster 1 -a "tcp:127.0.0.1:$port"
	LD_PRELOAD=$PWD/slow.so raftctl -W 30 \
	    -C "tcp:localhost:$((port + 1)),tcp:localhost:$port" put k v
	assert_eq "$(raftctl -W 30 get k)" v
}

@test "names: an address has at most 79 bytes, and short options keep their meaning" {
	raftctl -C long init --p /dev/null "n1=tcp:h$(printf %072d 0):1"
	run -64 raftctl init "n1=tcp:h$(printf %073d 0):1"
	assert_match "$stderr" 'at most 79 bytes'
	cluster 1
	raftctl -W 30 put --t 1h k v
	raftctl -W 30 get -J k | jq -e '.ttl_ms > 0'
}
