#!/bin/bash
# sqlite-client.sh FILE SYNCHRONOUS: a client of "lincheck run set".  It turns operations
# into SQL for one sqlite3, which prints the answers and exits at the first error.
translate() {
	echo "pragma synchronous = $1;"
	while read -r function _ item; do
		case $function in
		add)	printf '%s\n' "insert into items values ($item);" '.print ok' ;;
		read)	echo "select 'ok', group_concat(item, ' ') from items;" ;;
		esac
	done
}
exec sqlite3 -init /dev/null -batch -bail -separator ' ' "$1" < <(translate "$2") >&3
