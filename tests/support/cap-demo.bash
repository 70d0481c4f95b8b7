# shellcheck shell=bash disable=SC2034,SC2154	# for those who load it
# cap-demo: what its test files share.  Loaded after helpers.

# Replicas n1 .. n$1 in d, without a net between; pids in node[].
start_nodes() {
	local cnt=$1 i
	shift
	for ((i = 1; i <= cnt; i++)); do
		spawn_ready cap-demo node -C d -i $i -n "$cnt" "$@"
		node[i]=$spawned
	done
	wait_until 5 cap-demo put -C d -W 1s warm up
}

# The same behind partsim.
start_net() {
	spawn_ready partsim -C d up -s 42 -n "$1"
	export PARTSIM_NET=$PWD/d
	start_nodes "$1" --links "${@:2}"
}

# A member of the JSON lines on stdin that match the words: json type=end status
json() {
	perl -MJSON::PP -e '
	    my $member = pop @ARGV;
	    my %want = map { split /=/, $_, 2 } @ARGV;
	    while (<STDIN>) {
		my $o = decode_json($_);
		next if grep { ($o->{$_} // "") ne $want{$_} } keys %want;
		print $o->{$member} // "null", "\n";
	    }' "$@"
}

no_line_longer_than_80() {
	awk 'length($0) > 80 { print; bad = 1 } END { exit bad }' <<<"$1"
}

# All figures that a run printed, computed once more from its history.
figures() { perl "$REPO/tests/cap-demo/figures.pl" "$1" <"$2"; }

# A store that is always right, and uses no net: a file for each key.
file_get='tail -n 1 {key}'
file_put='sh -c "echo {value} >>{key}"'
