#!/usr/bin/env bash
# partsim_disk_release.sh: the rate of writes on a node with a disk, beside that of
# dsutils 0.6.0, which kept no list of the writes that it spared.  OLD_BIN has that
# release.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench partsim
old=${OLD_BIN:-$(OPTIMIZED=1 "$root/tests/support/release.sh" 1c58fe43 partsim)} ||
	exit 0
compile files partsim_files.c
n=${N:-$(full 100000 20000)}
export PARTSIM_NET=$work/net
partsim run --hosts -n 1 true || { [ $? -eq 77 ] && echo 'no hosts: skipped'; exit; }

# host [--strict]: bring up n1, with the empty disk ./data.
host() {
	rm -rf data elsewhere
	start 'grep -qs ready "$log"' partsim up --hosts -n 1
	partsim disk "$@" n1 data
}

appends() {	# file
	rate "$n" partsim exec n1 dd if=/dev/zero of="$1" bs=100 count="$n" status=none
}

# repeated count statement: Python has the file as fd, and can map it.
repeated() {
	head -c 4096 /dev/zero >data/file
	partsim exec n1 python3 -Sc "import functools, mmap, os, time
fd = os.open('data/file', os.O_RDWR)
mapping = functools.cache(lambda: mmap.mmap(fd, 0))
began = time.monotonic()
for i in range($1): $2
print($1 / (time.monotonic() - began))"
}

fsyncs() { repeated $((n / 20)) 'os.pwrite(fd, b"x", 0); os.fsync(fd)'; }
msyncs() { repeated $((n / 20)) 'mapping()[0] = 1; mapping().flush()'; }
resizes() { repeated $((n / 4)) 'os.pwrite(fd, b"x", 0); os.ftruncate(fd, 9 + i % 2)'; }
saves() { repeated $((n / 50)) 'f = open("data/file", "wb", 0); f.write(b"x"); os.fsync(f)'; }
replacements() { rate $((n / 50)) partsim exec n1 ./files synced $((n / 50)); }

use_release() { PATH=$old:$PATH; }

cost() {	# title measurement
	versus "$1" '>= 0.9' "$2" "use_release; $2"
}

about 'Ours is a loop on a node with a disk; the peer is the same under dsutils 0.6.0.'
heading 'writes a second'
cost 'appends of 100 bytes' 'host; appends data/file'
cost 'appends to a file outside the disk' 'host; appends elsewhere'
cost 'write and fsync' 'host; fsyncs'
cost 'write and ftruncate' 'host; resizes'
cost 'write to a mapping and msync' 'host; msyncs'
cost 'strict: O_TRUNC, write and fsync' 'host --strict; saves'
cost 'strict: write, fsync and rename' 'host --strict; replacements'
