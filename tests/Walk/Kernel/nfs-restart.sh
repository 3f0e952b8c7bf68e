#!/bin/bash
# nfs-restart.sh PROGRAM RACK_SCRIPT : a marked guest on NFS loses a follower, and then the SPM. boot.sh runs it in User-Mode Linux.
# shellcheck source=tests/Walk/Kernel/nfs-rack.sh
. "${0%/*}/nfs-rack.sh"
get='curl -fs --unix-socket /run/spm/api.sock http://localhost/v1'
nvram=/var/lib/libvirt/qemu/nvram/vm_VARS.fd

pool_has() {
    on "$1" "$get/definition-steps -X PUT -H 'Content-Type: application/json' -d '{\"action\":\"export\",\"guest\":\"vm\"}'" |
        cut -d'"' -f4 | base64 -d | tar -xO nvram tpm/tpm2/tpm2-00.permall | md5sum | grep -x "$2"
}

# fail_over VICTIM SURVIVOR ROLE
fail_over() {
    local firmware before began
    on "$1" "printf $1 | dd of=$nvram bs=1 seek=131000 conv=notrunc status=none; virsh -q reset vm"
    # H21: a host that has just returned has seen the other one after two renewals.
    sleep 45
    firmware=$(on "$1" "cat $nvram /var/lib/libvirt/swtpm/*/tpm2/tpm2-00.permall | md5sum")
    await pool_has "$2" "$firmware"
    on "$1" "$get/status" | grep -q "\"role\":\"$3\""
    before=$(writes_on "$2") began=$SECONDS

    "$rack" cable "$1" down
    await has_written "$2" $((before + 1))
    echo "figure: NFS: the guest of a $3 host wrote again after $((SECONDS - began)) s"
    [[ $(<"$RACK/$2/guest/vm.initial") == "$firmware" ]]

    on "$1" 'virsh list --name | grep -qx vm'
    reconnect "$1" "$2"
}

start_rack
start_guest "<loader readonly='yes' type='pflash'>/usr/share/seabios/bios-256k.bin</loader>
    <nvram template='/usr/share/OVMF/OVMF_VARS.fd'/>" "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>"
fail_over hosta hostb following
fail_over hostb hosta leading
verify hosta 5
