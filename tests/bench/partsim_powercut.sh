#!/usr/bin/env bash
# partsim_powercut.sh: what it costs a server to be ready for a power cut.  Each
# runs on a host with "partsim disk", beside itself on a host without.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'partsim lincheck' etcd-server nats-server redis-server redis-tools
# Unlike an installed PostgreSQL, this one also runs for root.
PATH=$("$root/tests/support/peers.sh" postgresql):$PATH
time=${TIME:-$(full 3 1)}
export PARTSIM_NET=$work/net PGHOST=n1 PGUSER=bench PGDATABASE=postgres
partsim run --hosts -n 1 true || { [ $? -eq 77 ] && echo 'no hosts: skipped'; exit; }

# host disk|plain: bring up n1, with the empty directory ./data.
host() {
	rm -rf data
	mkdir -m 700 data
	start 'grep -qs ready "$log"' partsim up --hosts -n 1
	[ "$1" = plain ] || partsim disk n1 data
}

# serve port command ...
serve() {
	partsim start n1 "${@:2}"
	partsim -q wait port n1 "$1"
}

client() { partsim exec '?' "$@"; }

initdb --no-sync -A trust -U bench template >/dev/null
echo 'host all all samenet trust' >>template/pg_hba.conf
postgres --single -D template postgres <<<'create table items (item int)' &>/dev/null
echo 'insert into items values (1)' >insert.sql

# postgresql_inserts clients synchronous_commit
postgresql_inserts() {
	cp -a template/. data
	sync -f data
	serve 5432 postgres -D data -h n1 -k '' \
	    -c dynamic_shared_memory_type=sysv -c "synchronous_commit=$2"
	client timeout 60 sh -c 'until pg_isready -q; do sleep 0.1; done'
	client pgbench -n -f insert.sql -c "$1" -T "$time" |
	    awk '/^tps/ { print $3 }'
}

redis_sets() {
	serve 6379 redis-server --dir data --protected-mode no --appendonly yes
	client redis-benchmark -h n1 -c 6 -t set -n $((time * 5000)) --csv |
	    awk -F '"' '/^"SET/ { print $4 }'
}

etcd_operations() {
	serve 2379 etcd --data-dir data --heartbeat-interval 10 \
	    --election-timeout 50 --listen-client-urls http://0.0.0.0:2379 \
	    --advertise-client-urls http://n1:2379
	client lincheck run register -n n1 -P 6 -r 1000000 --time "$time" \
	    "$root/examples/etcd-client.py" '{node}' >result
	# "operations: 568 in 3.1s: 503 ok, ..."
	awk '/^operations/ { print $5 / $4 }' result
}

nats_publishes() {
	serve 4222 nats-server --jetstream --store_dir data
	client "$root/examples/nats-client.py" n1 1
	seq -f 'add - %.0f' $((time * 3000)) >adds
	rate $((time * 3000)) client "$root/examples/nats-client.py" n1 \
	    <adds 3>/dev/null
}

small_writes() {
	rate 100000 partsim exec n1 \
	    dd if=/dev/zero of=data/file bs=100 count=100000 status=none
}

cost() {	# title target measurement
	versus "$1" "$2" "host disk; $3" "host plain; $3"
}

about 'Ours is a server on a host that is ready for a power cut;' \
    'the peer is the same server on an ordinary host.'
heading 'operations a second'
cost 'PostgreSQL, inserts by 6 clients' '>= 0.55' 'postgresql_inserts 6 on'
cost 'PostgreSQL, inserts by 1 client' - 'postgresql_inserts 1 on'
cost 'PostgreSQL, 6 clients, synchronous_commit=off' - 'postgresql_inserts 6 off'
cost 'etcd, reads and writes by 6 clients' - etcd_operations
cost 'NATS JetStream, messages of 1 client' - nats_publishes
cost 'Redis, SET by 6 clients, appendfsync everysec' - redis_sets
cost 'dd, writes of 100 bytes and nothing else' - small_writes
