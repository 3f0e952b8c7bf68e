#!/bin/bash
# luks-guide.sh PROGRAM CLONE SCENARIO : two hosts follow docs/guides/encryption.md. Each is a kernel with systemd and udev.
# The file 'WWID' is the array's LUN, and each host has two paths to it. dmsetup does the work of multipathd.
# shellcheck disable=SC2016 # the hosts expand their commands
set -Eeuo pipefail
program=$1 clone=$2 scenario=$3 scripts=${0%/*}
guide=$clone/docs/guides/encryption.md
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2; tail -n 25 host?.{out,log} >&2' ERR
cd "${SPM_WALK_DIRECTORY:?}"

await() {
    local limit=$((SECONDS + 600))
    until "$@"; do
        ((SECONDS < limit)) || return 1
        sleep 1
    done
}

# on NUMBER SCRIPT : the output is in hostNUMBER.out.
on() {
    rm -f "host$1.code"
    echo "$2" >order
    mv order "host$1.order"
    await test -s "host$1.code"
    { echo "[$SECONDS s] host$1: $2"; cat "host$1.out"; } >>commands.txt
    return "$(<"host$1.code")"
}

# says NUMBER PATTERN SCRIPT
says() { on "$1" "$3" && grep -q -- "$2" "host$1.out"; }

prepare_machine() {
    ip link set lo up multicast on
    ip route add 224.0.0.0/4 dev lo
    truncate -s 14G WWID WWID2
    # System calls and page faults are expensive there; boot.sh explains these settings.
    printf '%s\n' '[Manager]' DefaultTimeoutStopSec=10min "DefaultEnvironment=DOTNET_ROOT=${DOTNET_ROOT:-} SPM__WARMUP=false" \
        'DefaultEnvironment=DOTNET_EnableWriteXorExecute=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_TC_CallCounting=0' \
        'DefaultEnvironment=DOTNET_GCgen0size=400000 DOTNET_ThreadPool_ForceMinWorkerThreads=10' >emulation.conf
    sed -e 's|/etc/spm/node.json|/etc/spm/domains/%i.json|' -e '/^ExecStart=/s|$| --config /etc/spm/domains/%i.json|' \
        "$clone/packaging/spm-node.service" >spm-node@.service
    printf '%s\n' '[Service]' 'ExecStart=/bin/bash /outside/orders.sh /outside/%H' Environment=HOME=/root >orders.service
    cat >orders.sh <<'END'
while sleep 0.3; do
    [[ -f $1.order ]] || continue
    mv "$1.order" "$1.running"
    bash -e "$1.running" >/run/order.out 2>&1 </dev/null
    code=$?
    cp /run/order.out "$1.out"
    echo "$code" >"$1.code"
done
END
}

boot() {
    truncate -s 4G "root$1"
    mkfs.ext4 -q "root$1"
    TMPDIR=/dev/shm setsid "$SPM_UML/usr/bin/linux.uml" mem=2G uml_dir="$PWD" rootfstype=hostfs rootflags=/ ro \
        ubd0="$PWD/root$1" ubd1c="$PWD/WWID" ubd2c="$PWD/WWID" ubd3c="$PWD/WWID2" ubd4c="$PWD/WWID2" "eth0=mcast,02:00:00:00:00:0$1" \
        con=null con0=null,fd:1 init="$scripts/systemd-host.sh" systemd.journald.forward_to_console \
        tools="$SPM_UML" udev="$SPM_LAB/iscsi" directory="$PWD" number="$1" program="$program" clone="$clone" \
        </dev/null >"host$1.log" 2>&1 &
}

has_booted() { (($(grep -ac '^Kernel command line' host1.log) == $1)); }

# On a busy machine, the returning host may depose the other one.
has_rejoined() { says 1 'Status: "\(leading\|following\)' 'systemctl status spm-node'; }

# table GIB PATH PATH
table() { echo "'0 $(($1 << 21)) multipath 2 queue_mode bio 0 1 1 round-robin 0 2 1 /dev/$2 1 /dev/$3 1'"; }

# connect NUMBER GIB
connect() { on "$1" "dmsetup create WWID --uuid mpath-WWID --table $(table "$2" ubdb ubdc)"; }

section() { sed -n "/^## $1\$/,/^## /p" "$guide"; }

# type_command LINE : adds the options that replace a terminal, a default route and a watchdog.
type_command() {
    local command=${1%% #*} hosts=1 host options
    [[ $1 != *'# on host2' ]] || hosts=2
    [[ $1 != *'# on every host' ]] || hosts='1 2'
    for host in $hosts; do
        case $command in
            'spm init'*) options="--yes --address 192.0.2.$host --watchdog none --watchdog-timeout 0" ;;
            'spm join'*) options="--yes --address 192.0.2.$host --watchdog none" ;;
            'spm domain attach'*) options=--yes ;;
            *) options= ;;
        esac
        if [[ $command == 'scp -p /etc/pool.key host2:/etc' ]]; then
            on 1 'cp -p /etc/pool.key /outside'
            on 2 'cp -p /outside/pool.key /etc'
        else
            on "$host" "$command $options"
        fi
    done
}

follow() {
    local lines line
    mapfile -t lines < <(section "$1" | sed -n 's/^\$ //p')
    ((${#lines[@]} > 0))
    for line in "${lines[@]}"; do
        type_command "$line"
    done
}

format_and_unlock() {
    local host
    follow 'Format the LUN'
    section 'Unlock it at boot' | grep '^pool ' >crypttab
    section 'Unlock it at boot' | grep ^SYMLINK >90-pool.rules
    for host in 1 2; do
        on "$host" 'cp /outside/crypttab /etc; cp /outside/90-pool.rules /etc/udev/rules.d'
    done
    follow 'Unlock it at boot'
}

# The guest has no operating system. It writes through QEMU's monitor, whose answers are in the file 'guest.out'.
start_guest() {
    on 2 'spm disk create secret-name 512M
        mkfifo /run/monitor
        stdbuf -oL qemu-system-x86_64 -m 32 -nodefaults -display none -monitor stdio -qmp unix:/run/db.qmp,server=on,wait=off \
            $(spm volume activate secret-name) <>/run/monitor >/outside/guest.out 2>&1 &
        until [ -S /run/db.qmp ]; do sleep 1; done
        spm guest watch --qmp /run/db.qmp
        echo info block >/run/monitor'
    await grep -q 'Attached to' guest.out
    device=$(sed -n 's/.*Attached to: *\([^[:space:]]*\).*/\1/p' guest.out)
}

