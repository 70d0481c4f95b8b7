#!/bin/bash
# MariaDB keeps every commit through power cuts.  With the operand 2, which sets
# innodb_flush_log_at_trx_commit, it loses the last ones (status 1), even though it
# syncs its binary log.  Needs Debian's mariadb-server-core and mariadb-client-core.
# In an empty directory, and not as root:
#	partsim run --hosts -n 1 /path/to/mariadb.sh [2]
set -eu
PATH=$PATH:/usr/sbin
options=(--no-defaults --datadir="$PWD/data" --innodb-log-file-size=8M)

partsim disk n1 data
mariadb-install-db "${options[@]}" >install.log
echo 'create table if not exists test.items (item int);' >init.sql
# With buffering, the log is not written with O_DIRECT, which partsim cannot undo.
partsim start n1 mariadbd "${options[@]}" --socket=socket --init-file="$PWD/init.sql" \
    --skip-grant-tables --skip-name-resolve --log-bin --sync-binlog=1 \
    --innodb-log-file-buffering=on --innodb-flush-log-at-trx-commit="${1-1}"
partsim -q wait port n1 3306
lincheck run set -n n1 --nemesis powercut --settle 10s --report run.html \
    -o "mariadb-flush-log-at-trx-commit-${1-1}.tsv" "${0%/*}/mariadb-client.sh" '{node}'
