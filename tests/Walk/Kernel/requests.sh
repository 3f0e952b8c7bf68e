#!/bin/bash
# Counts the operations that the kernel's NFS server receives from two nodes.
#   requests.sh fill PROGRAM DISKS...      creates DISKS.tar for each size: a domain whose disks have two snapshots and a registered guest
#   requests.sh count PROGRAM ARCHIVE...   in the kernel of boot.sh: prints `DISKS STEP OPERATIONS` for each step
set -eu -o pipefail
here=$(dirname "$(readlink -f "$0")") mode=$1 program=$2
shift 2
export SPM_CONFIG_DIR=$PWD/no-settings SPM__WARMUP=false
declare -A node=()
trap 'kill -KILL "${node[@]}" 2>/dev/null || true' EXIT

# start HOST DOMAIN
start() {
    rm -f "state$1/url"
    "$program" node --domain "$2" --host-id "$1" --name "host$1" --state "$PWD/state$1" --listen 127.0.0.1:0 --watchdog none \
        --sleep none --messages http >>"logs/host$1.txt" 2>&1 &
    node[$1]=$!
}

# stop SIGNAL HOST
stop() {
    kill "-$1" "${node[$2]}"
    wait "${node[$2]}" || true
    unset "node[$2]"
}

# api HOST METHOD PATH [BODY]
api() {
    curl -fsSL --noproxy '*' -X "$2" -H 'Content-Type: application/json' ${4:+-d "$4"} "$(<"state$1/url")/v1/$3"
}

# await HOST ROLE
await() {
    local deadline=$((SECONDS + 900))
    until [[ -s state$1/url && $(api "$1" GET status) == *"\"role\":\"$2\""* ]]; do
        ((SECONDS < deadline)) || { echo "host$1 is not $2." >&2; exit 1; }
        sleep 1
    done
}

# await_guests HOST: after its start, a node reads every guest once, and writes its XML file.
await_guests() {
    local deadline=$((SECONDS + 900))
    until (($(find "state$1" -path '*/guests/*.xml' | wc -l) == disks)); do
        ((SECONDS < deadline)) || { echo "host$1 has not written the files of its $disks guests." >&2; exit 1; }
        sleep 5
    done
}

# add_disk NUMBER
add_disk() {
    local name=d$1 snapshot source volume
    volume=$(</proc/sys/kernel/random/uuid)
    api 1 POST volumes "{\"volume\":\"$volume\",\"virtualSizeBytes\":1073741824,\"format\":\"cow\",\"alias\":\"$name\"}"
    for snapshot in monday tuesday; do
        api 1 POST "disks/$name/snapshots" "{\"name\":\"$snapshot\"}"
    done
    source=$(api 1 GET "volumes/$name" | jq -r '"\(.image)/\(.volume)"')
    api 1 PUT "definitions/g$1" "{\"xml\":\"<domain type='qemu'><name>g$1</name><uuid>$(</proc/sys/kernel/random/uuid)</uuid>\
<memory>32768</memory><os><type>hvm</type></os><devices><disk type='file' device='disk'><driver name='qemu' type='qcow2' cache='none'/>\
<source file='$domain/images/$source'/><target dev='vda' bus='virtio'/></disk></devices></domain>\"}"
}

fill() {
    local disks added=0
    mkdir -p source logs
    "$program" domain create --kind file --domain "$PWD/source" --io-timeout 10 >/dev/null
    domain=$(echo "$PWD"/source/*)
    for disks; do
        start 1 "$domain"
        await 1 leading
        while ((added < disks)); do add_disk $((++added)) >/dev/null; done
        stop TERM 1
        # The guests' records are preallocated, and almost empty.
        find "$domain/images" -type f -size 16M -exec fallocate --dig-holes {} \;
        tar -cSf "$disks.tar" -C source .
    done
}

operations() { awk '$1 == "proc4" { print $4 }' /proc/net/rpc/nfsd; }

# step NAME COMMAND...
step() {
    local before
    before=$(operations)
    "${@:2}" >/dev/null
    echo "$disks $1 $(($(operations) - before))"
}

hand_over() {
    api 1 POST handover '{"to":"host2"}'
    await 2 leading
}

# The killed SPM does not return, and its locks end with its process.
fail_over() {
    stop KILL 2
    await 1 leading
}

count() {
    local archive host
    mkdir export share1 share2
    "$here/nfs.sh" export "$PWD/export" 90 >/dev/null
    for archive; do
        disks=$(basename "$archive" .tar)
        mkdir "export/$disks"
        tar -xf "$archive" -C "export/$disks"
    done
    "$here/nfs.sh" start
    for host in 1 2; do
        mount -i -t nfs4 -o vers=4.2,hard,nosharecache,addr=127.0.0.1,clientaddr=127.0.0.1 127.0.0.1:/ "share$host"
    done
    for archive; do
        disks=$(basename "$archive" .tar)
        start 1 "$PWD/share1/$disks"
        await 1 leading
        start 2 "$PWD/share2/$disks"
        await 2 following
        api 2 GET definitions >/dev/null
        await_guests 1
        await_guests 2
        # The client's cached attributes have expired by then.
        sleep 70
        step query api 2 GET domain
        step start api 2 PUT attachments/d1 '{}'
        step snapshot api 2 POST disks/d2/snapshots '{"name":"wednesday"}'
        step idle sleep 120
        step list api 2 GET volumes
        step handover hand_over
        step failover fail_over
        stop TERM 1
        rm -rf state1 state2
    done
}

"$mode" "$@"
