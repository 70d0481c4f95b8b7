#!/usr/bin/env bash
# lincheck.sh: the judges of lincheck against brute force for TIME seconds (60):
# COUNT (500) random histories of every model and level a round, from SEED on.
# Before that, FORMATS (20000) random histories, each in every format, and
# LISTS (100000) histories of transactions against a naive judge.

set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
count=${COUNT:-500} seed=${SEED:-1} end=$((SECONDS + ${TIME:-60}))
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
make -s -C "$root" build/bin/unit/linz_test build/bin/unit/linz_formats_test \
    build/bin/unit/lincheck_txn_test >&2 || exit 70
if ! "$root/build/bin/unit/linz_formats_test" "${FORMATS:-20000}" "$seed" \
    >"$work/out"; then
	grep -v '^ok' "$work/out"
	exit 1
fi
echo "${FORMATS:-20000} random histories have one verdict in every format"
if ! "$root/build/bin/unit/lincheck_txn_test" "${LISTS:-100000}" "$seed" >"$work/out"; then
	grep -v '^ok' "$work/out"
	exit 1
fi
echo "${LISTS:-100000} random histories of transactions, all judged by definition"
for ((round = 0; round == 0 || SECONDS < end; round++)); do
	if ! "$root/build/bin/unit/linz_test" "$count" $((seed + round)) >"$work/out"; then
		grep -v '^ok' "$work/out"
		echo "again: TIME=0 COUNT=$count SEED=$((seed + round)) $0"
		echo "they differ, seed $((seed + round))"
		exit 1
	fi
done
echo "$((round * count)) random histories of each of" \
    "$(grep -c '^ok' "$work/out") kinds, all judged like brute force"
