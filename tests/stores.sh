#!/usr/bin/env bash
# stores.sh [REGEX ...]: run the experiments of examples/ on real stores, with the
# setting that is unsafe and the one that is safe, and print a table of the verdicts.
# Each REGEX chooses the rows whose "example operand safe|unsafe" it matches:
#
#	make stores TESTS='mariadb rabbitmq.quorum' ROUNDS=5
#
# ROUNDS	how often each row runs (1); a round of all takes about 20 minutes
# STRICT=1	give every "partsim disk" the option --strict; with STRICT=0, none
# RUNS		the directory for the output of each run (build/stores); a run that
#		does not end as expected also leaves its histories, logs and data
#
# The warnings that lincheck gave for a safe setting follow its row.
# The status is 1 if a safe setting was convicted or never passed, or if an unsafe
# setting was never convicted.  The servers are Debian's, unpacked by peers.sh.

set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
PATH=${DSUTILS_BIN:-$root/build/bin}:$PATH
rounds=${ROUNDS:-1}
runs=$(realpath -m "${RUNS:-$root/build/stores}")
run_limit=15m
# shellcheck source=tests/support/hosts.bash
. "$root/tests/support/hosts.bash"

# example, its operand or -, what the setting is, nodes, server
list_rows() {
	cat <<-'END'
	sqlite			FULL		unsafe	1	sqlite
	sqlite			EXTRA		safe	1	sqlite
	git			-		unsafe	1	git
	git			sync		safe	1	git
	mariadb			2		unsafe	1	mariadb
	mariadb			1		safe	1	mariadb
	postgresql-powercut	off		unsafe	1	postgresql
	postgresql-powercut	on		safe	1	postgresql
	postgresql-failover	asynchronous	unsafe	2	postgresql
	postgresql-failover	synchronous	safe	2	postgresql
	nats-powercut		powercut	unsafe	3	old-nats
	nats-powercut		kill		safe	3	old-nats
	nats-blackout		-		unsafe	3	new-nats
	nats-blackout		always		safe	3	new-nats
	rabbitmq		classic		unsafe	3	rabbitmq
	rabbitmq		quorum		safe	3	rabbitmq
	redis-cluster		no		unsafe	3	redis
	redis-cluster		yes		safe	3	redis
	redis-sentinel		-		unsafe	3	redis
	redis-sentinel		driver		unsafe	3	redis
	etcd			serializable	unsafe	3	etcd
	etcd			-		safe	3	etcd
	raftnode		-		safe	3	raftnode
	END
}

choose_rows() {
	local IFS='|'
	list_rows | tr -s '\t' ' ' | awk -v regex="${*:-.}" '$1 " " $2 " " $3 ~ regex'
}

unpack() { PATH=$("$root/tests/support/peers.sh" "$@"):$PATH; }

# Print the name of the server's directory, which has the version: rabbitmqctl would
# leave an epmd running.  Like the example, prefer an installed server.
name_rabbitmq() {
	local dir
	for dir in {,"$root/build/peers/root"}/usr/lib/rabbitmq/lib/rabbitmq_server-*; do
		[ ! -d "$dir" ] || echo "${dir##*/}"
	done
}

# Put a server into PATH, and set $version.  nats-powercut.sh says why it needs an
# old NATS; sync_interval needs a new one.
prepare_server() {
	local ask
	case $1 in
	etcd)		unpack etcd-server; ask=(etcd --version) ;;
	git)		ask=(git --version) ;;
	mariadb)	unpack mariadb-{server,client}-core; ask=(mariadbd --version) ;;
	new-nats)	unpack -s sid nats-server; ask=(nats-server --version) ;;
	old-nats)	unpack -s bookworm nats-server; ask=(nats-server --version) ;;
	postgresql)	unpack postgresql; ask=(postgres --version) ;;
	raftnode)	ask=(raftnode --version) ;;
	redis)		unpack redis-server redis-tools; ask=(redis-server --version) ;;
	sqlite)		unpack sqlite3; ask=(sqlite3 --version) ;;
	rabbitmq)	unpack rabbitmq-server; ask=(name_rabbitmq) ;;
	esac
	version=$("${ask[@]}" </dev/null | grep -oE '[0-9]+(\.[0-9]+)+' | sed -n 1p)
}

