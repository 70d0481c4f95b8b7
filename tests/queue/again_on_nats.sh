#!/usr/bin/env bash
# again_on_nats.sh [all]: the tests of the queue's programs again, with every queue
# on a real nats-server instead of in a directory; as TAP.  By default it runs the
# tests with the tag "nats", which take a minute at most.  With "all" it runs every
# test without the tag "no-nats".

set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
tags=nats
[ "${1-}" != all ] || tags='!no-nats'
files=("$here"/{qpush,qpop,qpop_commands,workers,job_outcomes,qdepth,qctl}.bats)

case ${DSUTILS_BIN-} in
*/tsan)
	echo '1..0 # SKIP libnats and its threads are not instrumented'
	exit ;;
esac

if [[ $(qpush nats:// 2>&1 </dev/null) == *libnats* ]]; then
	echo '1..0 # SKIP built without libnats'
	exit
fi

dir=$(mktemp -d)
server=''
finish() {
	if [ -n "$server" ]; then
		kill "$server" 2>/dev/null || :
		wait "$server" 2>/dev/null || :
	fi
	rm -rf "$dir"
}
trap finish EXIT

cat >"$dir/conf" <<END
listen: "127.0.0.1:-1"
ports_file_dir: "$dir"
jetstream { store_dir: "$dir/store" }
END
"${NATS_BIN:-$("$here/../support/peers.sh" nats-server)/nats-server}" -c "$dir/conf" 2>"$dir/log" &
server=$!
url=''
for ((i = 0; i < 1500 && ${#url} == 0; i++)); do
	url=$(sed -n 's/.*"\(nats:[^"]*\)".*/\1/p' "$dir"/*.ports 2>/dev/null) ||
	    sleep 0.02
done
if [ -z "$url" ]; then
	cat "$dir/log" >&2
	exit 1
fi

export QUEUES_AT=$url/
# Also in the background of a shell, which ignores some.
env --default-signal bats --tap --filter-tags "$tags" "${files[@]}"
