#!/usr/bin/env bats
# What holds for all programs together, and for the way they are built.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers

setup() {
	setup_test
	PROGS=()
	local file
	for file in "$REPO"/cmd/*/; do
		file=$(basename "$file")
		[ ! -x "$DSUTILS_BIN/$file" ] || PROGS+=("$file")
	done
}

# make with none of the settings this run of the tests was given.
plain_make() {
	env -u MAKEFLAGS -u MAKELEVEL -u V -u CFLAGS -u DESTDIR -u PREFIX \
	    -u TESTS -u REQUIRE_ALL -u LDFLAGS make -C "$REPO" --no-print-directory "$@"
}

@test "toolkit: there are programs" {
	[ ${#PROGS[@]} -gt 0 ] || skip "none is built yet"
}

@test "toolkit: -h prints the usage to stdout and answers 0" {
	for prog in "${PROGS[@]}"; do
		run -0 "$prog" -h
		assert_match "$output" "^usage: $prog " "$prog -h"
		assert_eq "$stderr" '' "$prog -h, stderr"
		run -0 "$prog" --help
		assert_match "$output" "^usage: $prog "
		assert_eq "$(awk 'length > 80' <<<"$output")" '' 'too wide'
	done
}

@test "toolkit: an output that is refused when it is closed is told" {
	sanitized && skip 'the leak checker excludes strace'
	local prog
	for prog in "${PROGS[@]}"; do
		run -74 sh -c 'exec strace -o trace -P "$PWD/out" \
		    -e inject=close:error=ENOSPC "$1" -h >out' - "$prog"
		assert_match "$stderr" "^$prog: stdout: No space left"
	done
}

@test "toolkit: -V prints name and version" {
	version=$(sed -n '1s/.*(\(.*\)).*/\1/p' "$REPO/debian/changelog")
	grep -qx "# Upgrading to $version" "$REPO/UPGRADING.md"
	grep -qx "# New in $version" "$REPO/NEWS.md"
	for prog in "${PROGS[@]}"; do
		run -0 "$prog" -V
		assert_eq "$output" "$prog $version"
		run -0 "$prog" --version
		assert_match "$output" "^$prog [0-9]"
	done
}

@test "toolkit: an unknown option answers 64, with nothing on stdout" {
	for prog in "${PROGS[@]}"; do
		run -64 "$prog" --no-such-option
		assert_eq "$output" '' "$prog, stdout"
		[ -n "$stderr" ]
		run -64 "$prog" '-?'
		assert_eq "$output" '' "$prog, stdout"
	done
	# Behind a verb it is still the program that complains.
	for prog in 'cap-demo get' 'lincheck record' 'partsim up' 'qctl info' \
	    'raftctl get'; do
		[ -x "$DSUTILS_BIN/${prog% *}" ] || continue
		# shellcheck disable=SC2086
		run -64 $prog -Z
		assert_match "$stderr" "^${prog% *}: invalid option"
	done
}

@test "toolkit: install and uninstall are each other's reverse" {
	[ ${#PROGS[@]} -gt 0 ] || skip "none is built yet"
	local root="$PWD/root dir" at="root dir/opt/ds" page file
	run -0 plain_make install V="$(basename "$DSUTILS_BIN")" \
	    DESTDIR="$root" PREFIX=/opt/ds
	for prog in "${PROGS[@]}"; do
		[ -x "$at/bin/$prog" ]
		cmp "$REPO/completions/$prog" \
		    "$at/share/bash-completion/completions/$prog"
		grep -q "^#compdef.* $prog\b" \
		    "$at/share/zsh/site-functions/_dsutils"
	done
	for page in "$REPO"/man/*.[1-8]; do
		cmp "$page" "$at/share/man/man${page##*.}/${page##*/}"
	done
	diff -r "$REPO/examples" "$at/share/doc/dsutils/examples"
	cmp "$REPO/NEWS.md" "$at/share/doc/dsutils/NEWS.md"
	cmp "$REPO/UPGRADING.md" "$at/share/doc/dsutils/UPGRADING.md"
	for file in "$REPO"/systemd/*.service; do
		grep -q '^ExecStart=/opt/ds/bin/' \
		    "$at/lib/systemd/system/${file##*/}"
	done
	# RAFT=: libraft was removed or upgraded meanwhile.
	run -0 plain_make uninstall RAFT= V="$(basename "$DSUTILS_BIN")" \
	    DESTDIR="$root" PREFIX=/opt/ds
	run -0 find "root dir" ! -type d -o -name '*dsutils*'
	assert_eq "$output" '' 'left over'
}

