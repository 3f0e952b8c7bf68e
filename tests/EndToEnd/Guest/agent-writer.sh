#!/bin/busybox sh
# shellcheck shell=dash
# The first process of a Linux guest that runs qemu-ga. It replaces files on ext4 and appends their numbers to a log, but never syncs.
b=/bin/busybox
$b mkdir -p /proc /sys /dev /disk /run
$b mount -t proc proc /proc
$b mount -t sysfs sysfs /sys
$b mount -t devtmpfs dev /dev
while read -r module; do $b insmod "/modules/$module"; done </modules/order
set -e
$b mount -t ext4 /dev/vda /disk
# The agent finds the mounted file systems in this file.
$b mkdir /etc
$b ln -s /proc/mounts /etc/mtab
until port=$($b grep -ls org.qemu.guest_agent.0 /sys/class/virtio-ports/*/name); do $b sleep 1; done
port=${port%/name}
/agent/ld-linux-x86-64.so.2 --library-path /agent /agent/qemu-ga --path "/dev/${port##*/}" --statedir /run --pidfile /run/agent.pid &

number=0
while :; do
    number=$((number + 1))
    $b rm -f "/disk/$((number % 16))"
    $b head -c 20000 /bin/busybox >"/disk/$((number % 16))"
    echo $number >>/disk/log
    echo "guest: wrote $number."
    $b usleep 100000
done
