#!/usr/bin/env bash
# partsim_strict.sh: what "partsim disk --strict" costs a server that creates and
# renames files, beside the same server on a disk without the option.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench partsim redis-server redis-tools
compile files partsim_files.c
n=${N:-$(full 10000 2000)}
export PARTSIM_NET=$work/net
partsim run --hosts -n 1 true || { [ $? -eq 77 ] && echo 'no hosts: skipped'; exit; }

# host [--strict]: bring up n1, with the empty disk ./data.
host() {
	rm -rf data
	start 'grep -qs ready "$log"' partsim up --hosts -n 1
	partsim disk "$@" n1 data
}

# serve port command ...
serve() {
	partsim start n1 "${@:2}"
	partsim -q wait port n1 "$1"
}

# served mode count
served() {
	serve 7000 ./files serve "$1"
	rate "$2" partsim exec '?' ./files ask "$2"
}

redis_saves() {
	serve 6379 redis-server --dir data --protected-mode no
	rate $((n / 5)) partsim exec '?' redis-cli -h n1 -r $((n / 5)) save
}

alone() { rate "$n" partsim exec n1 ./files "$1" "$n"; }

cost() {	# title target measurement
	versus "$1" "$2" "host --strict; $3" "host; $3"
}

about 'Ours is a server on a strict disk;' \
    'the peer is the same server on a disk without --strict.'
heading 'files created and renamed a second'
cost 'Redis, SAVE' '>= 0.7' redis_saves
cost 'a server that replaces files and syncs' '>= 0.7' "served synced $((n / 5))"
cost 'a server that replaces files, without a sync' '>= 0.7' "served replace $n"
cost 'a server that adds files, without a sync' '>= 0.7' "served new $n"
cost 'a loop that adds files and does nothing else' - 'alone new'
