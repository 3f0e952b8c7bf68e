#!/bin/busybox sh
# The first process of a Linux guest: partitions its disk, fills it, boots again and reads all of it. A line for each step.
b=/bin/busybox
$b mkdir -p /proc /sys /dev /disk
$b mount -t proc proc /proc
$b mount -t sysfs sysfs /sys
$b mount -t devtmpfs dev /dev
while read -r module; do $b insmod "/modules/$module"; done < /modules/order
say() { echo "guest: $*"; }
# try COMMAND...
try() { "$@" >/said 2>&1 || say "failed: $*: $($b cat /said)"; }

if [ ! -e /dev/vda1 ]; then
    say "new disk of $($b cat /sys/block/vda/size) sectors"
    printf 'n\np\n1\n\n\nw\n' >/answers
    try $b fdisk /dev/vda </answers
    try $b mke2fs -F /dev/vda1
    try $b mount -t ext4 /dev/vda1 /disk
    $b dd if=/dev/urandom of=/block bs=1M count=8 2>/said
    $b md5sum </block >/disk/sum
    # Nobody watches this guest, so nobody would continue it: it never has so many writes under way that they may not wait for space.
    echo 8 >/sys/block/vda/queue/nr_requests || say "failed: nr_requests"
    # 8 MiB and its number each, until there is no space left.
    file=0
    while { $b cat /block && $b printf '\n%s\n' "$file"; } >"/disk/$file" 2>/said; do file=$((file + 1)); done
    say "full after $file files: $($b cat /said)"
    try $b umount /disk
    say "boots again"
    $b reboot -f
else
    try $b mount -t ext4 /dev/vda1 /disk
    sum=$($b cat /disk/sum) file=0
    while [ "$($b dd if="/disk/$file" bs=1M count=8 2>/said | $b md5sum) $($b tail -n 1 "/disk/$file")" = "$sum $file" ]; do file=$((file + 1)); done
    say "found $file files"
    try $b umount /disk
    $b poweroff -f
fi
