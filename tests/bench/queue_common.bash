# shellcheck shell=bash disable=SC2154	# bench sets work
# queue_common: what queue.sh and queue_keys.sh share, after bench.bash.

compile peer queue_peer.c
compile timer queue_time.c

# COUNT lines of 100 bytes, whose first fields are KEYS values in turn.
lines() {	# count [keys]
	perl -e 'printf "%09d %089d\n", $_ % $ARGV[1], $_ for 1 .. $ARGV[0]' \
	    "$1" "${2:-$1}"
}

# The servers are up before their time begins; so is the queue.
fresh() {
	rm -rf q
	qctl create q
}

filled() { fresh; qpush "${@:2}" q <"$1"; }	# file [option ...]

push() {	# file [option ...]
	local count
	count=$(wc -l <"$1")
	fresh
	rate "$count" qpush "${@:2}" q <"$1"
	[ "$(qdepth q)" -eq "$count" ]
}

# Into a file, which qpop syncs before it acknowledges.
pop() {		# file [option of qpush ...]
	filled "$@"
	rm -f got
	rate "$(qdepth q)" sh -c 'qpop -a q >got'
	cmp got "$1"
}

# Four at once, each with its number as the last argument.
four() {
	local i jobs=()
	for i in 1 2 3 4; do
		"$@" "$i" >/dev/null 2>&1 &
		jobs+=($!)
	done
	for i in "${jobs[@]}"; do wait "$i"; done
}

take_any() { qpop -a q || [ $? -eq 1 ]; }	# 1: others took all

pop_four() {	# consumer file [option of qpush ...]
	filled "${@:2}"
	rate "$(qdepth q)" four "$1"
	[ "$(qdepth q)" -eq 0 ]
}

redis() {	# appendfsync
	rm -rf data sock
	mkdir data
	start '[ -S sock ]' redis-server --unixsocket "$work/sock" --port 0 \
	    --save '' --appendonly yes --appendfsync "$1" \
	    --auto-aof-rewrite-percentage 0 --dir "$work/data"
}

# Clients tell their figure on stderr; messages go to stdout.
client() { { "$@" >/dev/null; } 2>&1; }

push_redis() { redis "$1"; client ./peer redis-push sock "$2"; }

pop_redis() {	# appendfsync file batch
	push_redis "$1" "$2" >/dev/null
	client ./peer redis-pop sock "$(wc -l <"$2")" "$3"
}

take_redis() { ./peer redis-pop sock "$1" 1000; }

pop_redis_four() {	# file
	local count
	count=$(wc -l <"$1")
	push_redis everysec "$1" >/dev/null
	rate "$count" four take_redis "$count"
}

# The private memory of a command, in MiB.
memory() { client ./timer memory "$@" | awk '{ print $1 / 1024 }'; }
