#!/bin/bash
# SQLite commits by deleting its rollback journal.  By default (synchronous=FULL) it
# does not sync the deletion, so a power cut can undo the last commit (status 1).
# With the operand EXTRA, it syncs the directory too, and loses nothing.
# Needs Debian's sqlite3 and socat.  In an empty directory:
#	partsim run --hosts -n 1 /path/to/sqlite.sh [EXTRA]
set -eu
export CLIENT=${0%/*}/sqlite-client.sh SYNCHRONOUS=${1-FULL}

partsim disk --strict n1 data	# Without --strict, a deletion always survives.
sqlite3 data/db 'create table items (item int)'
# SQLite is a library, so its client must run on the node that loses power.
# socat starts one there for each connection, and another socat relays to it.
partsim start n1 socat tcp-listen:7000,fork,reuseaddr \
    system:'exec \"$CLIENT\" data/db $SYNCHRONOUS 3>&1'
partsim -q wait port n1 7000
lincheck run set -n n1 --nemesis powercut -P 1 -r 50 -T 2s --settle 4s \
    -o "sqlite-synchronous-$SYNCHRONOUS.tsv" --report run.html \
    sh -c 'exec socat - tcp:{node}:7000 >&3'
