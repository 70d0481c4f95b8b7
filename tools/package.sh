#!/usr/bin/env bash
# package.sh [-a ARCHITECTURE] SUITE ...: what a newcomer does on a fresh Debian
# (bookworm, trixie, sid), and what its package does.  In a bare root of the suite:
# the two commands of README.md; in a second one the package is built and looked at
# by lintian; in a third it is installed, does the main job, and is removed, and
# nothing is left.  The two commands run twice more: without libraft, and as a user
# who has no sudo, apt or dpkg.  A compiler's warning is a failure.  Ends with the
# seconds of each step.
#
# With -a, such as "-a arm64", the package is only cross-built and looked at, and
# the C files of the tests are compiled.
#
# Needs root, debootstrap and some minutes; no part of `make check`.  Takes what
# is committed.  MIRROR is where packages come from, else where this machine
# gets its own; BARE a root that debootstrap made before, which is copied.  The
# packages stay in build/package/SUITE.

set -euo pipefail
cd "$(dirname "$0")/.."

architecture=''
if [ "${1-}" = -a ] && [ $# -ge 2 ]; then
	architecture=$2
	shift 2
fi
if [ $# -eq 0 ] || [[ $1 == -* ]]; then
	echo 'usage: package.sh [-a architecture] suite ...' >&2
	exit 64
elif [ $# -gt 1 ]; then
	for suite; do tools/package.sh ${architecture:+-a "$architecture"} "$suite"; done
	exit
fi
suite=$1
out=$PWD/build/package/$suite
mirror=${MIRROR:-$(apt-get indextargets --format '$(SITE)' \
    'Label: Debian' 'Created-By: Packages' | sed -n 1p)}

if [ "$(id -u)" -ne 0 ] || ! command -v debootstrap >/dev/null; then
	echo 'package.sh: needs root and debootstrap' >&2
	exit 77
fi
[ -n "$mirror" ] || { echo 'package.sh: no mirror; set MIRROR' >&2; exit 64; }

mkdir -p "$out"
work=$(mktemp -d "$PWD/build/package/root.XXXXXX")
summary='' current=''
finish() {
	pkill -KILL -P $$ || :	# unshare(1) ignores the signals that end us
	[ -z "$current" ] || summary+="FAILED        $current"$'\n'
	printf '\n%s== %s: %d s\n' "$summary" "$suite" "$SECONDS"
	# Mounts are seen by the commands of inside() only, and end with them.
	if grep -q " $work" /proc/mounts; then
		echo "package.sh: something is mounted below $work" >&2
	else
		rm -rf --one-file-system "$work"
	fi
}
trap finish EXIT

step() {
	local begin=$SECONDS
	current=$1
	printf '\n== %s: %s\n' "$suite" "$1"
	"${@:2}"
	summary+=$(printf 'ok      %4d s  %s' $((SECONDS - begin)) "$1")$'\n'
	current=''
}

# Run a command in a root, with nothing but its own processes.  After a chroot(2),
# partsim could make no hosts.
inside() {
	local root=$work/$1
	shift
	# shellcheck disable=SC2016
	ROOT=$root unshare --mount --pid --kill-child sh -ec '
	    mount --bind "$ROOT" "$ROOT"
	    cd "$ROOT"
	    mount -t proc proc proc
	    mount -t sysfs -o ro sysfs sys
	    mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
	    mount -t tmpfs tmpfs dev/shm
	    pivot_root . mnt
	    umount -n -l /mnt
	    exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin \
		HOME=/root LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive "$@"' \
	    sh "$@"
}

as_user() {
	inside "$1" setpriv --reuid 1000 --regid 1000 --clear-groups \
	    env HOME=/tmp "${@:2}"
}

install_in() {
	inside "$1" apt-get -q -y -o Dpkg::Use-Pty=0 --no-install-recommends \
	    "${@:2}" >"$work/log" 2>&1 || { cat "$work/log"; return 1; }
}

has_no_warning() { ! grep -E '\.[ch]:[0-9]+:[0-9]+: warning: ' "$work/log"; }

# --- steps -----------------------------------------------------------------------

bare() {
	if [ -n "${BARE-}" ]; then
		cp -a "$BARE" "$work/bare"
	else
		debootstrap --variant=minbase "$suite" "$work/bare" "$mirror" \
		    >"$work/log" 2>&1 || { tail "$work/log"; return 1; }
	fi
	echo 127.0.0.1 localhost >>"$work/bare/etc/hosts"	# as an installer does
	echo force-unsafe-io >"$work/bare/etc/dpkg/dpkg.cfg.d/quick"
	# A mirror may be a snapshot.  It is used as this machine uses it.
	apt-config dump Acquire::Check-Valid-Until \
	    >"$work/bare/etc/apt/apt.conf.d/mirror"
	[ -z "$architecture" ] || inside bare dpkg --add-architecture "$architecture"
	inside bare apt-get -q update >"$work/log"
	mkdir "$work/bare/src"
	git archive --prefix=dsutils/ HEAD | tar -x -C "$work/bare/src"
	cp -a "$work/bare" "$work/newcomer"
	install_in newcomer install make
	if [ "$suite" = bookworm ]; then	# libraft is too old there
		echo "deb $mirror $suite-backports main" \
		    >"$work/bare/etc/apt/sources.list.d/backports.list"
		printf 'Package: src:raft\nPin: release n=%s-backports\n%s\n' \
		    "$suite" 'Pin-Priority: 500' \
		    >"$work/bare/etc/apt/preferences.d/raft"
		inside bare apt-get -q update >"$work/log"
	fi
	chown -R 1000:1000 "$work/bare/src"
	cp -a "$work/bare" "$work/builder"
}

newcomer() {
	inside newcomer make -C /src/dsutils "$1" 2>&1 | tee "$work/log"
	has_no_warning
}

without_libraft() {
	local file
	file=$(echo "$work"/newcomer/usr/lib/*/pkgconfig/raft.pc)
	mv "$file" "$file.hidden"
	rm -r "$work/newcomer/src/dsutils/build/bin"
	inside newcomer sh -c 'cd /src/dsutils && make demo DEPS=no && make check DEPS=no'
	[ ! -e "$work/newcomer/src/dsutils/build/bin/raftnode" ]
	mv "$file.hidden" "$file"
}

# Nor has this user the servers and some of the tools that the tests want.
without_apt() {
	rm "$work"/newcomer/usr/bin/{apt*,dpkg*,strace,socat,gnuplot}
	rm -r "$work"/newcomer/{var/lib/dpkg,src/dsutils/build/{bin,peers}}
	chown -R 1000:1000 "$work/newcomer/src"
	as_user newcomer sh -c 'cd /src/dsutils && make demo && make check'
}

build() {
	local cross=()
	[ -z "$architecture" ] || cross=(-a "$architecture" "-Pcross,nocheck")
	install_in builder install build-essential \
	    ${architecture:+"crossbuild-essential-$architecture"}
	install_in builder build-dep "${cross[@]}" /src/dsutils
	as_user builder env -C /src/dsutils ${architecture:+DEB_BUILD_OPTIONS=nocheck} \
	    dpkg-buildpackage -us -uc -b "${cross[@]}" \
	    >"$work/log" 2>&1 || { tail -n 50 "$work/log"; return 1; }
	has_no_warning
	cp "$work"/builder/src/dsutils*_*.* "$out"
}

compile_tests() {
	local triplet
	triplet=$(inside builder dpkg-architecture -a "$architecture" -q DEB_HOST_GNU_TYPE)
	as_user builder make -C /src/dsutils test-sources \
	    CC="$triplet-gcc" PKG_CONFIG="$triplet-pkg-config"
}

look() {
	install_in builder install lintian
	as_user builder sh -c 'lintian --fail-on error,warning -i /src/*.changes'
}

# The user dsutils stays, since it may own data; adding it makes /etc/shadow- and such.
names() {
	find "$work/bare" -xdev \( -path '*/var/cache' -o -path '*/var/log' \
	    -o -path '*/var/lib/apt' -o -path '*/src' -o -path '*/tmp' \
	    -o -path '*/etc/*-' \) -prune -o -printf '%P\n' | sort
}

installed() {
	# Otherwise all of systemd comes, and leaves files of its own.
	install_in bare install systemd-standalone-sysusers
	names >"$work/before"
	cp "$out"/dsutils_*.deb "$work/bare/src"
	install_in bare install "/src/$(cd "$out" && ls dsutils_*.deb)"
}

try() { as_user bare sh -c "cd /src/dsutils && debian/tests/$1"; }

removed() {
	install_in bare purge dsutils
	install_in bare autoremove --purge
	names >"$work/after"
	diff "$work/before" "$work/after"
}

step 'a bare root' bare
if [ -n "$architecture" ]; then
	step "build the package for $architecture" build
	step 'compile the tests' compile_tests
	step 'lintian' look
	exit
fi
step 'make demo' newcomer demo
step 'build the package' build
step 'lintian' look
step 'install' installed
for test in $(sed -n 's/^Tests: //p' debian/tests/control | tr -d ,); do
	step "debian/tests/$test" try "$test"
done
step 'remove: nothing is left' removed
step 'make check' newcomer check
step 'both commands without libraft' without_libraft
step 'both commands without sudo, apt and dpkg' without_apt
