# shellcheck shell=bash disable=SC2016,SC2034,SC2154	# for those who load it
# raftctl: what the tests of its verbs share.  Loaded after raft.

no_token=$'$7\r\ntoken:0'	# INFO, which dump asks for first

says() { raftctl status >status.txt; grep -q "$1" status.txt; }

# changes NEXT 'REVISION WHAT KEY [VALUE]' ...: what RWATCH answers
changes() {
	local change rev what key value
	printf '*%d\r\n:%d' $# "$1"
	for change in "${@:2}"; do
		read -r rev what key value <<<"$change"
		printf '\r\n*4\r\n:%d\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n' "$rev" \
		    ${#what} "$what" ${#key} "$key"
		if [ -n "$value" ]; then
			printf '$%d\r\n%s' ${#value} "$value"
		else
			printf '$-1'
		fi
	done
}

# Clients take all connections of node N, which has few.
crowd() {
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1; $SIG{PIPE} = "IGNORE";
	    for (my ($told, @all); ; select undef, undef, undef, $told ? 0.2 : 0) {
		my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die;
		print $s "PING\r\n";
		if (<$s> =~ /PONG/) { push @all, $s }
		elsif (!$told++) { print "ready\n" }
	    }' "raft/n$1/client"
}

# Start raftctl so; $first is its pid out here.
spawn_first() {
	local box=(unshare --map-current-user --pid --kill-child)
	"${box[@]}" true 2>/dev/null || skip 'name spaces are not permitted'
	spawn "${box[@]}" raftctl "$@"
	wait_until 30 pgrep -P "$spawned"
	first=$(pgrep -P "$spawned")
}
