#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# The port for clients: certificates, and limits for those who have not authenticated.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/tls

setup() {
	setup_raft
	PATH=$PATH:$("$REPO/tests/support/peers.sh" redis-tools)
	free_ports 1
	certificate node
	tls=(-a "tcp:127.0.0.1:$port" --tls-cert node.crt --tls-key node.key)
}

ctl() { raftctl -W 30 -C "tls:localhost:$port" --tls-ca ca.crt "$@"; }

@test "tls: redis-cli, rediss:// and raftctl work" {
	echo secret >password
	cluster 1 "${tls[@]}" --password-file password
	export RAFT_PASSWORD_FILE=password
	head -c 1048576 /dev/urandom >value
	redis-cli --tls --cacert ca.crt -h 127.0.0.1 -p "$port" -a secret -x SET k <value
	ctl get -w k | cmp - value
	ctl put k v
	run -0 redis-cli --cacert ca.crt -u "rediss://default:secret@localhost:$port" GET k
	assert_eq "$output" v
	run -0 ctl lock l echo held
	assert_eq "$output" held
	# A client that says goodbye at once still gets all its answers.
	{ echo AUTH secret; yes INCR n | head -n 20000; } |
	    socat -t 60 - "OPENSSL:localhost:$port,cafile=ca.crt" >answers
	assert_eq "$(tail -n 1 answers)" $':20000\r'
}

@test "tls: raftctl checks chain, name and date, and SIGHUP brings a new certificate" {
	cluster 1 "${tls[@]}"
	run -77 ctl --tls-ca '' wait
	assert_match "$stderr" 'bad certificate: unable to get local issuer'
	run -77 ctl -C "tls:127.0.0.1:$port" wait
	assert_match "$stderr" 'IP address mismatch'
	certificate node DNS:other,IP:127.0.0.1
	reload 1
	run -77 ctl wait
	assert_match "$stderr" 'hostname mismatch'
	echo junk >node.crt
	reload 1
	logged 1 'reload_failed .*node.crt: not a certificate'
	ctl -C "tls:127.0.0.1:$port" wait
	assert_eq "$(grep -c ' reloaded ' "${node_err[1]}")" 1
	certificate node DNS:localhost 0
	expired() { reload 1 && grep certificate_expired "${node_err[1]}"; }
	wait_until 30 expired
	run -77 ctl wait
	assert_match "$stderr" 'certificate has expired'
}

@test "tls: with --tls-ca, a client needs a certificate of that authority" {
	cluster 1 "${tls[@]}" --tls-ca ca.crt
	certificate ann
	mkdir other
	(cd other && certificate bob)
	run -77 ctl put k v
	assert_match "$stderr" 'certificate required'
	run -77 ctl --tls-cert other/bob.crt --tls-key other/bob.key put k v
	logged 1 'client_refused why="bad certificate'
	RAFT_TLS_CERT=ann.crt RAFT_TLS_KEY=ann.key run -1 ctl get k
}

@test "tls: SIGHUP disconnects the clients of a withdrawn authority only" {
	mkdir other
	(cd other && certificate node)
	cat ca.crt other/ca.crt >trusted.crt
	cluster 1 "${tls[@]}" --tls-ca trusted.crt
	run -0 python3 - "$port" "${node_pid[1]}" <<-'END'
	import contextlib, os, shutil, signal, socket, ssl, sys

	port, node = map(int, sys.argv[1:])

	def connect_as(name):
	    connection = socket.create_connection(("127.0.0.1", port), 20)
	    context = ssl.create_default_context(cafile="ca.crt")
	    context.load_cert_chain(name + ".crt", name + ".key")
	    return context.wrap_socket(connection, server_hostname="localhost",
	                               do_handshake_on_connect=False)

	def is_served(connection):
	    try:
	        connection.sendall(b"PING\r\n")
	        return connection.recv(7) == b"+PONG\r\n"
	    except (ssl.SSLError, ConnectionError):
	        return False

	# This client is in the middle of its handshake at the reload.
	os.kill(node, signal.SIGSTOP)
	slow = connect_as("other/node")
	slow.setblocking(False)
	with contextlib.suppress(ssl.SSLWantReadError):
	    slow.do_handshake()
	slow.settimeout(20)
	os.kill(node, signal.SIGCONT)

	kept, withdrawn = connect_as("node"), connect_as("other/node")
	assert is_served(kept) and is_served(withdrawn)
	shutil.copy("ca.crt", "trusted.crt")
	os.kill(node, signal.SIGHUP)
	assert withdrawn.recv(1) == b""
	assert is_served(kept)
	assert not is_served(slow)
	END
	logged 1 'client_refused why="its authority was withdrawn"'
}

