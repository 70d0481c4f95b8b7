#!/bin/bash
# mariadb-client.sh HOST: a client of "lincheck run set".  It turns operations into
# SQL for one mariadb, which prints the answers and exits at the first error.
translate() {
	while read -r function _ item; do
		case $function in
		add)	echo "insert into items values ($item); select 'ok';" ;;
		read)	echo "select concat_ws(' ', 'ok', group_concat(item separator ' '))
			    from items;" ;;
		esac
	done
}
# By default, group_concat would cut a long list short, and items would seem lost.
exec mariadb --no-defaults --batch --unbuffered --skip-column-names --skip-reconnect \
    --init-command='set group_concat_max_len = 1 << 30' -h "$1" test < <(translate) >&3
