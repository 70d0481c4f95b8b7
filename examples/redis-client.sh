#!/bin/bash
# redis-client.sh HOST [PASSWORD]: a client of "lincheck run set", for Redis and
# raftnode.  The set is a string of items.  After any other reply, it exits.
set -eu
exec 4<>"/dev/tcp/$1/6379"
ask() { echo "$*" >&4; IFS=$'\r' read -r reply <&4; }

[ $# = 1 ] || ask AUTH "$2"
while read -r function key item; do
	if [ "$function" = add ]; then ask APPEND "$key" "\"$item \""; else ask GET "$key"; fi
	case $reply in
	:* | '$-1')	echo ok ;;	# the new length, or no such key
	'$'*)		read -r items <&4; echo "ok $items" ;;
	-READONLY*)	echo fail ;;	# A replica refuses writes.
	-MOVED* | -CLUSTERDOWN*) echo fail ;;	# The key is in another shard, or in none.
	*)		echo "$reply" >&2; exit 1 ;;
	esac >&3
done
