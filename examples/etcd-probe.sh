#!/bin/bash
# cap-demo probes etcd through the proxy of partsim.  In an empty directory:
#	partsim -C net run -n 3 /path/to/etcd-probe.sh | lincheck
# Needs Debian's etcd-server and etcd-client.  Standard error says what each side
# answered and refused.  If the probe has no verdict, a member has ended or a port
# is in use, no history is printed, and lincheck reports "unknown".
# For your own store, replace etcd and the commands after --get and --put.
members=n1=http://127.0.0.1:2381
members+=,n2=http://127.0.0.1:2382,n3=http://127.0.0.1:2383
type etcd etcdctl >&2 || exit
trap '{ kill -9 $(jobs -p); wait; } 2>/dev/null' EXIT
running() {
	(( $(jobs -rp | wc -l) == 3 )) && return
	echo 'an etcd has ended; see e1, e2 and e3' >&2
	exit 1
}
for i in 1 2 3; do
	partsim -q node n$i listen tcp:127.0.0.1:238$i \
	    to tcp:127.0.0.1:239$i || exit
	etcd --name n$i --data-dir d$i --initial-cluster $members \
	    --listen-peer-urls http://127.0.0.1:239$i \
	    --initial-advertise-peer-urls http://127.0.0.1:238$i \
	    --listen-client-urls http://127.0.0.1:237$i \
	    --advertise-client-urls http://127.0.0.1:237$i 2>e$i &
	partsim -q node n$i pid $!
done
ctl='etcdctl --endpoints'
for i in 1 2 3; do
	until $ctl 127.0.0.1:237$i put warm up; do running; sleep 0.2; done
done >&2

# A probe without a verdict (status 2) may have missed a wrong store, so try again
# at half the pace; but not after a wrong answer, which the next probe might miss.
for slow in 1 2 4; do
	cap-demo probe -W $((12 * slow))s -r $((12 / slow)) \
	    --timeout $((2 * slow))s --history history \
	    --node n1=127.0.0.1:2371 --node n2=127.0.0.1:2372 \
	    --node n3=127.0.0.1:2373 \
	    --get "$ctl {addr} get {key} --print-value-only" \
	    --put "$ctl {addr} put {key} {value}" >&2
	status=$?
	running
	(( status == 2 )) || break
	lincheck history >&2
	(( $? == 1 )) && break
done
(( status < 2 )) && cat history
