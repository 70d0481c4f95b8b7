#!/usr/bin/env bash
# raft_schedules.sh: raftnode's consensus under random schedules in virtual time
# (tests/unit/raft_sim), for TIME seconds (60), from SEED on.

set -uo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
seed=${SEED:-1} end=$((SECONDS + ${TIME:-60})) each=500
if [ ! -x "$root/build/bin/raftnode" ]; then
	echo 'no raftnode, skipped'
	exit 0
fi
make -s -C "$root" build/bin/unit/raft_sim_test >&2 || exit 70
for ((at = seed; at == seed || SECONDS < end; at += each)); do
	said=$("$root/build/bin/unit/raft_sim_test" -s "$at" -n "$each") && continue
	echo "$said"
	echo "a schedule failed, among the $each seeds from $at"
	exit 1
done
echo "$((at - seed)) schedules in virtual time, none broke a rule"
