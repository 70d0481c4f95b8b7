#!/usr/bin/env bash
# client.sh NODE WORKLOAD: a client of "lincheck run", for store.py.
set -eu
LC_ALL=C

while read -r function key value; do
	[ "$2 $function" != 'set read' ] || function=members
	if ! exec 4<>"/dev/tcp/$1/7468"; then
		echo fail >&3
		continue
	fi
	printf '{"f": "%s", "key": "%s", "value": "%s"}\n' \
	    "$function" "$key" "$value" >&4
	read -r reply <&4
	case $function:$reply in
	read:*'"ok"'* | members:*'"ok"'*)
		reply=${reply#*\"value\": }
		echo "ok ${reply//[^0-9 ]/}" ;;
	*'"ok"'*)	echo ok ;;
	*'"fail"'*)	echo fail ;;
	*)		echo info ;;
	esac >&3
done
