#!/usr/bin/env bash
# queue_chain.sh: the speed of "qpop a | qpush b", beside version
# 0.7.0.  N is the number of lines in a stream.

set -euo pipefail
# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl qdepth'
# shellcheck source=tests/bench/queue_common.bash
. "$root/tests/bench/queue_common.bash"
old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" f2e134f8 \
    qpush qpop)} || { echo 'No history, so no version 0.7.0.'; exit 0; }
peer_version dsutils 0.7.0
n=${N:-$(full 2000000 100000)} few=$(full 1000 50)
lines "$n" 1000 >stream
lines "$few" >short

# Empty the queue q with a command line; print its messages a second.
drain() {	# line file [option of qpush ...]
	filled "${@:2}"
	rm -rf next
	qctl create next
	rate "$(qdepth q)" bash -o pipefail -ec "$1"
	[ "$(qdepth q)" -eq 0 ]
}

chain() {
	drain "$@"
	[ "$(qdepth next)" -eq "$(wc -l <"$2")" ]
}

released() { PATH=$old:$PATH "$@"; }
beside_released() { versus "$1" "$2" "$3" "released $3"; }

about 'Lines of 100 bytes leave a queue through a pipe. The peer is version' \
    '0.7.0.'
heading 'messages a second'
beside_released 'a stream through a chain' '>= 0.83' \
    "chain 'qpop -a q | qpush next' stream"
beside_released 'a stream with 1,000 keys through a chain' - \
    "chain 'qpop -a q | qpush -F 1 next' stream -F 1"
beside_released 'one echo a message through a chain' - \
    "chain 'qpop -a -P 2 -x q echo | qpush next' short"
beside_released 'a stream into cat' '>= 0.83' \
    "drain 'qpop -a q | cat >/dev/null' stream"
beside_released 'one qpop and one cat a message' '>= 0.83' \
    "drain 'for _ in {1..$few}; do qpop q | cat; done >/dev/null' short"
