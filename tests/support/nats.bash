# shellcheck shell=bash disable=SC2034,SC2154	# bats sets status, output, stderr
# nats: real nats-server processes for tests; loaded after helpers.
#
#	server_config N [line ...]	a file nN.conf of one server, with its store
#	start_single [line ...]	one server; $url is nats://host:port
#	start_server [line ...]	the same, or with $NATS_CLUSTER one of a cluster
#	start_cluster		three, n1 to n3, that replicate; $urls names all;
#				with $PARTSIM_NET set, through partsim: between the
#				servers, and (node c) between client and server
#	make_certificate	files cert and key for the name localhost, and the
#				line $tls_config for a server
#	api SUBJECT [JSON] [N]	ask the JetStream API of server N, 1 by default
#	change STREAM JQ	change its configuration, as an administrator would
#	publish SUBJECT TEXT [HEADER ...]	as another client would
#	consumer NAME JQ	print a part of the state of a consumer of queue q
#	change_consumer NAME JQ
#	remove_consumer QUEUE NAME
#	relay WORD [gone]	$relayed is server 1 behind a line that breaks once,
#				instead of passing on an answer with this word; for
#				good with "gone"; any other text, as long as the
#				word, is passed on in its place, each time
#	leader STREAM		the number of the server that leads it
#	restart N		start server N again
#	$server_pids[N]		their processes
#	depth_is QUEUE N
#	lines_in N FILE ...	there are as many lines at least
#	delivered LINES LOG	every line "key number" of LINES is in LOG, those of
#				each key in order; what came again does not count

# $NATS_BIN may name another version.
nats_path() {
	: "${NATS_BIN:=$("$REPO/tests/support/peers.sh" nats-server)/nats-server}"
	export NATS_BIN
}

# Is the server of version 2.$1 or later?
server_from() { [ "$("$NATS_BIN" -v | cut -d . -f 2)" -ge "$1" ]; }

# Use version 2.10 in place of an older one.
newer_server() {
	server_from 10 ||
	    NATS_BIN=$("$REPO/tests/support/peers.sh" -s trixie nats-server)/nats-server
}

# Use the newest version in place of one before 2.11.  Debian's newest changes from
# day to day, so only the checks before a release and make torture fetch it.
newest_server() {	# what an older one lacks
	server_from 11 && return
	[ -n "${TORTURE-}" ] || skip "$1"
	NATS_BIN=$("$REPO/tests/support/peers.sh" -s sid nats-server)/nats-server
	server_from 11
}

# Twenty ports follow $base that nobody uses.
nats_ports() {
	free_ports 21
	base=$port
}

server_config() {
	local n=$1
	shift
	printf '%s\n' "server_name: n$n" "listen: 127.0.0.1:$((base + n))" \
	    "jetstream { store_dir: \"$PWD/store$n\", ${jetstream-} }" "$@" >"n$n.conf"
}

make_certificate() {
	command -v openssl >/dev/null || skip 'no openssl'
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
	    -days 2 -keyout key -out cert -subj /CN=localhost \
	    -addext subjectAltName=DNS:localhost 2>openssl.err
	tls_config="tls { cert_file: \"$PWD/cert\", key_file: \"$PWD/key\", timeout: 30 }"
}

restart() {
	spawn "$NATS_BIN" -c "n$1.conf"
	server_pids[$1]=$spawned
}

answers() { api INFO '' "$1" >/dev/null; }

start_server() {
	[ -n "${NATS_CLUSTER-}" ] || { start_single "$@"; return; }
	start_cluster "$@"
	url=nats://127.0.0.1:$((base + 1))
}

start_single() {
	nats_ports
	server_pids=()
	server_config 1 "$@"
	restart 1
	url=nats://127.0.0.1:$((base + 1))
	wait_until 30 answers 1
}

