# shellcheck shell=bash disable=SC2154	# bench.bash sets root and started
# raft: what the benchmarks of raftnode share; it is loaded after bench.bash.
#
#	use_etcd		the newest etcd and etcdctl of Debian, or of ETCD_SUITE
#	build_go OUT SOURCE	a client in Go, from this directory
#	cpu_us PID ...		the processor time of these and their children
#	note_cpu FILE BEFORE N PID ...	add a line: microseconds since BEFORE,
#				for each of N requests

use_etcd() {
	local peers=$root/tests/support/peers.sh
	PATH=$("$peers" -s "${ETCD_SUITE:-sid}" etcd-server etcd-client):$PATH
	peer_version etcd "$(version_of etcd --version)"
}

# etcd 3.5, in Debian 13 and later, has another path for its library.
build_go() {
	local libraries=/usr/share/gocode
	cp "$root/tests/bench/$2" "$1.go"
	[ ! -d "$libraries/src/go.etcd.io/etcd/client/v3" ] ||
	    sed -i 's|go.etcd.io/etcd/clientv3|go.etcd.io/etcd/client/v3|' "$1.go"
	GO111MODULE=off GOPATH=$libraries GOCACHE=$root/build/gocache \
	    go build -o "$1" "$1.go"
}

# raftnode writes snapshots and runs scripts in child processes.
cpu_us() {
	local server pid
	for server; do
		for pid in "$server" $(pgrep -P "$server" || :); do
			cat "/proc/$pid/stat" 2>/dev/null || :
		done
	done | awk -v hz="$(getconf CLK_TCK)" '
	    { ticks += $14 + $15 + $16 + $17 }
	    END { printf "%.0f\n", ticks * 1e6 / hz }'
}

note_cpu() {
	awk -v before="$2" -v n="$3" -v now="$(cpu_us "${@:4}")" \
	    'BEGIN { printf "%.2f\n", (now - before) / n }' >>"$1"
}
