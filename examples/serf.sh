#!/bin/bash
# serf, which gossips over UDP, notices a failure and takes the member back,
# while every link loses 10% of its packets.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/serf.sh
# Needs Debian's serf.
set -eu
await() { until "$@"; do ((SECONDS < 120)) || exit 2; sleep 0.5; done &>/dev/null; }
sees() { partsim exec "$1" serf members -status "$3" | grep -q "^$2 "; }

partsim -q loss all all 10%
echo '{ "reconnect_interval": "1s" }' >serf.json	# instead of 30s
for n in n1 n2 n3; do
	partsim exec $n serf agent -iface eth0 -config-file serf.json >$n.log &
done
for n in n2 n3; do await partsim exec $n serf join n1; done
await sees n2 n3 alive
echo "n3 has joined"

partsim -q isolate n3
for n in n1 n2; do await sees $n n3 failed; done
echo "n1 and n2 see that n3 has failed"

partsim -q heal
for n in n1 n2; do await sees $n n3 alive; await sees n3 $n alive; done
echo "n3 has rejoined"
partsim -q wait bit within 60s		# both the cut and the loss have hit packets
