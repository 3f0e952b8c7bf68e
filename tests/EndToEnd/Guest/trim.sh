#!/bin/busybox sh
# shellcheck shell=dash
# The init process of a Linux guest. Ten times, it fills ext4 to 90 %, deletes half of the files, trims, refills and verifies.
b=/bin/busybox
$b mkdir -p /proc /sys /dev /disk
$b mount -t proc proc /proc
$b mount -t sysfs sysfs /sys
$b mount -t devtmpfs dev /dev
while read -r module; do $b insmod "/modules/$module"; done < /modules/order
try() { "$@" 2>/errors || echo "guest: failed: $*: $($b cat /errors)"; }
# shellcheck disable=SC2016 # an awk program
used() { $b df /disk | $b awk 'NR == 2 { print $5 + 0 }'; }
# A file's number is its offset in the random data, so no two files are equal.
content() { $b dd if=/random iflag=skip_bytes,count_bytes skip=$((${1##*.} * 512)) count=4M "$2" "$3" "$4"; }
# Writes pairs of files at the same time, in requests of the given size.
fill() {
    while [ "$(used)" -lt 90 ]; do
        for side in 0 1; do
            file=$((file + 1))
            try content "$file" "of=/disk/$side.$file" "bs=$1" oflag=direct &
        done
        wait
    done
}

try $b mount -t ext4 /dev/vda /disk
try $b dd if=/dev/urandom of=/random bs=1M count=6
file=0 cycle=0
for sizes in 256k:1M 64k:512k 128k:2M 512k:4M 64k:128k 1M:64k 256k:512k 128k:1M 32k:256k 512k:1M; do
    cycle=$((cycle + 1))
    fill "${sizes%:*}"
    try $b rm /disk/0.*
    $b sync
    try $b fstrim /disk
    fill "${sizes#*:}"
    $b sync
    echo 3 >/proc/sys/vm/drop_caches
    for name in /disk/[01].*; do
        try content "$name" of=/expected bs=1M conv=notrunc
        [ "$($b md5sum <"$name")" = "$($b md5sum </expected)" ] || echo "guest: failed: $name differs"
    done
    echo "guest: cycle $cycle verified at $(used) %"
    try $b rm /disk/1.*
    $b sync
    try $b fstrim /disk
done
try $b umount /disk
$b poweroff -f
