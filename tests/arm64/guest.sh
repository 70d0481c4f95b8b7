#!/bin/bash
# guest.sh: set up the emulated machine, run /command, and power off.  The host reads
# the command's output from a serial port, and its status from /results.

set -e
export PATH=/src/build/bin:/usr/sbin:/usr/bin HOME=/home DEPS=no
# Python's modules were not compiled at installation, and only root may write there.
export PYTHONPYCACHEPREFIX=/tmp/python

mkdir /dev/pts /dev/shm
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devpts pts /dev/pts
mount -t tmpfs shm /dev/shm
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin
ln -s fd/1 /dev/stdout
ln -s fd/2 /dev/stderr
modprobe -a 9pnet_virtio virtio_console loop fuse tun
chmod 666 /dev/fuse /dev/net/tun
mount /dev/vdb /src
mount -t 9p results /results
chown -R user /src /home
ldconfig
# The packages were only unpacked, so dpkg would report each of them as missing.
rm /usr/bin/dpkg-query
hostname guest
ip link set lo up

cd /src
ports=(/dev/vport*)
status=0
# The user owns this pipe, and so can open it again as /dev/stdout.
setpriv --reuid=user --regid=users --init-groups bash -o pipefail -c \
    'bash /command 2>&1 | cat' </dev/null >"${ports[0]}" || status=$?
echo "$status" >/results/status
busybox poweroff -f