@test "toolkit: the installed units can be enabled, and have their user" {
	local variant=V=${DSUTILS_BIN##*/}
	[ -x "$DSUTILS_BIN/raftnode" ] || skip 'no libraft'
	run -0 plain_make install "$variant" PREFIX="$PWD/usr/local"
	run -1 systemctl --root="$PWD" is-enabled qpop@jobs raftnode@1 partsim
	assert_eq "${lines[*]}" 'disabled disabled disabled'
	run -0 systemctl --root="$PWD" enable qpop@jobs raftnode@1 partsim
	[ -L etc/systemd/system/multi-user.target.wants/qpop@jobs.service ]
	run -0 systemd-analyze verify --man=no usr/local/lib/systemd/system/*
	run -1 grep -E 'qpop|raftnode|partsim' <<<"$stderr"
	run -0 systemd-sysusers --root="$PWD"
	assert_eq "$(cut -d : -f 1 etc/passwd)" \
	    "$(sed -n 's/^User=//p' usr/local/lib/systemd/system/* | sort -u)"
}

@test "toolkit: make says that it leaves out raftnode" {
	run -0 plain_make RAFT= PROGS=
	assert_match "$stderr" 'raftnode is left out: it needs libraft'
}

@test "toolkit: without static archives, the shared libraries are linked" {
	sanitized && skip 'the objects need other flags'
	cat >cc <<-'END'
	#!/bin/sh
	case $1 in -print-file-name=*) exec echo "${1#*=}"; esac
	exec cc "$@"
	END
	chmod +x cc
	run -0 plain_make V="${DSUTILS_BIN##*/}" CC="$PWD/cc" BIN="$PWD" "$PWD/qpush"
	assert_match "$(ldd qpush)" liblmdb
	./qpush q shared
	assert_eq "$(qpop q)" shared
}

@test "toolkit: make says what to do when libbsd is not there" {
	local goal
	# Without its headers, objects would compile and crash when they run.
	for goal in all install build/bare/partsim; do
		run -2 plain_make -n V=bare PKG_CONFIG=false "$goal"
		assert_match "$stderr" 'make deps'
	done
}

@test "toolkit: a program is built without the parts and libraries of others" {
	run -0 plain_make -n V=alone build/alone/partsim
	assert_match "$output" 'cmd/partsim/partsim[.]c'
	run -1 grep -E 'lib/(queue|raft)/|cmd/[^p]|(-l|/lib)(lmdb|json-c|raft|uv|isal)' \
	    <<<"$output"
	run -0 plain_make -n V=alone build/alone/raftctl
	assert_match "$output" '-lhiredis'
	run -1 grep -E 'lib/queue/|cmd/raftnode|(-l|/lib)(lmdb|raft|uv)' <<<"$output"
	[ ! -e "$REPO/build/alone" ]
}

@test "toolkit: what is installed is installed in silence" {
	[ -n "${REQUIRE_ALL-}" ] || skip 'only where everything must be installed'
	run -0 "$REPO/tools/deps.sh" build test
	assert_eq "$output$stderr" ''
}

@test "toolkit: an unwritten test cannot pass: prove counts what ran" {
	mkdir t
	printf '#!/bin/sh\necho ok 1\necho 1..2\n' >t/short
	printf '#!/bin/sh\nexit 0\n' >t/empty
	chmod +x t/short t/empty
	run ! prove --exec "$REPO/tests/support/tap.sh" t/short
	assert_match "$output" 'Bad plan'
	run ! prove --exec "$REPO/tests/support/tap.sh" t/empty
	assert_match "$output" 'FAIL'
}

