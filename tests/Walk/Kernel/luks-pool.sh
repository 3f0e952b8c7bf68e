#!/bin/bash
# luks-pool.sh PROGRAM : one node on two encrypted LUNs of two paths each. boot.sh runs it in User-Mode Linux.
set -Eeuo pipefail
program=$1
trap 'echo "failed in line $LINENO: $BASH_COMMAND"; tail -n 20 said logs/node.log' ERR
cd "${SPM_WALK_DIRECTORY:?}"
export DM_DISABLE_UDEV=1 SPM_URL=http://127.0.0.1:7400 SPM__WARMUP=false SPM_CONFIG_DIR=/run/settings

spm() { "$program" "$@" >said 2>&1 </dev/null; }

# refuses PATTERN ARGUMENT...
refuses() { ! spm "${@:2}" && grep -q "$1" said; }

# Runs the commands of cryptsetup and blkdiscard that the last message has advised.
follow_advice() { grep -oE "'(cryptsetup|blkdiscard) [^']*'" said | sed "s/'//g; s/KEY/key/; s/NAME/pool/" | bash -e; }

await_status() {
    local limit=$((SECONDS + 600))
    until curl -s --noproxy '*' -o said "$SPM_URL/v1/status" && grep -q "$1" said; do
        ((SECONDS < limit)) || return 1
        sleep 1
    done
}

# map_lun create|reload NUMBER GIB : does the work of multipathd and udev.
map_lun() {
    local paths
    paths=$(losetup -nO NAME -j "array$2" | sed 's/$/ 1/' | xargs)
    dmsetup "$1" "lun$2" --table "0 $(($3 << 21)) multipath 2 queue_mode bio 0 1 1 round-robin 0 2 1 $paths"
    dmsetup resume "lun$2"
}

format_lun() {
    truncate -s 12G "array$1"
    losetup -f "array$1"
    losetup -f "array$1"
    map_lun create "$1" 11
    dmsetup rename "lun$1" --setuuid "mpath-3600$1"
    ln -s "/dev/mapper/lun$1" "/dev/disk/by-id/dm-uuid-mpath-3600$1"
    cryptsetup -q luksFormat --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --sector-size 512 "/dev/mapper/lun$1" key
}

/tools/sbin/modprobe -d /tools -a aes_generic cbc ecb xts hmac sha256_generic dm-crypt dm-multipath dm-round-robin
mkdir -p /dev/disk/by-id
head -c 64 /dev/urandom >key
format_lun 1
format_lun 2
init=(init --address 127.0.0.1 --watchdog none --watchdog-timeout 0 --io-timeout 6 --config /run/node.json --yes --domain)

refuses 'encrypted with LUKS, and is locked' "${init[@]}" /dev/mapper/lun1
follow_advice
refuses 'is open as /dev/mapper/pool' join --domain /dev/mapper/lun1
printf 'data without a signature' | dd of=/dev/mapper/pool bs=512 conv=sync oflag=direct status=none
refuses 'reads as noise' "${init[@]}" /dev/mapper/pool
follow_advice
spm "${init[@]}" wwid:36001

"$program" node --config /run/node.json --state /run/state --messages http --sleep none >logs/node.log 2>&1 &
node=$!
await_status '"leading"'
await_status '"format":"LUKS2","lun":"/dev/mapper/lun1"'

# A raw disk must read as zeros, although its extents read as noise.
spm disk create secret-name 8M --format raw
spm volume activate secret-name --print path
qemu-io -f raw -c 'read -P 0 0 8M' -c 'write -P 0x5a 0 1M' -c 'write -z -u 4096 4096' -c 'read -P 0 4096 4096' "$(<said)"

cryptsetup open -d key /dev/mapper/lun2 second
spm domain add-device /dev/mapper/second
dmsetup message lun1 0 fail_path /dev/loop1
await_status 'paths failed (loop1)'
await_status 'does not pass discards'
follow_advice
(($(lsblk -bdno DISC-MAX /dev/mapper/second) > 0))

map_lun reload 1 12
spm domain resize-device
follow_advice
spm domain resize-device
grep -q '1 GiB more than before' said

# This changes only the header, which is all that another host sees of a re-encryption.
cryptsetup -q reencrypt --init-only --pbkdf pbkdf2 --pbkdf-force-iterations 1000 -d key --active-name pool /dev/mapper/lun1
await_status 're-encryption of /dev/mapper/lun1'

# The second LUN is found under another name.
spm volume deactivate secret-name
kill "$node"
wait "$node"
cryptsetup close second
cryptsetup open -d key /dev/mapper/lun2 renamed
spm domain check --domain /dev/mapper/pool

tar -cSf stored array1 array2
(($(stat -c %s stored) > 100 << 20))
found=$(grep -caF -e secret-name -e LABELONE -e ZZZZZZZZZZZZZZZZ stored || true)
((found == 0))
echo "The LUNs have neither the disk's name nor its data."
