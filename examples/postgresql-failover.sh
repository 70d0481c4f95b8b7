#!/bin/bash
# PostgreSQL loses commits when an asynchronous standby takes over (status 1).
# With the operand "synchronous", commits wait for the standby, and none is lost.
# Needs Debian's postgresql.  In an empty directory, and not as root:
#	partsim run --hosts -n 2 /path/to/postgresql-failover.sh [synchronous]
set -eu
for bin in /usr/lib/postgresql/*/bin; do PATH=$PATH:$bin; done
export PGUSER=test PGDATABASE=postgres
case ${1-asynchronous} in
asynchronous)	standbys='' ;;
synchronous)	standbys='*' ;;
*)		echo "usage: $0 [synchronous]" >&2; exit 64 ;;
esac

for n in n1 n2; do partsim disk $n $n; done
initdb --no-sync -A trust -U test n1 >initdb.log
printf 'host %s all samenet trust\n' all replication >>n1/pg_hba.conf
postgres --single -D n1 postgres <<<'create table items (item int)' &>>initdb.log
cp -a n1/. n2
touch n2/standby.signal
server=(postgres -h '*' -k '' -c dynamic_shared_memory_type=sysv)
partsim start n1 "${server[@]}" -D n1 -c "synchronous_standby_names=$standbys"
partsim start n2 "${server[@]}" -D n2 -c primary_conninfo=host=n1
until psql -h n1 -XAtc 'table pg_stat_replication' 2>&1 | grep -q streaming; do
	((SECONDS < 120)) || exit 2
	sleep 0.5
done

# Each client connects to the first of n2 and n1 that accepts writes.
mkfifo ready
PGTARGETSESSIONATTRS=read-write lincheck run set --time 10s --settle 10s \
    -o "postgresql-${1-asynchronous}-standby.tsv" \
    --report run.html --ready-fd 4 "${0%/*}/postgresql-client.sh" n2,n1 4>ready &
read -r <ready || exit 2
sleep 2
partsim -q isolate n1	# The standby falls behind, and then the primary fails.
sleep 2
partsim -q powercut n1
psql -h n2 -Xc 'select pg_promote()' >promote.log
wait $!