@test "toolkit: a failing test turns the run red" {
	local good='@test "good" { true; }' bad='@test "bad" { false; }'
	mkdir t
	printf '%s\n' "$good" >t/good.bats
	printf '%s\n' "$good" "$bad" >t/bad.bats
	printf '#!/bin/sh\necho "not ok 1 - x"\necho 1..1\nexit 1\n' >t/unit
	printf '#!/bin/sh\necho "ok 1 - x"\necho 1..1\nkill -SEGV $$\n' >t/crash
	chmod +x t/unit t/crash

	run -0 plain_prove t/good.bats
	assert_match "$output" 'Tests=1'
	run ! plain_prove t/good.bats t/bad.bats
	assert_match "$output" 'Result: FAIL'
	run ! plain_prove t/good.bats t/unit
	run ! plain_prove t/good.bats t/crash
}

plain_prove() {
	env -u BATS_FILTER -u CPU_LOG PATH="$BATS_ROOT/bin:$PATH" \
	    prove --failures --exec "$REPO/tests/support/tap.sh" "$@"
}

@test "toolkit: a gate that finds something turns lint red" {
	mkdir -p copy/{tools,tests/x,lib/{a,b},cmd/{prog,other},man,build/lint}
	cp "$REPO"/tools/{libraries.sh,lint.sh,parts.awk} copy/tools/
	printf '@test "x" {\n\tsleep 1\n}\n' >copy/tests/x/x.bats
	printf '#include "lib/b/b.h"\n' >copy/lib/a/a.h
	printf '#include "lib/a/a.h"\n' >copy/lib/b/b.h
	printf '#include "../x.h"\n' >copy/lib/a/up.c
	printf 'size_t x;\n' >copy/lib/x.h
	printf 'int x;\n' >copy/cmd/prog/prog.h
	printf '#include "cmd/prog/prog.h"\n' >copy/cmd/other/other.c
	printf '.Bl -column "ab"\n.It abc Ta d\n.El\n' >copy/man/x.7
	printf 'int b(void); int a(void) { return b(); }\n' >copy/lib/a.c
	printf 'int a(void); int b(void) { return a(); }\n' >copy/lib/b.c
	printf 'O = build/obj-$(V)/lib\nall:\n\tmkdir -p $O\n\t%s\n' \
	    'cd $O && gcc -c $(CURDIR)/lib/[ab].c' >copy/Makefile
	for gate in no_bare_sleep headers_alone folders_acyclic rooms_apart \
	    include_paths complete tables calls_one_way; do
		run -1 copy/tools/lint.sh "$gate"
		assert_match "$output" "FAILED +$gate"
		assert_match "$output" 'lint: 0 passed, 1 failed'
	done
	assert_match "$output" 'tsort: lib/a'
}

@test "toolkit: lint refuses a new line of 81 columns, but not an old one" {
	command -v git >/dev/null || skip 'no git'
	mkdir tools lib cmd tests
	cp "$REPO"/tools/{libraries.sh,lint.sh} tools/
	printf '\t%090d\n' 0 >lib/a.c
	git init -q
	git add lib
	WIDTH_SINCE=$(git write-tree)
	export WIDTH_SINCE
	printf '\t%072d\n' 0 >>lib/a.c
	run -0 tools/lint.sh width
	printf '\t%073d\n' 0 >>lib/a.c
	run -1 tools/lint.sh width
	assert_match "$output" 'lib/a.c:3: wider than 80 columns'
}

@test "toolkit: lint compares the options of the source and of the page" {
	mkdir -p copy/tools copy/cmd/prog copy/man
	cp "$REPO"/tools/{libraries.sh,lint.sh,options.pl} copy/tools/
	cat >copy/cmd/prog/prog.c <<-'END'
	static const struct option longs[] = {
		{ "all", no_argument, NULL, 'a' },
		{ "help", no_argument, NULL, 'h' },
	};
	while ((ch = getopt_long(argc, argv, "+ab:h", longs, NULL)) != -1)
	{ 'c', "count", "count", "print at most count entries" },
	{ OPT_FORCE, "force", NULL,
	    "do it" },
	END
	cat >copy/man/prog.1 <<-'END'
	.It Fl a , Fl -all
	.It Fl b Ar bytes
	.It Fl c , Fl -count Ar count
	.It Fl -force
	END
	run -0 copy/tools/lint.sh options
	printf '.It Fl d\n' >>copy/man/prog.1
	sed -i 's/^.It Fl b.*//' copy/man/prog.1
	sed -i 's/"all"/"any"/; s/"force"/"forced"/' copy/cmd/prog/prog.c
	run -1 copy/tools/lint.sh options
	assert_match "$output" 'does not tell of -b'
	assert_match "$output" 'does not tell of --any'
	assert_match "$output" 'does not tell of --forced'
	assert_match "$output" 'tells of -d'
	assert_match "$output" 'tells of --all'
}

