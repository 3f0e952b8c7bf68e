#!/bin/busybox sh
# shellcheck shell=sh
# The first process of a Linux guest: prints what identifies its hardware, and the first byte of its disk.
b=/bin/busybox
$b mkdir -p /sys /dev
$b mount -t sysfs sysfs /sys
$b mount -t devtmpfs dev /dev
while read -r module; do $b insmod "/modules/$module"; done </modules/order
slot() { $b basename "$($b realpath "$1/device/..")"; }
echo "guest: $($b cat /sys/class/dmi/id/product_uuid) $($b cat /sys/class/net/eth0/address) $(slot /sys/class/net/eth0)" \
    "$($b cat /sys/block/vda/serial) $(slot /sys/block/vda) $($b head -c 1 /dev/vda)"
$b poweroff -f
