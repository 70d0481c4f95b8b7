#!/usr/bin/env bash
# run.sh [services] [power_cuts]: try the Debian package in a virtual machine with
# Debian's kernel and no network.  `make vm` calls this; it needs root, an x86-64
# machine, and about ten minutes.  It takes what is committed.
#
#	services	follow the manual's recipes under systemd; see services.sh
#	power_cuts	kill the machine under qpush and raftnode, on ext4, XFS and
#			btrfs; see writer.sh.  This drops the kernel's cache, but
#			not that of a disk.
#
# CUTS is the number of power cuts (default 3), ACCEL is qemu's accelerator (default
# tcg; kvm is faster), and DEB names a package that is already built.  The root and
# the consoles' logs stay in build/vm.

set -euo pipefail
cd "$(dirname "$0")/../.."
export LC_ALL=C

repo=$PWD
file_systems=(ext4 xfs btrfs)
boot_limit=1800			# seconds after which a machine counts as hung
qemu_pid=''
trap '[ -z "$qemu_pid" ] || kill -KILL "$qemu_pid"' EXIT

fail() {
	echo "FAILED  $*" >&2
	exit 1
}

build_package() {
	rm -rf package
	mkdir package
	git -C "$repo" archive --prefix=dsutils/ HEAD | tar -x -C package
	(cd package/dsutils && env -u MAKEFLAGS DEB_BUILD_OPTIONS='nocheck noddebs' \
	    dpkg-buildpackage -us -uc -b) >package.log 2>&1 ||
	    fail 'the package was not built; see build/vm/package.log'
	DEB=$(echo package/dsutils_*.deb)
}

# A root of this machine's Debian, with the libraries that the package needs.
make_root() {
	local suite mirror packages sources
	# shellcheck source=/dev/null
	suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
	# shellcheck disable=SC2016
	mirror=$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | sed -n 1p)
	sources=("deb $mirror $suite main")
	packages=$(dpkg-deb -f "$DEB" Depends | sed -E 's/ [(|][^,]*//g')
	rm -rf root.new
	mmdebstrap --variant=apt --include="$packages" \
	    --include=linux-image-cloud-amd64,systemd-sysv,dbus,udev,iproute2,zstd \
	    "$suite" root.new "${sources[@]}" >root.log 2>&1 ||
	    fail 'the root was not made; see build/vm/root.log'
	mv root.new root
}

# Print the literal block of a page that contains the text.
block_of() {
	TEXT=$2 perl -0ne '
	    ($block) = grep { index($_, $ENV{TEXT}) >= 0 } /^\.Bd.*?\n(.*?)^\.Ed/msg
		or die "$ARGV has no block with $ENV{TEXT}\n";
	    print $block =~ s/\\\(aq/\x27/gr =~ s/\\e/\\/gr' "$repo/man/$1"
}

make_image() {
	rm -rf root/test root.img
	mkdir root/test
	cp "$repo"/tests/vm/{services,writer}.sh root/test
	cp "$repo"/tests/vm/*.service root/etc/systemd/system
	systemctl -q --root=root enable test-network test-services
	cp "$DEB" root/test/dsutils.deb
	dpkg-deb -x "$DEB" root/test/unpacked
	block_of dsutils-recipes.7 'enable --now qpop@mail' >root/test/runner
	block_of dsutils-recipes.7 useradd >root/test/own-user
	block_of raft-machines.7 'raft init' >root/test/cluster
	block_of raft-machines.7 'tar -c' >>root/test/cluster
	block_of raft-machines.7 RAFTNODE_OPTIONS >root/test/node
	mke2fs -q -t ext4 -d root root.img 2G >/dev/null
}

# boot LOG KERNEL_ARGUMENTS [QEMU_OPTION ...]: start the machine in the background.
boot() {
	: >"$1"
	qemu-system-x86_64 -accel "${ACCEL:-tcg}" -cpu Westmere -m 1024 -nic none \
	    -display none -serial "file:$1" -kernel root/vmlinuz \
	    -initrd root/initrd.img -drive file=root.img,if=virtio,format=raw \
	    -append "root=/dev/vda console=ttyS0 quiet cryptomgr.notests no_timer_check $2" \
	    "${@:3}" </dev/null &
	qemu_pid=$!
}

# Cut the power as soon as the console has shown this line.
cut_power_after() {
	local log=$1 line=$2 limit=$((SECONDS + boot_limit))
	until grep -aq "$line" "$log"; do
		! grep -a 'not ok - \|Kernel panic' "$log" || fail "see build/vm/$log"
		kill -0 "$qemu_pid" && [ "$SECONDS" -lt "$limit" ] ||
		    fail "the machine never said '$line'; see build/vm/$log"
		sleep 0.2
	done
	{ kill -KILL "$qemu_pid"; wait "$qemu_pid"; } 2>/dev/null || :
	qemu_pid=''
}

services() {
	boot services.log 'rw systemd.mask=serial-getty@ttyS0.service'
	cut_power_after services.log 'all services passed'
	grep -ao 'ok - .*' services.log
}

# items WORD FILE_SYSTEM STORE LOG ...: what the guest wrote, or what it found.
# A line without the final word was cut off by the power cut.
items() { sed -n "s/^$1 $2 $3 \(.*\) end.*/\1/p" "${@:4}" | sort -u; }

power_cuts() {
	local fs store round wrote lost drives=() cuts=${CUTS:-3}
	rm -f cut-*.log
	for fs in "${file_systems[@]}"; do
		rm -f "$fs.img"
		truncate -s 1G "$fs.img"
		"mkfs.$fs" -q "$fs.img" >/dev/null
		drives+=(-drive "file=$fs.img,if=virtio,format=raw")
	done
	for ((round = 1; round <= cuts; round++)); do
		boot "cut-$round.log" "ro init=/test/writer.sh round=$round" "${drives[@]}"
		cut_power_after "cut-$round.log" 'enough written'
	done
	boot found.log 'ro init=/test/writer.sh round=last' "${drives[@]}"
	cut_power_after found.log 'all listed'

	for fs in "${file_systems[@]}"; do
		for store in queue cluster unsynced; do
			items wrote "$fs" "$store" cut-*.log >wrote
			wrote=$(wc -l <wrote)
			lost=$(items found "$fs" "$store" found.log | comm -13 - wrote | wc -l)
			echo "$fs, $store: lost $lost of $wrote writes in $cuts power cuts"
			[ "$wrote" -gt 0 ] || fail 'nothing was written'
			if [ "$store" = unsynced ]; then
				[ "$lost" -gt 0 ] || fail 'the power cuts had no effect'
			else
				[ "$lost" -eq 0 ] || fail 'acknowledged writes are lost'
			fi
		done
	done
}

[ "$(id -u)" -eq 0 ] || fail 'making the root of the machine needs root'
[ -z "${DEB-}" ] || DEB=$(realpath "$DEB")
mkdir -p build/vm
cd build/vm
[ -n "${DEB-}" ] || build_package
[ -d root ] || make_root
[ $# -gt 0 ] || set -- services power_cuts
for part; do
	make_image
	case $part in
	services | power_cuts) "$part" ;;
	*) fail "$part: no such part" ;;
	esac
done
