#!/usr/bin/env bash
# again_on_nats.sh [all]: the tests of the queue's programs again, with every queue
# on a real nats-server instead of in a directory; as TAP.  By default it runs the
# tests with the tag "nats", which take a minute at most.  With "all" it runs every
# test without the tag "no-nats".  TEST_TAGS narrows the choice to a suite.  NATS_BIN
# names the server; with NATS_CLUSTER there are three.

set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
tags=nats
[ "${1-}" != all ] || tags='!no-nats'
tags+=${TEST_TAGS:+,$TEST_TAGS}
files=("$here"/{qpush,qpop,pipe_named,chain,postponing,snooze,interrupted,late_output,qpop_commands,workers,worker_batches,qpop_first,keep_order,unbuffered,job_outcomes,scheduling,qdepth,qctl}.bats)

case ${DSUTILS_BIN-} in
*/tsan)
	echo '1..0 # SKIP libnats and its threads are not instrumented'
	exit ;;
esac

if [[ $(qpush nats:// 2>&1 </dev/null) == *libnats* ]]; then
	echo '1..0 # SKIP built without libnats'
	exit
fi

# shellcheck source=tests/support/helpers.bash
. "$here/../support/helpers.bash"
# shellcheck source=tests/support/nats.bash
. "$here/../support/nats.bash"
BATS_TEST_TMPDIR=$(mktemp -d) spawn_pids=() PARTSIM_NET=''
trap 'stop "${spawn_pids[@]}"; rm -rf "$BATS_TEST_TMPDIR"' EXIT
cd "$BATS_TEST_TMPDIR"
nats_path
start_server >/dev/null

export QUEUES_AT=$url/
# Also in the background of a shell, which ignores some.
env --default-signal bats --tap --filter-tags "$tags" "${files[@]}"
