#!/usr/bin/env bash
# partsim_partition.sh: the time of "partsim partition" on five hosts, beside that of
# dsutils 0.7.0, which did not look for Unix connections.  OLD_BIN has that release.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench partsim
old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" f2e134f8 partsim)} ||
	exit 0
n=${N:-$(full 500 50)}
export PARTSIM_NET=$work/net
partsim run --hosts -n 1 true || { [ $? -eq 77 ] && echo 'no hosts: skipped'; exit; }

# hosts count: five hosts, each with a server that has count local Unix clients.
hosts() {
	local node
	rm -f ./*.sock
	start 'grep -qs ready "$log"' partsim up --hosts -n 5
	for node in n1 n2 n3 n4 n5; do
		partsim exec $node perl -MIO::Socket::UNIX -e '($path, $count) = @ARGV;
		    $server = IO::Socket::UNIX->new(Local => $path, Listen => 1) or die;
		    push @ends, IO::Socket::UNIX->new($path), scalar $server->accept
			for 1 .. $count;
		    fork or sleep' $node.sock "$1" >/dev/null
	done
}

partitions() {
	local i
	for ((i = 0; i < n; i++)); do partsim -q partition majority; done
}

use_release() { PATH=$old:$PATH; }

cost() {	# title count
	local measurement="hosts $2; rate $n partitions"
	versus "$1" '>= 0.5' "$measurement" "use_release; $measurement"
}

about 'Ours is a shell loop of "partsim partition"; the peer is dsutils 0.7.0.'
heading 'partitions a second'
cost 'five hosts' 0
cost 'five hosts with 100 Unix connections each' 100