@test "tls: plain against TLS, and bad files, are named" {
	cluster 1 -a "tcp:127.0.0.1:$port"
	run -77 ctl wait
	assert_match "$stderr" 'TLS: the other side does not use it'
	stop "${node_pid[1]}"
	run -64 raftnode -i 1 -a "tcp:127.0.0.1:$port" --tls-ca ca.crt
	run -78 raftnode -i 1 "${tls[@]}" --tls-key ca.key
	assert_match "$stderr" 'ca.key: not the private key of the certificate'
	run -78 ctl --tls-ca none wait
	assert_match "$stderr" 'none: No such file'
	node_start 1 "${tls[@]}"
	run -64 raftctl -C "tcp:127.0.0.1:$port" --tls-ca ca.crt wait
	run -77 raftctl -C "tcp:127.0.0.1:$port" -W 30 wait
	assert_match "$stderr" 'this port needs TLS'
}

# bats test_tags=slow
@test "strangers: without the password they are bounded in number, bytes and time" {
	local known answer
	echo secret >password
	cluster 1 -a "tcp:127.0.0.1:$port" --password-file password
	exec {known}<>"/dev/tcp/127.0.0.1/$port"
	echo AUTH secret >&$known
	read -ru $known answer
	run redis-cli -h 127.0.0.1 -p "$port" -x AUTH < <(head -c 1000000 /dev/zero)
	logged 1 'too many bytes before authentication'
	idlers "$port" 1100
	run -0 redis-cli -h 127.0.0.1 -p "$port" -a secret PING
	assert_eq "$output" PONG
	wait_status 0
	echo PING >&$known
	read -ru $known answer
	assert_eq "$answer" $'+PONG\r'
}

# bats test_tags=slow
@test "strangers: on a port that has room, the password may come after 10 seconds" {
	local late answer
	echo secret >password
	cluster 1 -a "tcp:127.0.0.1:$port" --password-file password
	exec {late}<>"/dev/tcp/127.0.0.1/$port"
	read -rt 13 -u $late answer || [ $? -gt 128 ]	# a timeout, not the end
	echo AUTH secret >&$late
	read -ru $late answer
	assert_eq "$answer" $'+OK\r'
}

# bats test_tags=slow
@test "clients: one that pauses for longer than a node may gets its whole answer" {
	local slow idle
	cluster 1 -a "tcp:127.0.0.1:$port"
	head -c 900000 /dev/zero | raftctl -W 30 put big
	exec {slow}<>"/dev/tcp/127.0.0.1/$port" {idle}<>"/dev/tcp/127.0.0.1/$port"
	echo GET big >&$slow
	read -rt 9 -u $idle || [ $? -gt 128 ]
	assert_eq "$(head -c 900000 <&$slow | wc -c)" 900000
}

# An authority under ca.crt in the directory NAME, and a client of it.
make_intermediate() {
	mkdir "$1"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
	    -subj "/CN=$1" -CA ca.crt -CAkey ca.key -keyout "$1/ca.key" \
	    -out "$1/ca.crt" -days 5
	(cd "$1" && certificate user DNS:localhost 90 && cat ca.crt >>user.crt)
}

@test "tls: an intermediate authority admits its own certificates, and no others" {
	make_intermediate ours
	make_intermediate theirs
	tls=(--tls-ca ours/ca.crt --tls-cert ours/user.crt --tls-key ours/user.key)
	cluster 1 -a "tcp:127.0.0.1:$port" "${tls[@]}"
	ctl "${tls[@]}" put k v
	run -77 ctl --tls-cert theirs/user.crt --tls-key theirs/user.key get k
	run -77 ctl "${tls[@]}" --tls-ca theirs/ca.crt get k
	# The intermediate ends before the node's own certificate.
	assert_eq "$(info 1 certificate_expiry)" "$(read_expiry ours/ca.crt)"
}

read_expiry() {
	date -d "$(openssl x509 -in "$1" -noout -enddate | cut -d = -f 2)" +%s
}

@test "tls: a running raftctl reads a changed authority" {
	cluster 1 "${tls[@]}"
	raftctl -W 30 put k one
	spawn raftctl -W 60 -C "tls:localhost:$port" --tls-ca ca.crt \
	    watch k sh -c 'cat >seen'
	wait_until 30 grep one seen
	rm ca.crt
	certificate node
	stop "${node_pid[1]}"
	node_start 1
	raftctl -W 30 put k two
	wait_until 30 grep two seen
}

@test "tls: status and metrics show the end of a certificate before it comes" {
	cluster 1 "${tls[@]}"
	run -0 raftctl status --c linear
	assert_match "$output" 'warning: the certificate of n1 is not valid after 2'
	certificate node DNS:localhost 90
	reload 1
	run -1 grep certificate <(raftctl status)
	run -0 raftctl status --metrics
	assert_match "$output" "expiry_timestamp_seconds.node=.n1.. $(read_expiry node.crt)"
	certificate node DNS:localhost 0
	reload 1
	assert_match "$(raftctl status)" 'n1: its certificate has expired'
}
