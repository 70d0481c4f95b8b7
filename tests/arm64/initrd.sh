#!/busybox sh
# initrd.sh: the guest's first process.  It mounts the root, and becomes guest.sh.
# shellcheck shell=sh

set -e
for module in /modules/*; do
	/busybox insmod "$module"
done
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /disk
/busybox mount --move /dev /disk/dev
/busybox cp /guest.sh /command /disk
exec /busybox switch_root /disk /bin/bash /guest.sh
