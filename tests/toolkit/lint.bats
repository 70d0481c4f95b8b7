#!/usr/bin/env bats
# Lint skips only what has passed before, and guards what was released.

bats_require_minimum_version 1.8.0
load ../support/helpers

setup() {
	setup_test
	mkdir -p tree/{tools,lib,cmd,tests/{unit,fuzz,x}} bin
	cd tree || return
	cp "$REPO"/tools/{libraries.sh,lint.sh,remember.pl} tools/
	echo 'WARN = -Wall -Wextra -Wshadow -Wundef -Wvla -Wformat -Wcomment' \
	    '-Wpedantic -Wcast-qual -Wcast-align' >Makefile
	printf '#include "a.h"\nint a(void) { return A; }\n' >lib/a.c
	printf '#include "deep.h"\n' >lib/a.h
	printf '#define A 1\n' >lib/deep.h
	printf '#include <stdio.h>\nint b(void) { return EOF; }\n' >lib/b.c
	export XDG_CACHE_HOME=$BATS_TEST_TMPDIR/cache
	unset LINT_MEMORY LINT_STEPS
	PATH=$BATS_TEST_TMPDIR/bin:$PATH
}

# A tool that notes the files that it gets, and fails those with the word "FAULTY".
stand_in() {
	cat >"../bin/$1" <<-END
		#!/bin/sh
		[ "\$1" != --version ] || { echo "\${TOOL_VERSION-1}"; exit; }
		for word; do
			[ -f "\$word" ] || continue
			echo "\$word" >>"$BATS_TEST_TMPDIR/checked"
			! grep FAULTY "\$word" || exit
			eval "\${MEANWHILE-}"
		done
	END
	chmod +x "../bin/$1"
}

# checks STATUS GATE FILES: the gate gives just these files to its tool.
checks() {
	: >../checked
	run "-$1" tools/lint.sh "$2"
	assert_eq "$(sort ../checked | xargs)" "$3"
}

@test "lint: a file that has passed is skipped, also in another checkout" {
	stand_in cppcheck
	checks 0 cppcheck 'lib/a.c lib/b.c'
	cp -r . ../clone
	cd ../clone
	checks 0 cppcheck ''
	LINT_MEMORY=$PWD/empty checks 0 cppcheck 'lib/a.c lib/b.c'
}

@test "lint: a changed file or header is checked again, whatever its time" {
	stand_in cppcheck
	checks 0 cppcheck 'lib/a.c lib/b.c'
	cp -p lib/deep.h before
	printf '#define A 2\n' >lib/deep.h
	touch -r before lib/deep.h
	checks 0 cppcheck lib/a.c
	echo '/* A comment can switch a warning off. */' >>lib/b.c
	checks 0 cppcheck lib/b.c
}

@test "lint: a changed header of the system counts too" {
	stand_in cppcheck
	mkdir system
	export C_INCLUDE_PATH=$PWD/system
	echo '#define EOF 1' >system/stdio.h
	checks 0 cppcheck 'lib/a.c lib/b.c'
	echo '#define EOF 2' >system/stdio.h
	checks 0 cppcheck lib/b.c
}

@test "lint: other options, settings or tools check everything again" {
	local all='lib/a.c lib/b.c'
	stand_in clang-tidy
	echo 'Checks: a' >.clang-tidy
	checks 0 clang_tidy "$all"
	checks 0 clang_tidy ''
	LINT_STEPS=9 checks 0 clang_tidy "$all"
	sed -i 's/$/ -Wconversion/' Makefile
	checks 0 clang_tidy "$all"
	echo 'Checks: b' >.clang-tidy
	checks 0 clang_tidy "$all"
	TOOL_VERSION=2 checks 0 clang_tidy "$all"
	echo '# rebuilt' >>../bin/clang-tidy
	checks 0 clang_tidy "$all"
}

@test "lint: a failure is never remembered" {
	stand_in cppcheck
	echo '/* FAULTY */' >>lib/a.c
	checks 1 cppcheck 'lib/a.c lib/b.c'
	checks 1 cppcheck lib/a.c
	assert_match "$output" 'FAULTY.*lib/a.c has failed cppcheck'
	MEANWHILE='kill -9 $$' checks 1 cppcheck lib/a.c
	sed -i /FAULTY/d lib/a.c
	MEANWHILE='kill -9 $$' checks 1 cppcheck lib/a.c
	checks 0 cppcheck lib/a.c
}

@test "lint: a file that is edited during its check is not remembered" {
	stand_in cppcheck
	cp lib/a.c before
	MEANWHILE='echo >>lib/a.c' checks 0 cppcheck 'lib/a.c lib/b.c'
	cp before lib/a.c
	checks 0 cppcheck lib/a.c
}

@test "lint: a script is checked again when a file that it reads has changed" {
	stand_in shellcheck
	mkdir -p .ci tests/support
	touch .ci/run tests/x/x.bats tests/support/shared.bash
	echo '. tests/support/shared.bash' >tests/reads.sh
	run -0 tools/lint.sh shellcheck
	echo 'x=1' >tests/support/shared.bash
	checks 0 shellcheck 'tests/reads.sh tests/support/shared.bash'
}

@test "lint: the real compiler finds a fault that a header brings in later" {
	printf '#include <stdlib.h>\n#define A 1\n' >lib/deep.h
	printf '%s\n' '#include "a.h"' \
	    'void a(char *p) { free(p); if (A == 2) free(p); }' >lib/a.c
	run -0 tools/lint.sh gcc
	sed -i 's/A 1/A 2/' lib/deep.h
	run -1 tools/lint.sh gcc
	assert_match "$output" 'analyzer-double-free'
}

