#!/bin/bash
# migration.sh PROGRAM : migrates a confined guest on device-mapper between two nodes in their packaged unit, and interrupts that.
# It needs an empty current directory, and a network namespace and a process namespace of its own.
# shellcheck disable=SC2016 # the host expands the commands
set -eu -o pipefail
exec 2>&1
here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
# shellcheck source=tests/EndToEnd/Libvirt/Kernels/hosts.sh
. "$here/hosts.sh"
# shellcheck source=tests/EndToEnd/Libvirt/Kernels/disks.sh
. "$here/disks.sh"

api='curl -fs --unix-socket /run/spm/api.sock http://localhost'
settled='! grep -s "\"isSettled\":false" /run/libvirt/spm/*.migration'

# start_node NUMBER
start_node() {
    echo "{\"lun\":\"/dev/mapper/WWID\",\"hostId\":$1,\"listen\":\"192.0.2.$1:7400\",\"sleep\":\"none\",\"warmUp\":false,
        \"watchdog\":\"none\",\"messages\":\"http\",\"activation\":\"auto\"}" >"host$1/node.json"
    on "host$1" "cp host$1/node.json /etc/spm; mkdir -p /usr/lib/ovirt-spm/running; cp spm /usr/lib/ovirt-spm/running
        chmod +x /usr/lib/ovirt-spm/running/spm; cp '$here/../../../../packaging/spm-node.service' /run/units
        printf '%s\n' '[Service]' StandardOutput=append:/outside/host$1/node.log >/run/units/log.conf
        install -D -m 644 /run/units/log.conf /run/units/spm-node.service.d/log.conf
        systemctl daemon-reload; systemctl start --no-block spm-node"
}

# runs_only_on HOST OTHER
runs_only_on() {
    await "$2" "$api/healthz; $settled && test ! -e /run/libvirt/qemu/vm.pid"
    await "$1" "$api/healthz; $settled && virsh domstate vm | grep running"
    on "$1" 'grep enforce "/proc/$(cat /run/libvirt/qemu/vm.pid)/attr/current"'
    write_to "$1" vm $((pattern * 100))K 300K
    holds "$1" vm
}

# interrupt HOST COMMAND : runs the command while host2 waits for libvirt on host1 to accept the guest.
interrupt() {
    on host2 'pid=$(cat /run/libvirt/qemu/vm.pid)
        while IFS="- " read -r start end _; do (( 16#$end - 16#$start != 32 << 20 )) || break; done </proc/$pid/maps
        dd if=/dev/urandom of=/proc/$pid/mem bs=1M count=24 seek=$(( 16#$start + (4 << 20) )) oflag=seek_bytes iflag=fullblock conv=notrunc
        virsh migrate-setspeed vm 1; setsid spm guest migrate vm --to host1 >migration.log 2>&1 </dev/null &'
    await host2 'virsh domjobinfo vm | grep "Memory processed"'
    on host1 'kill -STOP "$(cat /run/libvirtd.pid)"'
    await host2 'virsh migrate-setspeed vm 1000 || true; virsh domstate vm --reason | grep "paused (migrating)"'
    on "$1" "$2"
    try_on host1 'kill -CONT "$(cat /run/libvirtd.pid)"' || true
}

mkdir models
new_model vm 64M
start_confined_hosts "$1"
on host1 'spm domain create --domain /dev/mapper/WWID --io-timeout 10 --watchdog-timeout 0 >/dev/null'
start_node 1
start_node 2
for host in host1 host2; do
    await "$host" "$api/healthz; $api/v1/status | grep leaderUrl"
    on "$host" 'spm libvirt setup; systemctl show spm-node -p ProtectSystem -p ActiveState'
done
echo "<domain type='qemu'><name>vm</name><memory unit='MiB'>32</memory><os><type machine='pc'>hvm</type></os>
    <devices><controller type='usb' model='none'/></devices></domain>" >vm.xml
on host1 'virsh define vm.xml; spm disk create vm 64M; spm guest attach vm vm; spm guest register vm; spm guest start vm'
runs_only_on host1 host2

on host1 'spm guest migrate vm'
runs_only_on host2 host1

interrupt host1 'kill -KILL "$(cat /run/libvirtd.pid)"; sleep 1; libvirtd --listen --daemon'
runs_only_on host2 host1

interrupt host1 'systemctl kill --kill-who=main --signal=KILL spm-node'
# libvirt may have read the request to accept the guest before its connection closed.
await host1 "$api/healthz; $settled"
await host2 "$settled"
if try_on host1 'test -e /run/libvirt/qemu/vm.pid'; then
    runs_only_on host1 host2
    on host1 'spm guest migrate vm'
fi
runs_only_on host2 host1

on host2 'virsh migrate-setspeed vm 1000; spm guest migrate vm'
runs_only_on host1 host2
! grep -E 'defect|Unhandled exception' host?/node.log || fail 'a node has logged a defect.'
echo "[$SECONDS s] all commands have succeeded"
