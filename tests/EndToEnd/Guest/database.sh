#!/bin/busybox sh
# The first process of a Linux guest: one SQLite database on four disks, with this machine's sqlite3. Each transaction writes to all.
b=/bin/busybox
$b mkdir -p /proc /sys /dev /host
$b mount -t proc proc /proc
$b mount -t sysfs sysfs /sys
$b mount -t devtmpfs dev /dev
while read -r module; do $b insmod "/modules/$module"; done < /modules/order
$b mount -t 9p -o trans=virtio,version=9p2000.L,cache=loose,ro root /host
$b mount -t tmpfs tmpfs /host/tmp
attach='' create='' insert='' count=''
for disk in a b c d; do
    $b mkdir /host/tmp/$disk
    $b mount -t ext4 /dev/vd$disk /host/tmp/$disk
    [ $disk = a ] || attach="$attach attach '/tmp/$disk/db' as $disk;"
    [ $disk = a ] && disk=main
    create="$create create table $disk.rows(data);" insert="$insert insert into $disk.rows values(randomblob(3000));"
    count="$count || ' ' || (select count(*) from $disk.rows)"
done
sql() { $b chroot /host /usr/bin/sqlite3 -cmd "$attach" /tmp/a/db "$@"; }

if [ -e /host/tmp/a/db ]; then
    echo "guest: found $(sql 'pragma integrity_check')$(sql "select '' $count")"
    $b poweroff -f
fi
sql "$create"
$b yes "begin; $insert commit; select 'guest: committed ' || count(*) from main.rows;" | sql
