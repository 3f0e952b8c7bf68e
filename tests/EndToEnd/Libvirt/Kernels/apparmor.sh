#!/bin/bash
# apparmor.sh PROGRAM : backs up a running guest in a directory, on a host that enforces Debian's AppArmor profiles for libvirt.
# It needs an empty current directory, and a network namespace and a process namespace of its own.
# shellcheck disable=SC2016 # the host expands the commands
set -eu -o pipefail
exec 2>&1
# shellcheck source=tests/EndToEnd/Libvirt/Kernels/hosts.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/hosts.sh"

start_confined "$1"
on host1 '. /outside/prepare; mkfs.ext4 -q /dev/mapper/WWID; mkdir /nas; mount /dev/mapper/WWID /nas; mkdir /nas/pool'
echo '{"lun":"/nas/pool","hostId":1,"messages":"http","sleep":"none","warmUp":false}' >node.json
on host1 'spm domain create --kind file --domain /nas/pool --io-timeout 10 >/dev/null; cp node.json /etc/spm
    setsid spm node >node.log 2>&1 </dev/null &'
await host1 'curl -s --unix-socket /run/spm/api.sock http://localhost/v1/status | grep leading'
head -c 4M /dev/urandom >db.raw
echo "<domain type='qemu'><name>vm</name><memory unit='MiB'>32</memory><os><type machine='pc'>hvm</type></os>
    <devices><controller type='usb' model='none'/></devices></domain>" >vm.xml
on host1 'spm disk import db.raw --format raw --name db >/dev/null; spm libvirt setup; virsh define vm.xml; spm guest attach vm db'

# The guest starts with the rules of version 1.3.0, so the next setup must also change its profile.
on host1 'sed -i "\|/images/|d" /etc/apparmor.d/abstractions/libvirt-qemu.d/ovirt-spm; virsh start vm
    grep enforce "/proc/$(cat /run/libvirt/qemu/vm.pid)/attr/current"'
await host1 'curl -s --unix-socket /run/spm/api.sock http://localhost/v1/guests | grep running'
on host1 'spm libvirt setup; spm backup create db --auto --to /nas/backup; qemu-img compare /nas/backup/2*/db-*.qcow2 db.raw'

# Only AppArmor keeps QEMU from this volume.
on host1 'folder=$(dirname "$(readlink /run/spm/disks/db.*)"); install -m 666 db.raw "$folder/$(cat /proc/sys/kernel/random/uuid)"
    other=$(find "$folder" -type f -perm 666)
    virsh qemu-monitor-command vm --hmp "drive_add 0 if=none,format=raw,file=$other" | grep "Permission denied"'
