#!/usr/bin/env bash
# run.sh [COMMAND]: cross-compile this tree with the gcc of Debian 13, and run a shell
# command in it on an emulated arm64 machine.  The default is "make demo check".
# `make arm64` calls this; it needs root, and exits as the command does.  The demo
# takes minutes, and the tests one to two hours.
#
# The machine has one core of a Raspberry Pi 5, Debian's kernel with 16 KiB pages,
# ext4, and no network.  The command runs as an ordinary user.  The guest's clock
# counts instructions, so the emulator's slowness trips no timeout.
#
# build/arm64 keeps the two roots and the objects for the next run; remove it after
# adding a library or a tool.  The file "console" there has the kernel's messages.

# shellcheck disable=SC2317	# step calls the functions.
set -euo pipefail
cd "$(dirname "$0")/../.."
export LC_ALL=C

repo=$PWD
command=${1:-make demo check}
suite=trixie

step() {
	local begin=$SECONDS
	"$1"
	echo "arm64: $1 took $((SECONDS - begin)) s" >&2
}

# Make the root "new" with the libraries of dsutils; the arguments are mmdebstrap's.
bootstrap() {
	local mirror libraries
	# shellcheck disable=SC2016
	mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
	libraries=$("$repo/tools/libraries.sh" table | awk '{ printf "%s:arm64,", $NF }')
	rm -rf --one-file-system new
	unshare --mount mmdebstrap --quiet --include="$libraries" "$@" \
	    "$suite" new "deb $mirror $suite main"
}

make_compiler_root() {
	bootstrap --variant=apt --architectures="$(dpkg --print-architecture),arm64" \
	    --include=gcc-aarch64-linux-gnu,libc6-dev:arm64,pkgconf:arm64,make
	mv new cross
}

# The scripts of arm64 packages cannot run here.  So the packages are only unpacked,
# and this function does the little that the tests need from those scripts.
make_guest_root() {
	local link
	bootstrap --variant=extract --architectures=arm64 --include='?essential' \
	    --include="$("$repo/tools/deps.sh" --packages build quick | paste -sd ,)" \
	    --include=mawk,mount,kmod,iproute2,e2fsprogs,netbase,tzdata \
	    --include=nats-server,redis-tools,busybox-static,linux-image-arm64-16k
	for link in awk:mawk cc:gcc gnuplot:gnuplot-nox which:which.debianutils; do
		ln -sf "${link#*:}" "new/usr/bin/${link%:*}"
	done
	cp new/usr/share/base-passwd/passwd.master new/etc/passwd
	cp new/usr/share/base-passwd/group.master new/etc/group
	echo 'user:*:1000:100::/home:/bin/bash' >>new/etc/passwd
	echo '127.0.0.1 localhost guest' >new/etc/hosts
	: >new/etc/resolv.conf
	mkdir new/results new/src
	depmod -b new "$(basename new/usr/lib/modules/*)"
	mke2fs -q -F -t ext4 -d new root.img 12G >/dev/null
	mv new guest
}

cross_compile() {
	rsync -rlpc --delete --exclude=/build --exclude=/.git "$repo/" cross/src
	unshare --mount-proc=cross/proc chroot cross env -i PATH=/usr/bin \
	    make -s -C /src -j"$(nproc)" test-programs test-sources WERROR=1 \
	    CC=aarch64-linux-gnu-gcc PKG_CONFIG=aarch64-linux-gnu-pkg-config >&2
}

make_images() {
	local number module
	rm -rf initrd src.img results
	mkdir -p initrd/{modules,disk,dev} results
	cp guest/usr/bin/busybox "$repo/tests/arm64/guest.sh" initrd
	install "$repo/tests/arm64/initrd.sh" initrd/init
	printf '%s\n' "$command" >initrd/command
	# The numbers give the order in which the modules must be loaded.
	modprobe -d guest -S "$kernel" -aD virtio_pci virtio_blk ext4 |
	    awk '$1 == "insmod" && !seen[$2]++ { print 100 + NR, $2 }' |
	    while read -r number module; do
		xz -dcf "$module" >"initrd/modules/$number.ko"
	    done
	(cd initrd && find . | cpio --quiet -o -H newc) >initrd.img
	mke2fs -q -t ext4 -d cross/src src.img 8G >/dev/null
}

# qemu opens /dev/stdout again.  Without the pipe, a file would get two offsets.
# With norandmaps, emulated programs start more than twice as fast.
run_guest() {
	qemu-system-aarch64 -M virt -cpu cortex-a76 -m 4G -icount shift=0 \
	    -nic none -display none -no-reboot -serial file:console \
	    -chardev file,id=out,path=/dev/stdout,append=on \
	    -device virtio-serial -device virtserialport,chardev=out \
	    -drive file=root.img,if=virtio,format=raw,snapshot=on \
	    -drive file=src.img,if=virtio,format=raw,cache=unsafe \
	    -virtfs local,path=results,mount_tag=results,security_model=none \
	    -kernel "guest/boot/vmlinuz-$kernel" -initrd initrd.img \
	    -append 'panic=-1 cryptomgr.notests mitigations=off norandmaps' \
	    </dev/null | cat
}

[ $# -le 1 ] || { echo 'usage: run.sh [command]' >&2; exit 64; }
[ "$(id -u)" -eq 0 ] || { echo 'arm64: making the roots needs root' >&2; exit 77; }
mkdir -p build/arm64
cd build/arm64
[ -d cross ] || step make_compiler_root
[ -d guest ] || step make_guest_root
kernel=$(basename guest/usr/lib/modules/*)
step cross_compile
step make_images
step run_guest
if [ ! -s results/status ]; then
	echo 'arm64: the command did not finish; see build/arm64/console' >&2
	exit 70
fi
exit "$(<results/status)"
