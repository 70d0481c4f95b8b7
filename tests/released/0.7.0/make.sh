#!/bin/bash
# make.sh BIN_DIR: store what is new in commit f2e134f, with its programs,
# in stored.tar.xz beside this script.  check.sh reads it.
# Needs namespaces.
set -eE
export LC_ALL=C.UTF-8 TZ=UTC
unset "${!RAFT_@}" "${!NATS_@}" "${!PARTSIM_@}" "${!DSQUEUE_@}"
bin=$(cd "${1:?}" && pwd)
PATH=$bin:$PATH
here=$(cd "$(dirname "$0")" && pwd)
tmp=$(realpath "$(mktemp -d)")
trap 'kill $(jobs -p) 2>/dev/null || :; rm -rf "$tmp"' EXIT
trap 'echo "make.sh: line $LINENO failed" >&2' ERR
cd "$tmp"
exec </dev/null >/dev/null

exits() { # STATUS COMMAND
	local status=0
	{ "${@:2}" || status=$?; } 2>/dev/null
	[ $status = "$1" ]
}

# Two jobs have snoozed for nearly ten years, "counted" after a failure.  "behind" has the key of "first".
qpush -i one -k key snoozed first
qpush -k key snoozed behind
qpush -i two snoozed counted
qpush snoozed free
exits 123 qpop -n 2 -x snoozed sh -c 'qctl snooze 2036-12-01T00:00:00Z; [ $0 = first ]'

# Logs with the comments "strict", "kept" and "resolved".
mkdir work
cd work
partsim -q -C net run --hosts -n 2 -s 42 -l ../kept.log sh -ec '
	partsim -q disk --strict n1 disk
	partsim exec n1 sh -c "cd disk; echo old >file; sync file .; echo newer >>file; truncate -s 6 file"
	partsim -q powercut n1
	partsim -q wait 10ms
	partsim -q isolate n1'
echo '127.0.0.7 db.test' >hosts
unshare -rnm sh -ec 'mount --bind hosts /etc/hosts
	partsim -q -C proxy run -n n1,n2 -s 42 -l ../resolved.log sh -ec "
		partsim -q link n1 n2 listen unix:door to tcp:db.test:7000
		partsim -q wait 10ms
		partsim -q isolate n1"'
cd ..
rm -r work
sed -i "s,$tmp/work,/srv,g" kept.log
sed -i "s,$tmp/work/,,g" resolved.log
grep -q ' strict n1$' kept.log
grep -q ' kept n1 # ' kept.log
grep -q ' resolved ' resolved.log

# A node whose log was truncated inside the entry of k3, and the same node after a recovery.
raftctl -C truncated init -n 1
raftnode -q -C truncated -i 1 &
for i in 1 2 3; do raftctl -C truncated -W 60 put k$i VALUE-$i; done
kill -9 $!
exits 137 wait $!
segment=$(grep -l VALUE-3 truncated/n1/data/log/open-*)
truncate -s "$(grep -abo VALUE-3 "$segment" | cut -d : -f 1)" "$segment"
cp -a truncated recovered
exits 0 raftctl -C recovered recover -y
raftnode -q -C recovered -i 1 2>/dev/null &
raftctl -C recovered -W 60 put k4 VALUE-4
kill $!
wait $!
find . -type s -delete

exits 1 grep -rqaF -e "$tmp" -e "$bin" .
exits 1 grep -rqIwF "$(uname -n)" .
tar --sparse --owner=0 --group=0 -cf - . | xz -6 >"$here/stored.tar.xz"
