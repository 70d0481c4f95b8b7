#!/usr/bin/env bash
# queue_nats.sh: a queue at a NATS server beside a plain program with libnats
# that does the same work (queue_nats.c), and beside a queue in a directory.
# N (200000) lines of 100 bytes; a file is pushed, and popped into a pipe.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench 'qpush qpop qctl partsim' nats-server
n=${N:-$(full 200000 20000)}
pkg-config --exists libnats || { echo 'no libnats: skipped'; exit 0; }
peer_version nats-server "$(version_of nats-server --version)"
peer_version libnats "$(pkg-config --modversion libnats)"
compile peer queue_nats.c -lnats
seq -f '%099.0f' "$n" >lines

cat >conf <<END
listen: "127.0.0.1:-1"
ports_file_dir: "$work"
jetstream { store_dir: "$work/store" }
END
url() { grep -ho 'nats://[^"]*' ./*.ports 2>/dev/null; }
start 'url >/dev/null' nats-server -c conf
url=$(url)
qctl create "$url/q"

# A purge would leave the ids, whose table grows during some runs and not others.
empty() { qctl rm "$url/q" && qctl create "$url/q"; }
fill() { empty && qpush -q "$url/q" <lines; }

push() {
	empty
	rate "$n" qpush "$url/q" <lines
	[ "$(qdepth "$url/q")" -eq "$n" ]
}
plain_push() {
	empty && rate "$n" ./peer "$1" "$url" dsqueue-q dsqueue.q.free.= <lines
}
local_push() { rm -rf q && rate "$n" qpush q <lines; }
about 'Lines of 100 bytes pass through one NATS server on this machine.' \
    'The peer is a small C program that does the same with libnats.' \
    'The server answers before it syncs; qpush into a directory does sync.'
compare 'push to a server, lines/s' push \
    'plain libnats' '>= 0.8' 'plain_push push' \
    'libnats, ids as long' - 'plain_push same' 'a directory' - local_push

twenty() { for _ in {1..20}; do "$@"; done; }
once() { seconds twenty qpush "$url/q" x; }
plain_once() { seconds twenty ./peer once "$url" dsqueue-q dsqueue.q.free.=; }
compare '20 one-shot pushes, seconds' once \
    'plain libnats' '<= 1.3' plain_once

pop() { fill && rate "$n" sh -c 'qpop -a "$1" | cat >got' - "$url/q"; }
plain_pop() {
	fill && rate "$n" sh -c './peer pop "$1" dsqueue-q "dsqueue.q.free.>" "$2" |
	    cat >got' - "$url" "$n"
}
local_pop() {
	rm -rf q && qpush q <lines && rate "$n" sh -c 'qpop -a q | cat >got'
}
compare 'pop from a server, lines/s' 'pop; cmp got lines' \
    'plain libnats' '>= 0.9' 'plain_pop; cmp got lines' \
    'a directory' - 'local_pop; cmp got lines'

about 'One empty job at a time.  Only qpop stores each try before the job,' \
    'and passes the job to a worker process.'
few=$((n / 50))
work() {
	head -n "$few" lines | qpush "$1" && rate "$few" qpop -a --worker "$1" \
	    sh -c 'while read -r line; do echo 0 >&3; done'
}
plain_work() {
	head -n "$few" lines | qpush "$url/q" && rate "$few" sh -c './peer each "$1" \
	    dsqueue-q "dsqueue.q.free.>" "$2" >got' - "$url" "$few"
}
compare 'qpop --worker, jobs/s' 'work "$url/q"' \
    'plain libnats, one by one' - plain_work 'a directory' - 'work jobs'

about 'Empty jobs with a round trip of 20 ms to the server, made by partsim.' \
    'The time includes connecting.'
export PARTSIM_NET=$work/net
start 'grep -q ready "$log"' partsim up -n worker,server
far=nats://$(partsim link worker server listen tcp:127.0.0.1:0 \
    to "tcp:${url#nats://}" | grep -o '127[0-9.:]*')
partsim -q delay worker server 10ms
slow=$(full 250 100)
answer='$| = 1; print /"tag":(\d+)/, " 0\n"'

# far_jobs COUNT KEYS ARGUMENT ...: no keys if KEYS is 0.
far_jobs() {
	empty
	seq "$1" | awk -v keys="$2" '{ print (keys ? $1 % keys " " : "") $1 }' |
	    qpush -qK ' ' "$url/q"
	rate "$1" qpop -a "${@:3}"
}
slots() { far_jobs $(($1 * slow)) "$2" -P "$1" "$far/q" true; }
batches() {
	far_jobs $((48 * slow)) 0 --worker -J -b 64 "$far/q" sh -c \
	    'perl -ne "$0" >&3; grep VmHWM /proc/$PPID/status >peak' "$answer"
}
compare 'server 20 ms away, -P 16, jobs/s' 'slots 16 0' \
    'qpop -P 1' '>= 10' 'slots 1 0'
compare 'server 20 ms away, 1,000 keys, -P 16, jobs/s' 'slots 16 1000' \
    'qpop -P 1' '>= 10' 'slots 1 1000'
compare 'server 20 ms away, --worker -J -b 64, jobs/s' batches \
    'qpop -P 1' '>= 30' 'slots 1 0'
peak_mib() { awk '{ printf "%.1f\n", $2 / 1024 }' peak; }
figure 'peak memory of qpop, MiB' '<= 32' peak_mib
