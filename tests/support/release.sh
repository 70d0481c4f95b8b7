#!/usr/bin/env bash
# release.sh COMMIT [PROG ...]: build programs of a release (default: all) from the
# history, once, under build/released, and print their directory.  The status is 66
# if the sources came without that commit; a test then skips.  Benchmarks set
# OPTIMIZED.

set -euo pipefail
cd "$(dirname "$0")/../.."

commit=${1:?usage: release.sh commit [prog ...]}
shift
dir=$PWD/build/released/$commit
# Optimizing would take longer than the tests that use these programs.
flags='-O0 -w'
[ -z "${OPTIMIZED-}" ] || dir+=-optimized flags='-O2 -w'
git cat-file -e "$commit" 2>/dev/null || exit 66
mkdir -p "$dir"
exec 9>"$dir.lock"
flock 9
if [ ! -e "$dir/unpacked" ]; then
	git archive "$commit" | tar -x -C "$dir"
	touch "$dir/unpacked"
fi
env -u MAKEFLAGS make -C "$dir" -j2 V=bin CFLAGS="$flags" "${@/#/build/bin/}" \
    >"$dir/log" 2>&1 || { tail "$dir/log" >&2; exit 70; }
echo "$dir/build/bin"
