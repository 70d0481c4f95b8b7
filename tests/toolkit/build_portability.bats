#!/usr/bin/env bats
# The build on other machines: without a library, apt, root or a new glibc.

bats_require_minimum_version 1.8.0
load ../support/helpers

plain_make() {
	env -u MAKEFLAGS -u MAKELEVEL -u V -u CFLAGS -u LDFLAGS -u TESTS \
	    make -C "$REPO" --no-print-directory "$@"
}

# pkg-config sees only the directory pc, and PATH will be only the directory path.
setup() {
	local directory
	setup_test
	sanitized && skip 'no program of ours runs'
	[ -z "$("$REPO/tools/libraries.sh" missing)" ] || skip 'needs all libraries'
	unset REQUIRE_ALL DEPS
	mkdir pc path
	for directory in $(pkg-config --variable pc_path pkg-config | tr : ' ') \
	    ${PKG_CONFIG_PATH//:/ }; do
		cp "$directory"/*.pc pc 2>/dev/null || :
	done
	export PKG_CONFIG_LIBDIR=$PWD/pc PKG_CONFIG_PATH=''
	# shellcheck disable=SC2046
	ln -s $(type -P awk bash cat dirname env find flock gcc grep id ln make mkdir \
	    mktemp pkg-config rm sed sort) path
}

# Give the machine a command that only records its calls.
add_command() {
	printf '#!/bin/sh\necho "$*" >>%q\n' "$PWD/calls" >"path/$1"
	chmod +x "path/$1"
}

deps() { PATH=$PWD/path "$REPO/tools/deps.sh" "$@"; }

@test "machines: no program calls a function of glibc 2.35 or 2.36" {
	run -0 find "$DSUTILS_BIN" -maxdepth 1 -type f -exec objdump -T {} +
	assert_match "$output" GLIBC_2.34
	run -1 grep 'GLIBC_2\.3[56]' <<<"$output"
}

@test "machines: a program without its library is left out, except in CI" {
	rm pc/libmnl.pc
	run -0 plain_make -n V=other
	assert_match "$output" 'built build/other/qpush'
	run -1 grep 'built build/other/partsim' <<<"$output"
	run -0 plain_make PROGS=
	assert_match "$stderr" '^partsim is left out: it needs libmnl; .*libmnl[^ ]*$'
	REQUIRE_ALL=1 run -2 plain_make PROGS=
}

@test "machines: make install fails if it can build no program" {
	rm pc/{libmnl,libxxhash,hiredis}.pc
	run -2 plain_make install DESTDIR="$PWD/root"
	assert_match "$stderr" 'no program can be built'
	[ ! -e root ]
}

@test "machines: a library is found under another name, in a private prefix" {
	rm pc/lua*.pc
	printf '%s\n' 'Name: Lua' 'Description: Lua' 'Version: 5.1' \
	    'Libs: -L/opt/lua/lib -llua-5.1' 'Cflags: -I/opt/lua/inc' >pc/lua-5.1.pc
	run -0 plain_make -n V=other build/other/raftnode
	assert_match "$output" '-isystem /opt/lua/inc '
	assert_match "$output" '-L/opt/lua/lib -Wl,-rpath,/opt/lua/lib -llua-5.1'
}

@test "machines: without apt, only what is missing is named" {
	run -0 deps build raft
	assert_eq "$stderr" ''
	rm pc/lmdb.pc
	run -0 deps build raft
	assert_match "$stderr" 'install the packages that contain lmdb.pc$'
	add_command dnf
	run -0 deps build unit
	assert_match "$stderr" "dnf install 'pkgconfig.lmdb.' /usr/bin/prove\$"
	REQUIRE_ALL=1 run -1 deps build
	[ ! -e calls ]
}

@test "machines: a terminal is asked before anything is installed" {
	local command="PATH='$PWD/path' '$REPO/tools/deps.sh' build"
	rm pc/lmdb.pc
	add_command apt-get
	add_command sudo
	DEPS=no run -0 deps build
	assert_match "$stderr" 'apt-get install liblmdb-dev$'
	run -0 script -qec "$command" log <<<n
	assert_match "$output" 'install liblmdb-dev\? \[Y/n\]'
	[ ! -e calls ]
	run -0 script -qec "$command" log <<<y
	run -0 deps build
	assert_eq "$(grep -c 'install.* liblmdb-dev$' calls)" 2
}

@test "machines: make check installs only the tools of the quick tests" {
	unset SLOW TESTS
	run -0 plain_make -n check AGAIN=:
	assert_match "$output" $'deps.sh build raft quick\n'
	run -0 plain_make -n check AGAIN=: SUITE=full
	assert_match "$output" $'deps.sh build raft test\n'
	add_command apt-get
	DEPS=no run -0 deps quick
	assert_match "$stderr" ' bats .* strace$'
	run -1 grep -E 'systemd|nodejs' <<<"$stderr"
	DEPS=no run -0 deps test
	assert_match "$stderr" ' bats .* systemd '
}

@test "machines: the workflow allows namespaces where Ubuntu restricts them" {
	local setting=apparmor_restrict_unprivileged_userns
	sed -n '/setting=/,/^ *fi$/ { s|/proc/sys/kernel/||; p }' \
	    "$REPO/.github/workflows/ci.yml" >step
	run -0 env PATH= /bin/sh -e step
	[ ! -e "$setting" ]
	echo 1 >"$setting"
	run -0 env PATH= /bin/sh -e step
	assert_eq "$(<"$setting")" 0
}

@test "machines: without apt, the tests' servers come from PATH" {
	mkdir -p tests/support
	cp "$REPO"/tests/support/{peers,missing}.sh tests/support
	add_command redis-server
	run -0 env PATH="$PWD/path" tests/support/peers.sh redis-server etcd-server
	[ "$output/redis-server" -ef path/redis-server ]
	[ "$output/etcd" -ef tests/support/missing.sh ]
}

@test "machines: jobs have the network at boot and at shutdown" {
	grep -qx Wants=network-online.target "$REPO/systemd/qpop@.service"
	grep -qx After=network-online.target "$REPO/systemd/qpop@.service"
}

@test "machines: the tests' C uses no system call that arm64 lacks" {
	local generic=/usr/include/asm-generic/unistd.h name
	[ -e "$generic" ] || skip 'no headers of the kernel'
	for name in $(grep -rhoP --include='*.[ch]' --include='*.ba[ts][sh]' \
	    'syscall\(SYS_\K\w+' "$REPO/tests" | sort -u); do
		grep -qw "__NR_$name" "$generic" || echo "$name"
	done >lacking
	assert_eq "$(<lacking)" ''
}

@test "machines: man finds the pages through the PATH that README sets" {
	command -v man >/dev/null || skip 'man-db is not installed'
	PATH=$REPO/build/bin:$PATH run -0 env -u MANPATH man -w qpop
	assert_eq "$(realpath "$output")" "$(realpath "$REPO/man/qpop.1")"
}
