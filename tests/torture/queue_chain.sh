#!/usr/bin/env bash
# queue_chain.sh: a chain of three stages with keys is typed again after each
# kill -9 of one of its programs, and after each power cut.  No message may be
# missing, and the first deliveries of each key must be in order.  Then qpop
# races against a qpush that fails at its start.
#
# Environment: DSUTILS_BIN, SEED, KILLS (1000), CUTS (100), RACES (3000), and
# TIME, the seconds after which it stops even if faults are left (3600).

set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
PATH=$(cd "${DSUTILS_BIN:-$here/../../build/bin}" && pwd):$PATH
seed=${SEED:-$RANDOM} seconds=$((${TIME:-3600} / 3))
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
echo "again: SEED=$seed $0"

kills=$(python3 "$here/../support/queue_chain.py" kill "$seed" "${KILLS:-1000}" "$seconds")
rm -r disk
cuts='no power cuts without namespaces'
if partsim run --hosts -n 1 true; then
	cuts=$(partsim -q run --hosts -n 1 python3 "$here/../support/queue_chain.py" \
	    powercut "$seed" "${CUTS:-100}" "$seconds")
fi

qpush q message
end=$((SECONDS + seconds))
for ((races = 0; races < ${RACES:-3000} && SECONDS < end; races += 2)); do
	qpop q | qpush /dev/null/q || :
	qpop q | timeout 60 qpush /dev/null/q || :
done 2>/dev/null
echo "$kills; $cuts; $races races, $(qdepth q) of 1 message kept"
[ "$(qdepth q)" -eq 1 ]
