#!/usr/bin/env bash
# Measures what the libvirt hook adds to `virsh start`, beside the same start without it, in namespaces of its own. Needs root.
# usage: tests/hook-bench.sh PROGRAM [STARTS]      PROGRAM is the spm of a package, for example /usr/bin/spm
set -euo pipefail
if [[ -z ${BENCH_DIR:-} ]]; then
    BENCH_DIR=$(mktemp -d /var/tmp/spm-hook.XXXXXX)
    export BENCH_DIR
    trap 'rm -rf "$BENCH_DIR"' EXIT
    unshare --mount --net --pid --fork --kill-child --mount-proc bash "$0" "$(realpath "${1:?names the program}")" "${2:-15}"
    exit
fi

PATH=$(dirname "$1"):$PATH:/usr/sbin
export LIBVIRT_DEFAULT_URI=qemu:///system
starts=$2 hook=/etc/libvirt/hooks/qemu.d/spm
chmod 755 "$BENCH_DIR"
ip link set lo up
mkdir "$BENCH_DIR"/{etc,work}
mount -t overlay none -o "lowerdir=/etc,upperdir=$BENCH_DIR/etc,workdir=$BENCH_DIR/work" /etc
mkdir -p /etc/libvirt
for place in /run /sys/fs/cgroup /etc/libvirt /var/lib /var/log /var/cache; do mount -t tmpfs -o mode=755 none "$place"; done
# libvirt probes QEMU again at every request if root can open /dev/kvm and its own user cannot.
cp -ax /dev /run/dev; rm -f /run/dev/kvm; umount -l /dev; mount --bind /run/dev /dev
getent passwd libvirt-qemu >/dev/null || useradd --system --user-group libvirt-qemu
printf '%s\n' 'cgroup_controllers = [ ]' 'stdio_handler = "file"' 'security_driver = "none"' >/etc/libvirt/qemu.conf
echo 'auth_unix_rw = "none"' >/etc/libvirt/libvirtd.conf
libvirtd 2>/dev/null &
mkdir "$BENCH_DIR/pool"
spm domain create --kind file --domain "$BENCH_DIR/pool" --io-timeout 2 --watchdog-timeout 0 >/dev/null
echo '{}' >"$BENCH_DIR/node.json"
spm node --config "$BENCH_DIR/node.json" --domain "$BENCH_DIR/pool" --sleep none >/dev/null 2>&1 &
until [[ -S /run/spm/api.sock ]] && spm volume create --size 1G --alias db >/dev/null 2>&1; do sleep 1; done
spm libvirt setup >/dev/null
qemu-img create -q -f qcow2 "$BENCH_DIR/plain" 1G

# define NAME PATH
define() {
    virsh -q define /dev/stdin <<XML
<domain type="qemu"><name>$1</name><memory unit="MiB">16</memory><os><type machine="pc">hvm</type></os>
<devices><disk><driver type="qcow2"/><source file="$2"/><target dev="vda"/></disk></devices></domain>
XML
}
define ours "$(spm volume info db --print libvirt-path)"
define other "$BENCH_DIR/plain"
virsh dumpxml other >"$BENCH_DIR/other.xml"

# sample NAME COMMAND... : appends its duration in microseconds to the file NAME
sample() {
    local began=${EPOCHREALTIME/./}
    "${@:2}" >/dev/null
    echo $((${EPOCHREALTIME/./} - began)) >>"$BENCH_DIR/$1"
}

# foreign_calls SCRIPT : the three calls that libvirt makes for a start, in its locale. They are timed alone, because they are lost
# in the noise of a whole start.
foreign_calls() { for call in prepare start started; do LC_ALL=C "$1" other "$call" begin - <"$BENCH_DIR/other.xml"; done; }
install /dev/stdin "$BENCH_DIR/empty" <<<'#!/bin/sh'

for ((round = 0; round < starts; round++)); do
    chmod -x "$hook"
    sample without virsh start other --paused
    virsh -q destroy other
    chmod +x "$hook"
    sample ours virsh start ours --paused
    virsh -q destroy ours
    sample calls foreign_calls "$hook"
    sample floor foreign_calls "$BENCH_DIR/empty"
done

median() { sort -n "$BENCH_DIR/$1" | awk '{ all[NR] = $1 } END { printf "%.1f ms", all[int((NR + 1) / 2)] / 1000 }'; }
echo "medians of $starts"
echo "start without the hook:               $(median without)"
echo "start with a disk of the pool:        $(median ours)"
echo "hook calls for a guest without one:   $(median calls)"
echo "the same calls of an empty script:    $(median floor)"