@test "lint: a header that is missing fails the analyzers" {
	stand_in cppcheck
	rm lib/deep.h
	checks 1 cppcheck ''
}

@test "lint: a new option may not make a released abbreviation ambiguous" {
	mkdir -p tests/released/0.1.0 build/bin
	echo 'prog --t=1 --ti=1' >abbreviations
	tar -cJf tests/released/0.1.0/stored.tar.xz ./abbreviations
	echo 'all:' >Makefile
	printf '#!/bin/sh\nexec getopt -n prog -o h -l "$OPTIONS" -- "$@"\n' \
	    >build/bin/prog
	chmod +x build/bin/prog
	OPTIONS=time:,verbose run -0 tools/lint.sh abbreviations
	OPTIONS=time:,tag: run -1 tools/lint.sh abbreviations
	assert_match "$output" "'--t=1' is ambiguous.*in: prog --t=1"
}

@test "lint: a tag that no suite knows is refused" {
	printf '# bats test_tags=%s\n' quick,timed slow,no-nats >tests/x/x.bats
	run -0 tools/lint.sh tags
	for line in '# bats test_tags='{timd,'quick timed','quick,slow'} \
	    '# bats tags=quick'; do
		echo "$line" >tests/x/x.bats
		run -1 tools/lint.sh tags
	done
}

@test "lint: a test that no suite would run is refused" {
	touch tests/x/x.bats tests/unit/x_test.c
	run -0 tools/lint.sh tests_are_found
	mkdir tests/x/deep
	for file in tests/{top.bats,x/deep/x.bats,unit/x_tests.c}; do
		touch "$file"
		run -1 tools/lint.sh tests_are_found
		rm "$file"
	done
}

@test "lint: a title that the shell would change is refused" {
	printf '@test "%s" { echo "$x"; }\n' 'a \$x \"b\" \`c\`' >tests/x/x.bats
	run -0 tools/lint.sh titles
	for title in 'a $x' 'a \"$x\"' 'a \\$x' 'a `b`'; do
		printf '@test "%s" {\n' "$title" >tests/x/x.bats
		run -1 tools/lint.sh titles
	done
}

# --- gates that name paths or identifiers of the real sources ---------------

# Copy the sources that the gates name, and see this gate pass on them.
choose_gate() {
	gate=$1
	cp "$REPO/tools/parts.awk" tools/
	cp -r "$REPO"/lib/{base,os,queue} lib/
	cp -r "$REPO/cmd/raftnode" cmd/
	run -0 tools/lint.sh "$gate"
}

# refuses_line FOLDER LINE: the gate reports a new file that has this line.
refuses_line() {
	echo "$2" >"$1/planted.c"
	run -1 tools/lint.sh "$gate"
	assert_match "$output" "$1/planted.c"
	rm "$1/planted.c"
}

notices_move() {
	mv "$1" moved
	run -1 tools/lint.sh "$gate"
	assert_match "$output" "$1.*update this gate"
	mv moved "$1"
}

# notices_rename FOLDER IDENTIFIER
notices_rename() {
	local files
	mapfile -t files < <(grep -rlw "$2" "$1")
	sed -i "s/\b$2\b/was_renamed/g" "${files[@]}"
	run -1 tools/lint.sh "$gate"
	assert_match "$output" "$2.*update this gate"
	sed -i "s/was_renamed/$2/g" "${files[@]}"
}

@test "lint: only the log may touch its shared offsets" {
	choose_gate words_in_log
	refuses_line lib/queue/dir 'tail = disk->log.offsets->tail;'
	refuses_line lib/queue/dir 'tail = control->log.complements.tail;'
	notices_rename lib/queue/log offsets
	notices_rename lib/queue/log complements
	notices_move lib/queue/dir
}

@test "lint: only the guarded files of the index may call LMDB" {
	choose_gate lmdb_in_index
	refuses_line lib/queue/dir/index 'mdb_txn_abort(txn);'
	refuses_line cmd '#include <lmdb.h>'
	notices_move lib/queue/dir/index
}

@test "lint: a layer of the queue may use only lower layers" {
	choose_gate queue_layers
	refuses_line lib/queue/dir/disk '#include "lib/queue/dir/txn/any.h"'
	refuses_line lib/queue/dir/journal '#include "lib/queue/dir/lookahead/any.h"'
	refuses_line lib/queue/dir/txn 'struct queue *queue;'
	notices_rename lib/queue/dir 'struct queue'
	notices_move lib/queue/dir/journal
}

@test "lint: only raftnode may include libraft and libuv" {
	choose_gate raft_in_raftnode
	refuses_line lib '#include <raft.h>'
	refuses_line cmd '#include <uv.h>'
	notices_move cmd/raftnode
}

@test "lint: serving uses no libraft, and consensus no clock or socket" {
	choose_gate consensus_apart
	refuses_line cmd/raftnode/serve '#include <raft.h>'
	refuses_line cmd/raftnode/consensus 'now = mono_now();'
	refuses_line cmd/raftnode/consensus '#include "lib/os/sock.h"'
	notices_rename lib/base mono_now
	notices_move lib/os/sock.h
	notices_move cmd/raftnode/serve
	notices_move cmd/raftnode/consensus
}

@test "lint: the guides may name only files and functions that exist" {
	mkdir examples man
	printf 'int\nreal_name(void)\n' >lib/real.c
	echo 'real_name() is in lib/real.c.' | tee ARCHITECTURE.md >CONTRIBUTING.md
	run -0 tools/lint.sh guides
	echo 'See old.c.' >ARCHITECTURE.md
	run -1 tools/lint.sh guides
	assert_match "$output" 'no file old.c'
	echo 'See old_name().' >ARCHITECTURE.md
	run -1 tools/lint.sh guides
	assert_match "$output" 'no function old_name'
}