# Run an example in a new directory, and print convicted, passed or unknown.  A script
# that fails may also exit with 1, so lincheck's verdict must agree with the status.
run_example() {
	local dir=$1 nodes=$2 example=$3 operands=("$4") status=0
	[ "$4" != - ] || operands=()
	rm -rf "$dir"
	mkdir "$dir"
	(cd "$dir" && exec timeout --foreground "$run_limit" "${as_user[@]}" \
	    partsim run --hosts -n "$nodes" "$root/examples/$example.sh" \
	    "${operands[@]}") </dev/null &>"$dir.out" || status=$?
	case $status:$(grep '^verdict: ' "$dir.out") in
	'1:verdict: not-'*)	echo convicted ;;
	'0:verdict: '*)		echo passed ;;
	*)			echo unknown ;;
	esac
}

print_row() { printf '%-20s %-13s %-7s %-9s %9s %6s %7s %7s  %s\n' "$@" | sed 's/ *$//'; }

print_warnings() { sed -n 's/^lincheck: /    warning: /p' "$@" | sort -u; }

# Run a row $rounds times and print it.  Fails if the row is not as expected.
run_row() {
	local example=$1 operand=$2 setting=$3 nodes=$4 server=$5
	local PATH=$PATH version expected=passed began round dir outcome complaint=''
	local -A count=([convicted]=0 [passed]=0 [unknown]=0)
	local outputs=()

	if ! prepare_server "$server"; then
		print_row "$example" "$operand" "$setting" - - - - - 'FAILED: no server'
		return 1
	fi
	if [[ $example:$operand == rabbitmq:classic && ${version%%.*} -ge 4 ]]; then
		print_row "$example" "$operand" "$setting" "$version" - - - - \
		    'skipped: no mirrored queues'
		return 0
	fi

	[ "$setting" = safe ] || expected=convicted
	began=$SECONDS
	for ((round = 1; round <= rounds; round++)); do
		dir=$runs/$example.$operand${STRICT:+.strict$STRICT}.$round
		outcome=$(run_example "$dir" "$nodes" "$example" "$operand")
		outputs+=("$dir.out")
		count[$outcome]=$((count[$outcome] + 1))
		[ "$outcome" != "$expected" ] || rm -rf "$dir"
	done

	if [[ $setting == safe && ${count[convicted]} -gt 0 ]]; then
		complaint='FAILED: convicted'
	elif [ "${count[$expected]}" -eq 0 ]; then
		complaint="FAILED: never $expected"
	fi
	print_row "$example" "$operand" "$setting" "$version" "${count[convicted]}" \
	    "${count[passed]}" "${count[unknown]}" \
	    $(((SECONDS - began) / rounds)) "$complaint"
	[ "$setting" != safe ] || print_warnings "${outputs[@]}"
	[ -z "$complaint" ]
}

# The examples are scripts of bash, so they call this function instead of the program.
if [ -n "${STRICT-}" ]; then
	partsim() {
		local word words=()
		for word; do
			[ "$word" = --strict ] || words+=("$word")
			[[ $word != disk || $STRICT == 0 ]] || words+=(--strict)
		done
		command partsim "${words[@]}"
	}
	export -f partsim
fi

if [[ ! $rounds =~ ^[1-9][0-9]*$ ]]; then
	echo "stores: ROUNDS=$rounds: not a positive number" >&2
	exit 64
fi
mapfile -t rows < <(choose_rows "$@")
if [ ${#rows[@]} -eq 0 ]; then
	echo "stores: no row matches $*" >&2
	exit 64
fi

mkdir -p "$runs"
failed=0
print_row example operand setting version convicted passed unknown s/run ''
for row in "${rows[@]}"; do
	read -ra fields <<<"$row"
	run_row "${fields[@]}" || failed=$((failed + 1))
done
echo "stores: ${#rows[@]} rows, $failed failed; the output of the runs is in $runs"
[ "$failed" -eq 0 ]
