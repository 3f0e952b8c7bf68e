#!/bin/bash
# The two hosts of rack.sh on the kernel's NFS server, with its default lease of 90 s, for scripts whose arguments are PROGRAM RACK_SCRIPT.
# A process on a hard mount cannot be ended while its server is out of reach, so a host loses its cable instead of its power. That looks
# the same to the others, and leaves a stale QEMU behind, which the host's node must destroy when it returns.
set -Eeuo pipefail
export SPM=$1 RACK=${SPM_WALK_DIRECTORY:?}/rack
rack=$2
trap 'echo "failed: $BASH_COMMAND"; tail -n 30 "$RACK"/host?/log/{boot,node}.log' ERR
cd "$SPM_WALK_DIRECTORY"

on() { "$rack" on "$@"; }

# A new process is expensive in this kernel, so frequent polls would delay what they wait for.
await() {
    local limit=$((SECONDS + 600))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < limit)) || return 1
        sleep 4
    done
}

start_rack() {
    local host
    ln -s fd/0 /dev/stdin; ln -s fd/1 /dev/stdout; ln -s fd/2 /dev/stderr
    mkdir "$RACK"
    touch "$RACK"/{restarts,nfs}
    "$rack" create main file
    sleep infinity 2>/dev/null | "$rack" serve 2>/dev/null &
    await nsenter -t "$(await test -s "$RACK/switch.pid"; cat "$RACK/switch.pid")" -n ip link show br0
    ip link add server up type veth peer name nfs netns "$(<"$RACK/switch.pid")"
    ip address add 192.0.2.100/24 dev server
    nsenter -t "$(<"$RACK/switch.pid")" -n ip link set nfs up master br0
    "${0%/*}/nfs.sh" export "$RACK/main" 90
    "${0%/*}/nfs.sh" start
    for host in hostb hosta; do
        "$rack" install_host $host
        "$rack" power $host on
        await on $host 'test -e /run/booted; rack ready'
    done
}

# start_guest OS_XML DEVICES_XML
# The guest is that of CountingGuest.cs: it increments a counter in sector 1, and prints a dot for each acknowledged write.
start_guest() {
    local code=31c08ed88ec08ed0bc0070fbb80102bb0080b90200ba8000cd13721266ff060080b80103cd137206b02ebaf803eef4f4f4f4ebd8
    perl -e 'print pack "a510 H4", pack("H*", shift), "55aa"' $code >"$RACK/boot.raw"
    truncate -s 8M "$RACK/boot.raw"
    on hosta "spm volume import $RACK/boot.raw --format raw --alias disk; virsh define /dev/stdin" <<-END
	<domain type='qemu'><name>vm</name><memory unit='MiB'>32</memory><features><acpi/></features><os><type machine='pc'>hvm</type>$1</os>
	<devices><controller type='usb' model='none'/><serial type='file'><source path='/run/guest/vm' append='on'/></serial>
	$2</devices></domain>
	END
    on hosta 'rack add_monitor; spm guest attach vm disk; spm guest register vm --restart on; virsh start vm'
    await has_written hosta 1
}

writes_on() { stat -c %s "$RACK/$1/guest/vm" 2>/dev/null || echo 0; }

has_written() { (($(writes_on "$1") > $2)); }

# reconnect HOST SURVIVOR : a node that has lost its locks exits, and systemd would start it again.
reconnect() {
    "$rack" cable "$1" up
    # shellcheck disable=SC2016 # the host expands it
    await on "$1" 'test -e "/proc/$(cat /run/node.pid)/exe" || rack nodes; rack ready; ! virsh list --name | grep vm'
    # libvirt has given the disk's file back to root.
    sleep 10
    await has_written "$2" $(($(writes_on "$2") + 1))
}

# verify HOST STOPS : the disk has every acknowledged write. Each stop may have come between a write and its dot.
verify() {
    local counter acknowledged
    on "$1" 'virsh -q destroy vm; spm volume export disk /run/out.raw --format raw'
    counter=$(on "$1" 'od -An -tu4 -j512 -N4 /run/out.raw')
    acknowledged=$(($(writes_on hosta) + $(writes_on hostb)))
    echo "The disk counts $((counter)) writes, and $acknowledged were acknowledged."
    ((counter >= acknowledged && counter <= acknowledged + $2))
}