@test "toolkit: the package is built with what a build needs" {
	local package
	while read -r package; do
		assert_match "$(sed -n '/^Build-/,/^[^B ]/p' "$REPO/debian/control")" \
		    "[ ]${package}[ ,]" 'debian/control'
	done < <("$REPO/tools/libraries.sh" table | awk '{ print $NF }')
}

@test "toolkit: output that does not arrive is never status 0" {
	qpush q a
	for prog in "${PROGS[@]}"; do
		run -74 sh -c "$prog -h >/dev/full"
		assert_match "$stderr" "^$prog: stdout: "
		run -74 sh -c "$prog -V >&-"
		run -0 sh -c "$prog -h >/dev/null"
	done
	run -74 sh -c 'qdepth q >&-'
	run -74 sh -c 'qctl info q >/dev/full'
}

@test "toolkit: no file gets the number of a closed standard stream" {
	printf '%s\n' a b >in
	run -0 sh -c 'qpush q one <&- >&- 2>&-'
	run -74 sh -c 'qpush q <&-'
	run -74 sh -c 'qpop -a q >&-'
	run -74 sh -c 'qpop -am q >&-'
	run -0 qdepth q
	assert_eq "$output" 1
	run -74 sh -c 'lincheck record -o history write k 1 echo hello >&-'
	assert_eq "$(wc -l <history)" 1
	run -0 lincheck history
	# Commands get one that works in its place.
	run -0 sh -c 'qpop q sh -c "cat; echo x && touch ran" >&- 2>&-'
	run -0 sh -c 'partsim -C net run -n 2 sh -c "cat; echo x && touch ran2" <&- >&-'
	[ -e ran ]
	[ -e ran2 ]
}

# Else the next file that is opened gets its number: a log, or a lock.
@test "toolkit: --ready-fd is open before, and gives its number to no file" {
	local service
	mkdir net
	for service in 'partsim -C net up -n 1' 'cap-demo node -C d -i 1 -n 1'; do
		# shellcheck disable=SC2086	# words
		run -64 $service --ready-fd 9
		assert_match "$stderr" '--ready-fd 9: this descriptor is not open'
		# shellcheck disable=SC2086
		spawn $service --ready-fd 2
		wait_until 10 grep -q '^$' "$spawn_err"
		assert_eq "$(readlink "/proc/$spawned/fd/2")" /dev/null
		stop "$spawned"
	done
}

@test "toolkit: no name makes a line or a column of its own" {
	local name=$'a\n99\tb'
	qpush "$name" x
	qpush -k $'k\t1' q $'m\nn\to'
	run -0 qdepth "$name" q
	assert_eq "$output" $'1\ta\\n99\tb\n1\tq'
	run -0 qdepth -a "$name" q
	assert_match "$output" 'queue +a\\n99'
	qpop -qr 1 q sh -c 'printf "x\ty\\\\n" >&2; exit 1' || :
	run -0 qctl dead ls q
	assert_eq "$(cut -f 6- <<<"$output")" $'k\\t1\tx\\ty\\n'
}

@test "toolkit: an option behind an operand is pointed out on a terminal" {
	qpush -- q -n
	run -66 script -qec 'qdepth q -a' log
	assert_match "$output" 'qdepth: -a is not read as an option, because it'
	run -66 script -qec 'qdepth -- q -a' log
	run -1 grep 'not read' log
	run -66 qdepth q -a
	run -1 grep 'not read' <<<"$stderr"
}

@test "toolkit: a run in which no test was chosen fails" {
	local state
	state=$(realpath --relative-to="$REPO" "$PWD")/state
	printf '#!/bin/sh\necho 1..0\n' >none
	printf '#!/bin/sh\necho 1..1; echo ok\n' >one
	chmod +x none one
	run -0 env -u TAP_SH "$REPO/tests/check.sh" full "$state" "$PWD/one"
	run -1 env -u TAP_SH "$REPO/tests/check.sh" full "$state" "$PWD/none"
	assert_match "$stderr" 'no test was run'
}
