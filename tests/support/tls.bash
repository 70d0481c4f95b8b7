# shellcheck shell=bash disable=SC2016,SC2154	# perl's variables; helpers' variables
# tls: for tests of keys and certificates.  Loaded after helpers and raft.

# certificate NAME [NAMES [DAYS]]: NAME.crt and NAME.key, signed by ca.crt
certificate() {
	local new=(openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
	# Python 3.13 refuses an authority that does not state the use of its key.
	[ -e ca.crt ] || "${new[@]}" -x509 -subj /CN=ca -keyout ca.key -out ca.crt \
	    -addext keyUsage=critical,keyCertSign
	"${new[@]}" -subj "/CN=$1" -keyout "$1.key" |
	    openssl x509 -req -CA ca.crt -CAkey ca.key -days "${3-1}" -out "$1.crt" \
		-extfile <(echo "subjectAltName=${2-DNS:localhost}")
} 2>/dev/null

logged() { wait_until 30 grep -E "$2" "${node_err[$1]}"; }

# SIGHUP for node N, until it has read its files.
reload() {
	local before
	reloads() { grep -Ec ' reload(ed|_failed) ' "${node_err[$1]}" || :; }
	reloaded() { [ "$(reloads "$1")" -gt "$before" ]; }
	before=$(reloads "$1")
	node_kill HUP "$1"
	wait_until 30 reloaded "$1"
}

# idlers PORT COUNT: silent connections; the process ends when all have been closed.
idlers() {
	ulimit -n "$(ulimit -Hn)"
	spawn_ready perl -MIO::Socket::INET -e '$| = 1;
	    my @all = map { IO::Socket::INET->new("127.0.0.1:$ARGV[0]") or die } 1 .. $ARGV[1];
	    print "ready\n";
	    sysread $_, my $byte, 1 for @all' "$@"
}