has_finished() { (($(grep -acE ' ops; | failed: ' guest.out || true) >= requests)); }

# guest REQUEST... : waits for the answer to each request.
guest() {
    local request
    for request; do
        requests=$((requests + 1))
        on 2 "echo 'qemu-io -d $device \"$request\"' >/run/monitor"
        await has_finished
    done
    if grep -aoE '(read|write|discard|verification) failed.*' guest.out; then
        return 1
    fi
}

# Round N writes 48 MiB of the Nth letter, and trims 8 MiB in their middle.
write_round() {
    local start=$((rounds * 48)) letter=$((65 + rounds))
    guest "write -P $letter ${start}M 24M" "write -P $letter $((start + 24))M 24M" "discard $((start + 20))M 8M"
    checks+=("read -P $letter ${start}M 20M" "read -P 0 $((start + 20))M 8M" "read -P $letter $((start + 28))M 20M")
    rounds=$((rounds + 1))
}

# stop_guest_and_read [OPTION...] : reads the whole disk on the first host, which has not written it.
stop_guest_and_read() {
    local check requests=
    on 2 'echo quit >/run/monitor; while [ -S /run/db.qmp ]; do sleep 1; done'
    on 2 "spm volume deactivate secret-name $*"
    for check in "${checks[@]}" "read -P 0 $((rounds * 48))M $((512 - rounds * 48))M"; do
        requests+=" -c '$check'"
    done
    on 1 "path=\$(spm volume activate secret-name --print path $*)
        qemu-img check -f qcow2 \$path; qemu-io -f qcow2 $requests \$path; spm volume deactivate secret-name $*"
}

