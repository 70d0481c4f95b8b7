#!/bin/bash
# RabbitMQ loses confirmed messages of a mirrored classic queue when a node is cut off
# (status 1).  With the operand "quorum", it uses a quorum queue, and loses none.
# Needs Debian's rabbitmq-server and python3-pika; RabbitMQ 4 has no mirrored queues.
# In an empty directory:
#	partsim run --hosts -n 3 /path/to/rabbitmq.sh [quorum]
set -eu
type=${1-classic}
# Debian's commands in /usr/sbin would switch to the user and the files of the service.
PATH=/usr/lib/rabbitmq/bin:$PATH
export HOME=$PWD RABBITMQ_LOGS=- RABBITMQ_LOG_BASE=$PWD RABBITMQ_CONF_ENV_FILE=/dev/null
export RABBITMQ_CONFIG_FILE=$PWD/rabbitmq.conf RABBITMQ_ENABLED_PLUGINS_FILE=$PWD/plugins
export ERL_FLAGS='+S 1 +sbwt none +sbwtdcpu none +sbwtdio none'	# no busy waiting

(umask 077; echo sesame >.erlang.cookie)
cat >rabbitmq.conf <<-END
	loopback_users = none
	net_ticktime = 8
	cluster_partition_handling = autoheal
	cluster_formation.peer_discovery_backend = classic_config
	cluster_formation.classic_config.nodes.1 = rabbit@n1
	cluster_formation.classic_config.nodes.2 = rabbit@n2
	cluster_formation.classic_config.nodes.3 = rabbit@n3
END
for n in n1 n2 n3; do
	RABBITMQ_MNESIA_BASE=$PWD/$n partsim start $n rabbitmq-server
	partsim -q wait port $n 5672 within 3m
done
if [ "$type" = classic ]; then
	partsim exec n1 rabbitmqctl -q set_policy mirrored . \
	    '{"ha-mode": "all", "ha-sync-mode": "automatic"}'
fi
lincheck run queue -n n1,n2,n3 --nemesis isolate -P 3 -r 60 -T 20s --fault-limit 2m \
    -o "rabbitmq-$type-queue.tsv" --report run.html \
    "${0%/*}/rabbitmq-client.py" '{node}' "$type"