# On a busy machine a server of 2.10.27 sometimes hears its leader but is never heard,
# and stays out of the list of peers.  Probably setSystemAccount() has started the
# sender of Raft messages before it stored the account.  Start that server again.
first_stream() {
	local n ids=('' fjFyEjc1 44jzkV9D BXScrY9i)	# its hashes of n1 to n3
	api STREAM.CREATE.t '{"name":"t","num_replicas":3,"max_bytes":1000}' \
	    >first-stream && return
	((SECONDS - since > 8)) && grep -q 'for placement"' first-stream || return
	for n in 1 2 3; do
		grep -qa "${ids[n]}" store$n/jetstream/*/_js_/_meta_/peers.idx && continue
		stop "${server_pids[n]}"
		restart $n
		[ -z "${PARTSIM_NET-}" ] || partsim -q node n$n pid "$spawned"
	done
	since=$SECONDS
	return 1
}

start_cluster() {
	local n routes='' listen advertise since
	server_from 10 || export EXPECTED_WARNING='a cluster of NATS 2.9 can lose'
	nats_ports
	server_pids=()
	urls=nats://
	for n in 1 2 3; do
		if [ -n "${PARTSIM_NET-}" ]; then
			partsim -q node n$n listen tcp:127.0.0.1:$((base + 8 + n)) \
			    to tcp:127.0.0.1:$((base + 4 + n))
			partsim -q link c n$n listen tcp:127.0.0.1:$((base + 12 + n)) \
			    to tcp:127.0.0.1:$((base + n))
		fi
		routes+="${routes:+,}nats://127.0.0.1:$((base + n + (${#PARTSIM_NET} ? 8 : 4)))"
		urls+=,127.0.0.1:$((base + n + (${#PARTSIM_NET} ? 12 : 0)))
	done
	urls=${urls/,/}
	for n in 1 2 3; do
		listen=127.0.0.1:$((base + 4 + n))
		advertise=127.0.0.1:$((base + n + (${#PARTSIM_NET} ? 8 : 4)))
		server_config $n "client_advertise: \"127.0.0.1:$((base + n +
		    (${#PARTSIM_NET} ? 12 : 0)))\"" \
		    "cluster { name: test, listen: $listen, ${cluster-}" \
		    "advertise: \"$advertise\", routes: [$routes] }" "$@"
		restart $n
		[ -z "${PARTSIM_NET-}" ] || partsim -q node n$n pid "$spawned"
	done
	for n in 1 2 3; do
		wait_until 20 answers $n
	done
	# Each answers before all of them know that three are there.
	since=$SECONDS
	wait_until 60 first_stream || { cat first-stream; return 1; }
	api STREAM.DELETE.t >/dev/null || :
}

# What takes minutes runs with TORTURE=1: see torture/queue_nats.sh, and .ci/run.
torture() { [ -n "${TORTURE-}" ] || skip 'a matter for make torture'; }

# A net with the servers n1 to n3 and everything else, c.
start_net() {
	export PARTSIM_NET=$BATS_TEST_TMPDIR/net
	spawn_ready partsim up -s 42 -n n1,n2,n3,c
	start_cluster "$@"
}

api() { server=${3:-1} publish "\$JS.API.$1" "${2-}"; }

publish() {
	perl -MIO::Socket::INET -e '
	    my ($port, $subject, $text, @headers) = @ARGV;
	    my $head = @headers ? join("\r\n", "NATS/1.0", @headers, "", "") : "";
	    my $s = IO::Socket::INET->new(PeerAddr => "127.0.0.1",
		PeerPort => $port, Timeout => 2) or exit 1;
	    $SIG{ALRM} = sub { exit 1 };
	    alarm($subject =~ /API.INFO|STREAM.INFO|CREATE.t/ ? 2 : 20);
	    <$s>;
	    printf $s "CONNECT {\"verbose\":false,\"headers\":true}\r\n" .
		"SUB _INBOX.t$$ 1\r\nHPUB %s _INBOX.t$$ %d %d\r\n%s\r\n", $subject,
		length($head), length($head . $text), $head . $text;
	    while (<$s>) {
		print($s "PONG\r\n"), next if /^PING/;
		next unless /^H?MSG .* (\d+)/;
		read($s, my $answer, $1);
		print "$answer\n";
		exit($answer =~ /"error"/ ? 1 : 0);
	    }
	    exit 1' $((base + ${server:-1})) "$@"
}

consumer() { api "CONSUMER.INFO.dsqueue-q.$1" | jq -c "$2"; }

change_consumer() {
	api "CONSUMER.DURABLE.CREATE.dsqueue-q.$1" \
	    "$(consumer "$1" "{ stream_name, config: (.config | $2) }")" >/dev/null
}

change() {
	api "STREAM.UPDATE.$1" "$(api "STREAM.INFO.$1" | jq -c ".config | $2")" \
	    >/dev/null
}

# Who waits there makes it again at once, and then version 2.9 says that it
# cannot remove its files.
remove_consumer() { api "CONSUMER.DELETE.dsqueue-$1.$2" >/dev/null || :; }

relay() {
	relayed=nats://127.0.0.1:$((base + 20))
	spawn_ready perl -MIO::Select -MIO::Socket::INET -e '
	    my ($port, $server, $word, $gone) = @ARGV;
	    my $l = IO::Socket::INET->new(Listen => 9, ReuseAddr => 1,
		LocalAddr => "127.0.0.1:$port") or die $!;
	    my ($s, %to, %down) = IO::Select->new($l);
	    $| = 1;
	    print "ready\n";
	    while (1) {
		for my $in ($s->can_read) {
		    if ($in == $l) {
			my $c = $l->accept;
			my $d = IO::Socket::INET->new("127.0.0.1:$server") or die $!;
			($to{$c}, $to{$d}, $down{$d}) = ($d, $c, 1);
			$s->add($c, $d);
			next;
		    }
		    my $out = $to{$in} or next;
		    my $n = sysread($in, my $data, 65536);
		    my $cut = $word && $down{$in} && $data =~ /\Q$word/;
		    $cut = 0, $data =~ s/\Q$word/$gone/g
			if $cut && $gone && $gone ne "gone";
		    next if $n && !$cut && syswrite($out, $data);
		    exit if $cut && $gone;
		    $word = "" if $cut;
		    $s->remove($in, $out);
		    delete @to{$in, $out};
		    $_->close for $in, $out;
		}
	    }' $((base + 20)) $((base + 1)) "$@"
}

leader() {
	local n
	for n in 1 2 3; do
		api "STREAM.INFO.$1" '' $n | jq -er '.cluster.leader // empty' |
		    tr -d n && return
	done
	return 1
}

depth_is() { [ "$(qdepth "$1" 2>/dev/null)" = "$2" ]; }

lines_in() { [ "$(cat -- "${@:2}" 2>/dev/null | wc -l)" -ge "$1" ]; }

delivered() {
	cat "$2" >came
	set -- "$1" came
	sort -u "$2" | comm -23 <(sort "$1") - >missing
	[ ! -s missing ] || { echo "missing:"; head missing; return 1; }
	awk '!($0 in seen) { if ($2 < last[$1]) { print "order: " $0; bad = 1 }
	    last[$1] = $2 } { seen[$0] = 1 } END { exit bad }' "$2"
}
