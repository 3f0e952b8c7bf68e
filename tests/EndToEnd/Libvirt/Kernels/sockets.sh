#!/bin/bash
# sockets.sh PROGRAM : tries one guest's sockets from the QEMU of another, on a host that serves NBD and enforces AppArmor.
# It needs an empty current directory, and a network namespace and a process namespace of its own.
# shellcheck disable=SC2016 # the host expands the commands
set -eu -o pipefail
exec 2>&1
# shellcheck source=tests/EndToEnd/Libvirt/Kernels/hosts.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/hosts.sh"

api='curl -sf --unix-socket /run/spm/api.sock -H Content-Type:application/json http://localhost/v1'
own_qmp=/var/lib/libvirt/qemu/own.spm

start_node() {
    on host1 'setsid spm node >>node.log 2>&1 </dev/null & echo $! >node.pid'
    await host1 "$api/status | grep -q leading"
}

# field_of NAME : prints the last text field of that name in task.json.
field_of() { grep -oP "\"$1\": *\"\K[^\"]*" task.json | tail -1; }

# domain NAME ELEMENTS DEVICES
domain() {
    echo "<domain type='qemu'><name>$1</name>$2<memory unit='MiB'>32</memory><os><type machine='pc'>hvm</type></os>
        <features><acpi/></features><devices><controller type='usb' model='none'/>$3</devices></domain>" >"$1.xml"
}

# socket_of GUEST TARGET : leaves the socket of the disk's top volume in `output`.
socket_of() { on host1 "virsh dumpxml $1 --xpath \"//disk[target/@dev='$2']/source/host/@socket\" | cut -d'\"' -f2 | grep sock"; }

# open_from GUEST SOCKET EXPORT
open_from() { on host1 "virsh qemu-monitor-command $1 --hmp 'drive_add 0 if=none,format=raw,readonly=on,file=nbd+unix:///$3?socket=$2'"; }

# closed_to GUEST SOCKET EXPORT : the node hangs up, or the socket belongs to root.
closed_to() {
    open_from "$@"
    [[ $output =~ 'initial magic'|'Permission denied' ]] || fail "guest $1 has opened $2."
}

# disk_closed_to GUEST OWNER TARGET
disk_closed_to() {
    socket_of "$2" "$3"
    closed_to "$1" "$output" "$(basename "$output" .sock)"
}

# reads GUEST : its first disk begins with the byte 7.
reads() {
    local io='qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend'
    await host1 ": >/var/log/libvirt/qemu/$1.log; virsh qemu-monitor-command $1 --hmp '$io \"read -P 7 0 4k\"' >said
        cat said /var/log/libvirt/qemu/$1.log >both; grep 'read 4096/4096' both && ! grep failed both"
}

start_confined "$1"
echo '{"lun":"/dev/mapper/WWID","hostId":1,"messages":"http","sleep":"none","warmUp":false,"guestGroup":"libvirt-qemu"}' >node.json
on host1 '. /outside/prepare; spm domain create --domain /dev/mapper/WWID --io-timeout 10 >/dev/null; cp node.json /etc/spm'
start_node
head -c 4M /dev/zero | tr '\0' '\7' >db.raw
domain shop '' ''
domain other '' ''
on host1 'spm libvirt setup; for guest in shop other own; do spm disk import db.raw --format raw --name $guest >/dev/null; done'
on host1 'for guest in shop other; do virsh define $guest.xml; spm guest attach $guest $guest; virsh start $guest; done
    grep enforce "/proc/$(cat /run/libvirt/qemu/other.pid)/attr/current"'
await host1 "test \$($api/guests | grep -o '\"running\"' | wc -l) = 2"
disk_closed_to other shop vda

# A backup's export and its scratch volume.
on host1 "$api/guest-tasks -d '{\"work\":\"backup\",\"guest\":\"shop\",\"checkpoint\":\"monday\"}' >task.json"
task=$(field_of task)
await host1 "$api/guest-tasks/$task >task.json; grep -q socket task.json"
socket=$(field_of socket)
volume=$(field_of volume)
on host1 "qemu-img compare db.raw 'nbd+unix:///$volume?socket=$socket'"
closed_to other "$socket" "$volume"
on host1 'ls /run/spm/*/*-5c2a-87c4-*.sock'
closed_to other "$output" "$(basename "$output" .sock)"
on host1 "$api/guest-tasks/$task/finish -X POST >/dev/null"
await host1 "$api/guest-tasks/$task | grep -q '\"done\"'"

# A live snapshot, and a hot-plug.
on host1 'spm disk snapshot shop first; spm disk create data 16M; spm guest attach other data'
disk_closed_to other shop vda
disk_closed_to shop other vdb

# A guest that is managed by hand.
on host1 'spm volume activate own --print libvirt'
domain own "<commandline xmlns='http://libvirt.org/schemas/domain/qemu/1.0'>
    <arg value='-qmp'/><arg value='unix:$own_qmp,server=on,wait=off'/></commandline>" "$output"
on host1 "virsh create own.xml; spm guest watch --qmp $own_qmp --name own; spm disk snapshot own first"
disk_closed_to other own vda
disk_closed_to own shop vda
on host1 "virsh qemu-monitor-command other --hmp 'chardev-add socket,id=foreign,path=$own_qmp' | grep 'Permission denied'"

on host1 'kill $(cat node.pid); while [ -e /proc/$(cat node.pid)/exe ]; do sleep 1; done'
start_node
reads shop
reads own
disk_closed_to other shop vda
on host1 'spm snapshot delete shop first'
reads shop
