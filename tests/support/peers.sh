#!/usr/bin/env bash
# peers.sh PACKAGE ...: fetch Debian packages with the libraries that the
# machine lacks and unpack them under build/peers.  Nothing is installed and
# nothing is started.  Prints the directory with their programs:
#
#	PATH=$(tests/support/peers.sh redis-server redis-tools):$PATH
#
# Each program there is a small script that sets LD_LIBRARY_PATH and becomes
# the real one, so its pid is the program's own.
#
# peers.sh -s SUITE PACKAGE ...: the same from another Debian suite (bookworm,
# trixie, sid), without libraries: for programs written in Go.
#
# Where apt cannot bring the packages, or with DEPS=no, the directory has links to
# the programs in PATH, and missing.sh in place of the others.

set -euo pipefail

repo=$(cd "$(dirname "$0")/../.." && pwd)
peers=$repo/build/peers
suite=''
apt=(apt-get -q -o APT::Sandbox::User=root)		# apt then stays the calling user
if [ "${1-}" = -s ]; then
	suite=$2 peers+=/$2
	apt+=(-o Dir::Etc::SourceList="$peers/sources.list"
	    -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$peers/lists"
	    -o Dir::Cache="$peers" -o Acquire::Languages=none)
	shift 2
fi
root=$peers/root
mkdir -p "$peers/bin" "$peers/done" "$root"

if [ $# -eq 0 ]; then
	echo 'usage: peers.sh [-s suite] package ...' >&2
	exit 64
fi

# The packages, and the libraries apt would have to install for them.  All at
# once: apt-get reads its lists anew each time.
with_libraries() {
	printf '%s\n' "$@"
	[ -z "$suite" ] || return 0
	apt-get -s -q --no-install-recommends install "$@" 2>/dev/null |
	    awk '$1 == "Inst" && $2 ~ /^(lib|erlang-)/ { print $2 }'
}

# Package lists of the suite, from the machine's own mirror and apart from its own.
suite_lists() {
	local uri keys=/usr/share/keyrings/debian-archive-keyring.gpg
	# shellcheck disable=SC2016
	uri=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
	echo "deb [signed-by=$keys] $uri $suite main" >"$peers/sources.list"
	mkdir -p "$peers/lists/partial"
	"${apt[@]}" update >&2
}

fetch() {
	local package deb missing=()
	for package; do
		[ -e "$peers/done/$package" ] || missing+=("$package")
	done
	[ ${#missing[@]} -gt 0 ] || return 0
	echo "peers: fetching ${missing[*]}" >&2
	# Into an empty directory: the files' names are not known beforehand.
	rm -rf "$peers/deb"
	mkdir "$peers/deb"
	(cd "$peers/deb" && "${apt[@]}" download "${missing[@]}") >&2 || return
	for deb in "$peers"/deb/*.deb; do
		dpkg-deb -x "$deb" "$root" || return
	done
	rm -rf "$peers/deb"
	touch "${missing[@]/#/$peers/done/}"
}

# PostgreSQL refuses to run as root; in a namespace it is "nobody", since it
# also wants its user to have a name.
disguise() {
	case $1:$(id -u) in
	initdb:0 | postgres:0)
		echo 'unshare --user --map-user=65534 --map-group=65534 --' ;;
	esac
}

# These scripts look for the rest of their package in /usr.
relocate() {
	local script
	for script in "$root"/usr/lib/erlang/{,erts-*/}bin/erl \
	    "$root"/usr/bin/mariadb-install-db; do
		[ ! -f "$script" ] || sed -i -e "s|ROOTDIR=/usr/|ROOTDIR=$root/usr/|" \
		    -e "s|^basedir=\"\"$|basedir=$root/usr|" "$script"
	done
}

wrap() {
	local program name libs
	libs=$(find "$root/usr/lib" "$root/lib" -name '*.so.*' -printf '%h\n' \
	    2>/dev/null | sort -u | paste -sd :) || :
	for program in "$root"/usr/bin/* "$root"/usr/sbin/* \
	    "$root"/usr/lib/{postgresql/*,rabbitmq}/bin/*; do
		[ -x "$program" ] || continue
		name=${program##*/}
		# Written beside and moved: another run may be reading it.
		{
			echo '#!/bin/sh'
			printf 'export LD_LIBRARY_PATH="%s"\n' "$libs"
			printf 'exec %s "%s" "$@"\n' "$(disguise "$name")" \
			    "$program"
		} >"$peers/bin/.$name.$$"
		chmod +x "$peers/bin/.$name.$$"
		mv "$peers/bin/.$name.$$" "$peers/bin/$name"
	done
}

# The programs of a package that the tests use.
programs_of() {
	case $1 in
	dnsmasq-base)	echo dnsmasq ;;
	etcd-client)	echo etcdctl ;;
	etcd-server)	echo etcd ;;
	mariadb-client*) echo mariadb ;;
	mariadb-server*) echo mariadbd mariadb-install-db ;;
	openssh-server)	echo sshd ;;
	postgresql*)	echo initdb postgres pg_ctl pg_isready pgbench psql ;;
	prometheus)	echo prometheus promtool ;;
	rabbitmq-server) echo rabbitmq-server rabbitmqctl ;;
	redis-tools)	echo redis-cli redis-benchmark ;;
	*)		echo "$1" ;;
	esac
}

link_from_path() {
	local package name program
	for package; do
		for name in $(programs_of "$package"); do
			program=$(type -aP "$name" | grep -vF "$peers/" | sed -n 1p) ||
			    program=$repo/tests/support/missing.sh
			[ "$peers/bin/$name" -ef "$program" ] ||
			    ln -sf "$program" "$peers/bin/$name"
		done
	done
}

# Print the Debian packages to download; fail if apt does not have them.
find_packages() {
	local name version names=()
	[ "${DEPS-}" != no ] && command -v apt-get >/dev/null || return
	"$repo/tools/deps.sh" --lists || return
	[ -z "$suite" ] || suite_lists || return
	for name; do
		case $name in
		postgresql)
			version=$(apt-cache depends postgresql |
			    sed -n 's/.*Depends: postgresql-\([0-9]*\)$/\1/p')
			names+=(postgresql{,-client}-"$version") ;;
		prometheus)	# Debian 13 has promtool in a package of its own.
			names+=(prometheus)
			[[ $(apt-cache depends prometheus) != *promtool* ]] ||
			    names+=(promtool) ;;
		*)
			names+=("$name") ;;
		esac
	done
	with_libraries "${names[@]}" | sort -u
}

exec 9>"$peers/lock"
flock 9
names=()
for name; do
	[ -e "$peers/done/.$name" ] || names+=("$name")
done
if [ ${#names[@]} -gt 0 ]; then
	# shellcheck disable=SC2086	# a list of names
	if packages=$(find_packages "${names[@]}") && fetch $packages; then
		relocate
		wrap
		touch "${names[@]/#/$peers/done/.}"
	else
		link_from_path "${names[@]}"
	fi
fi
printf '%s\n' "$peers/bin"
