#!/bin/bash
# PostgreSQL keeps every commit through power cuts.  With the operand "off", which
# sets synchronous_commit, it loses the last commits before a cut (status 1).
# Needs Debian's postgresql.  In an empty directory, and not as root:
#	partsim run --hosts -n 1 /path/to/postgresql-powercut.sh [off]
set -eu
for bin in /usr/lib/postgresql/*/bin; do PATH=$PATH:$bin; done
export PGUSER=test PGDATABASE=postgres

partsim disk n1 data
initdb --no-sync -A trust -U test data >initdb.log
echo 'host all all samenet trust' >>data/pg_hba.conf
postgres --single -D data postgres <<<'create table items (item int)' &>>initdb.log
# Unlike files in /dev/shm, the shared memory of System V ends with the host.
partsim start n1 postgres -D data -h n1 -k '' \
    -c dynamic_shared_memory_type=sysv -c "synchronous_commit=${1-on}"
lincheck run set -n n1 --nemesis powercut --time 10s --settle 10s --report run.html \
    -o "postgresql-synchronous-commit-${1-on}.tsv" "${0%/*}/postgresql-client.sh" '{node}'