# readable_on LUN : prints how often the disk's name or its data occurs there.
readable_on() { tar -cSf - "$1" | tr -s '\0' '\n' | LC_ALL=C grep -caE 'secret-name|A{16}|B{16}|C{16}|D{16}|E{16}|F{16}' || true; }

new_pool() {
    local usedBefore
    format_and_unlock
    follow 'Create the pool'
    tr -s ' ' <"$guide" | grep -xF "$(tr -s ' ' <host1.out)" >/dev/null
    on 1 'spm domain set --discard on'
    # Before Linux 6.4, only NBD passes a guest's trims on. The other scenario uses device-mapper.
    on 2 'sed -i s/auto/nbd/ /etc/spm/node.json; systemctl restart spm-node'
    start_guest
    write_round
    write_round
    write_round
    says 2 '"extends": *[1-9]' 'spm guest list --json'
    guest 'write -P 65 480M 16M'
    usedBefore=$(stat -c %b WWID)
    guest 'discard 480M 16M'
    ((usedBefore - $(stat -c %b WWID) > 8 << 11))

    on 2 'dmsetup message WWID 0 fail_path /dev/ubdb'
    await says 1 'paths failed (ubdb)' 'spm health || true'
    write_round
    on 2 'dmsetup message WWID 0 reinstate_path /dev/ubdb'

    # The SPM's host crashes, and its LUN returns long after the host.
    on 1 'sync; (sleep 2; echo b >/proc/sysrq-trigger) &'
    await has_booted 2
    await says 2 '^role .*SPM' 'spm status'
    write_round
    await says 1 'stays locked until its LUN' 'systemctl status spm-node'
    connect 1 12
    await has_rejoined

    on 1 "dmsetup reload WWID --table $(table 14 ubdb ubdc); dmsetup resume WWID"
    on 2 "dmsetup reload WWID --table $(table 14 ubdb ubdc); dmsetup resume WWID"
    follow 'Enlarge the LUN'
    grep -q '2 GiB more than before' host1.out
    write_round
    guest "${checks[@]}"

    # The node must have left the LUN when systemd closes it.
    on 1 'systemd-run --on-active=2 --timer-property=AccuracySec=1 systemctl reboot'
    await has_booted 3
    await says 1 'stays locked until its LUN' 'systemctl status spm-node'
    grep -aoE 'Stopped.*(spm-node|Cryptography)|Stopping.*Cryptography|Failed to deactivate' host1.log | xargs -d '\n' >shutdown.txt
    grep -q 'Stopped.*spm-node.*Stopping.*Cryptography.*Stopped.*Cryptography' shutdown.txt
    [[ $(<shutdown.txt) != *Failed* ]]
    connect 1 14
    await has_rejoined
    stop_guest_and_read

    usedBefore=$(stat -c %b WWID)
    (($(readable_on WWID) == 0))
    on 1 'spm disk delete secret-name --yes; spm domain trim; spm domain check'
    ((usedBefore - $(stat -c %b WWID) > 200 << 11))
}

existing_pool() {
    on 1 "dmsetup create WWID2 --uuid mpath-WWID2 --table $(table 12 ubdd ubde)"
    on 2 "dmsetup create WWID2 --uuid mpath-WWID2 --table $(table 12 ubdd ubde)"
    type_command 'spm init --domain /dev/mapper/WWID2'
    type_command 'spm join --domain /dev/mapper/WWID2 # on host2'
    start_guest
    write_round
    format_and_unlock
    follow 'Encrypt an existing pool'
    grep -q 'moved to secure' host1.out
    write_round
    stop_guest_and_read --domain secure
    (($(readable_on WWID2) > 0))
    (($(readable_on WWID) == 0))
}

requests=0 rounds=0 checks=()
prepare_machine
boot 1
boot 2
connect 1 12
connect 2 12
"$scenario"
echo "The guest has its data, and the LUN has neither that nor the disk's name."
