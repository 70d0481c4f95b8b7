#!/usr/bin/env bash
# run.sh [NAME ...]: build the fuzzers with clang's libFuzzer, ASan and UBSan
# and let them look for hostile bytes that break something, all of them or those
# named.  They share TIME seconds (60); SEED (1) is where chance begins.  One
# line for each tells how it went; status 1: something was found.
# run.sh NAME FILE ...: only read these inputs, such as what was found.
# run.sh -m [NAME ...]: put the inputs that reached new code into
# tests/fuzz/corpus, as few as reach the same.  Those there with a name of their
# own (what was found once and mended) stay.
#
# SAN=undefined leaves ASan out, which looks at more inputs in the same time;
# make asan reads the corpus with it anyway.
#
# Findings are kept in build/fuzz/found, inputs in build/fuzz/corpus, where the
# next run goes on.

set -euo pipefail

merge=
[ "${1-}" != -m ] || { merge=1; shift; }
cd "$(dirname "$0")/../.."
root=$PWD out=$PWD/build/fuzz corpus=$PWD/tests/fuzz/corpus
jobs=$(nproc)
export TIME=${TIME:-60} SEED=${SEED:-1} SAN=${SAN:-address,undefined}
variant=fuzz
[[ $SAN = *address* ]] || variant=fuzz-$SAN
bin=$PWD/build/$variant/fuzz
# Those that write files do so in memory, many times faster.
[ ! -w /dev/shm ] || export TMPDIR=/dev/shm

fuzzers() {
	local file name
	for file in tests/fuzz/*.c; do
		name=$(basename "$file" .c)
		case $name in
		fuzz_*) ;;
		nats_*) ! pkg-config --exists libnats || echo "$name" ;;
		raftnode_*) ! pkg-config --exact-version=0.22.1 raft ||
		    echo "$name" ;;
		*) echo "$name" ;;
		esac
	done
}

build() {
	local san='-O1 -g -fno-omit-frame-pointer -fno-sanitize-recover=all'
	make -s -j"$jobs" V="$variant" CC="${CLANG-clang}" LIBFUZZER=1 \
	    CFLAGS="$san -fsanitize=fuzzer-no-link,$SAN" \
	    LDFLAGS=-fsanitize=fuzzer "${names[@]/#/build/$variant/fuzz/}"
}

# The strings of the sources that the fuzzer's head names.
dictionary() {
	local words
	words=$(sed -n 's/^ \* Words: *//p' "$root/tests/fuzz/$1.c")
	echo '# words'
	# shellcheck disable=SC2086 # they are files and folders
	[ -z "$words" ] || (cd "$root" &&
	    grep -rhoE --include='*.c' '"[A-Za-z0-9:_.-]{2,20}"' $words | sort -u)
}

# fuzz NAME SECONDS: one line says how it went.
fuzz() {
	local name=$1 seconds=$2 work log=$out/$1.log found
	work=$(mktemp -d)
	mkdir -p "$out/corpus/$name" "$out/found" "$corpus/$name"
	dictionary "$name" >"$work/words"
	if (cd "$work" && "$bin/$name" -max_total_time="$seconds" \
	    -seed="$SEED" -dict=words -timeout=20 -rss_limit_mb=2048 \
	    -max_len=4096 -len_control=0 -print_final_stats=1 \
	    -artifact_prefix="$out/found/$name-" "$out/corpus/$name" \
	    "$corpus/$name" >"$log" 2>&1 </dev/null); then
		printf '%-18s ok     %8d runs, %5d edges, %4d new inputs\n' \
		    "$name" "$(stat_of number_of_executed_units)" \
		    "$(sed -n 's/.* cov: \([0-9]*\) .*/\1/p' "$log" | tail -n 1)" \
		    "$(stat_of new_units_added)"
	else
		found=$(sed -n 's/.*Test unit written to //p' "$log" | tail -n 1)
		printf '%-18s FOUND  %s\n    tests/fuzz/run.sh %s %s\n' "$name" \
		    "$(grep -m 1 -E 'ERROR: |runtime error|not true' "$log" |
		    cut -c 1-200)" "$name" "${found#"$root/"}"
	fi
	rm -rf "$work"
}

stat_of() { sed -n "s/^stat::$1: *//p" "$log"; }

read_only() {
	local name=$1 work rc=0
	shift
	mapfile -t files < <(realpath -- "$@")
	work=$(mktemp -d)
	(cd "$work" && "$bin/$name" -timeout=20 "${files[@]}") || rc=$?
	rm -rf "$work"
	exit "$rc"
}

# Inputs that libFuzzer made have 40 hex digits for a name.
merge() {
	local name=$1 work
	work=$(mktemp -d)
	mkdir -p "$out/corpus/$name" "$corpus/$name"
	find "$corpus/$name" -regextype egrep -regex '.*/[0-9a-f]{40}' \
	    -exec mv -t "$out/corpus/$name" {} +
	(cd "$work" && "$bin/$name" -set_cover_merge=1 -use_counters=0 \
	    -timeout=20 -rss_limit_mb=2048 "$corpus/$name" \
	    "$out/corpus/$name") >"$out/$name.log" 2>&1
	rm -rf "$work"
	printf '%-18s %4d inputs, %d bytes\n' "$name" \
	    "$(find "$corpus/$name" -type f | wc -l)" \
	    "$(find "$corpus/$name" -type f -exec cat {} + | wc -c)"
}

names=("$@")
[ $# -gt 0 ] || mapfile -t names < <(fuzzers)
if [ $# -gt 1 ] && [ -f "$2" ]; then
	names=("$1")
	build
	read_only "$@"
fi
build
if [ -n "$merge" ]; then
	for name in "${names[@]}"; do merge "$name"; done
	exit
fi
[ "$jobs" -le ${#names[@]} ] || jobs=${#names[@]}
seconds=$((TIME * jobs / ${#names[@]}))
[ "$seconds" -gt 0 ] || seconds=1
echo "fuzz: ${#names[@]} fuzzers, $seconds s each, $jobs at once, seed $SEED"
export -f fuzz dictionary stat_of
export root out bin corpus
rc=0
printf '%s\n' "${names[@]}" | xargs -P "$jobs" -I {} \
    bash -euo pipefail -c "fuzz {} $seconds" | tee "$out/summary"
! grep -q ' FOUND ' "$out/summary" || rc=1
exit "$rc"
