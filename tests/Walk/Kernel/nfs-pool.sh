#!/bin/bash
# nfs-pool.sh PROGRAM : two nodes on the kernel's NFS server. The SPM's host is cut off, and the other host takes over its disk.
# boot.sh runs it in User-Mode Linux. A host is a set of namespaces, and so an NFS client of its own.
set -Eeuo pipefail
program=$1 server=192.0.2.100
declare -A namespaces_of
trap 'echo "failed: $BASH_COMMAND"; tail -n 20 logs/host*.log' ERR
cd "${SPM_WALK_DIRECTORY:?}"

# on NUMBER COMMAND...
on() { nsenter --target "${namespaces_of[$1]}" --net --mount --uts --wd env SPM_URL=unix:///run/spm/api.sock "${@:2}"; }

await() {
    local limit=$((SECONDS + 900))
    until "$@"; do
        ((SECONDS < limit)) || return 1
        sleep 1
    done
}

start_server() {
    mkdir export
    ip link add switch address 02:00:00:00:00:ff up type bridge
    ip address add "$server/24" dev switch
    "${0%/*}/nfs.sh" export "$PWD/export" 30
    "${0%/*}/nfs.sh" start
}

# start_host NUMBER : the mount options are those of the manual.
start_host() {
    unshare --net --mount --uts sleep infinity >/dev/null 2>&1 &
    namespaces_of[$1]=$!
    await grep -qx sleep "/proc/$!/comm"
    ip link add "port$1" master switch up type veth peer name eth0 netns $!
    on "$1" sh -ec "
        hostname host$1; ip link set lo up; ip link set eth0 up; ip address add 192.0.2.$1/24 dev eth0
        mount -t tmpfs none /run; mount -t tmpfs none /var/lib; mount -t tmpfs none /etc/spm
        cat /proc/sys/kernel/random/uuid >/run/boot_id; mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
        tr -d - </run/boot_id >/run/machine-id; mount --bind /run/machine-id /etc/machine-id
        mount -i -t nfs4 -o vers=4.2,hard,addr=$server,clientaddr=192.0.2.$1 $server:/ /mnt"
}

start_node() {
    SPM__WARMUP=false on "$1" "$program" node --domain /mnt/pool --host-id "$1" --name "host$1" --listen "192.0.2.$1:7400" \
        --messages http --sleep none >"logs/host$1.log" 2>&1 &
}

has_logged() { grep -qs "$2" "logs/host$1.log"; }

# disk_io NUMBER COMMAND
disk_io() {
    local path
    path=$(on "$1" "$program" volume activate db --print path)
    [[ $path == /mnt/pool/* || $(on "$1" readlink -f "$path") == /mnt/pool/* ]]
    on "$1" qemu-io -f qcow2 -c "$2" "$path"
    on "$1" "$program" volume deactivate db
}

mkdir -p /etc/spm /mnt
touch /etc/machine-id
start_server
start_host 1
start_host 2
mkdir export/pool export/default
# The I/O timeout follows from the server's lease of 30 s.
on 1 "$program" domain create --kind file --domain /mnt/default --json | grep -E '"ioTimeoutSeconds": ?3,'
on 1 "$program" domain create --kind file --domain /mnt/pool --io-timeout 6
start_node 1
await has_logged 1 'SPM with epoch'
start_node 2
await has_logged 2 'held, generation'
on 2 "$program" disk create db 64M
disk_io 1 'write -P 7 0 1M'

ip link set port1 down
await has_logged 2 'SPM with epoch'
on 2 "$program" disk snapshot db after
disk_io 2 'read -P 7 0 1M'
echo "The second host leads, and has the first one's data."
