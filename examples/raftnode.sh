#!/bin/bash
# raftnode loses nothing under cuts, pauses and kills, or the faults in $FAULTS.
# The client is that of redis-sentinel.sh.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/raftnode.sh
set -eu

raftctl -q -C cluster init n1=tcp:10.77.0.1:7001 n2=tcp:10.77.0.2:7001 n3=tcp:10.77.0.3:7001
(umask 077; echo sesame >password)
for n in n1 n2 n3; do
	partsim start $n raftnode -C cluster -i $n -a tcp:0.0.0.0:6379 --password-file password
done
lincheck run set -n n1,n2,n3 --nemesis "${FAULTS-isolate,pause,kill,stale}" \
    -o raftnode.tsv --report run.html "${0%/*}/redis-client.sh" '{node}' sesame
