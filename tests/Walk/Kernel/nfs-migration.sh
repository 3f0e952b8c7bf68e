#!/bin/bash
# nfs-migration.sh PROGRAM RACK_SCRIPT PHASE : on NFS, each node, each libvirtd and each host fails in that phase of a migration.
# The phases are those of HeldMigration.cs. boot.sh runs it in User-Mode Linux.
# shellcheck disable=SC2016 # the host expands the commands
# shellcheck source=tests/Walk/Kernel/nfs-rack.sh
. "${0%/*}/nfs-rack.sh"
phase=$3 from=hosta to=hostb

# Returns when a migration has reached the phase, in which it stays.
begin() {
    local before
    on "$from" 'rack fill_memory 32 24; virsh migrate-setspeed vm 1'
    on "$to" "rm -f /run/held; [ $phase != prepare ] || touch /run/hold"
    on "$from" "setsid spm guest migrate vm --to $to >/var/log/command.log 2>&1 </dev/null &"
    [[ $phase != prepare ]] || { await on "$to" 'test -e /run/held'; return; }
    await on "$from" 'virsh domjobinfo vm | grep "Memory processed"'
    [[ $phase != copy ]] || return 0
    on "$to" 'kill -STOP "$(cat /run/libvirtd.pid)"'
    await on "$from" 'virsh migrate-setspeed vm 1000 || true; virsh domstate vm --reason | grep "paused (migrating)"'
    await on "$to" 'rack ask_monitor info migrate | grep "status: completed"'
    [[ $phase == written ]] || return 0
    before=$(writes_on "$to")
    on "$to" 'rack ask_monitor cont >/dev/null'
    await has_written "$to" $((before + 1))
}

release() {
    on "$to" 'rm -f /run/hold; kill -CONT "$(cat /run/libvirtd.pid)"' || true
    on "$from" 'timeout 10 virsh migrate-setspeed vm 1000' >/dev/null 2>&1 || true
}

has_qemu() { on "$1" 'kill -0 "$(cat /run/libvirt/qemu/vm.pid)"'; }

is_settled() { on "$1" 'rack ready; ! ls -d /run/spm/migration-* && ! grep -s "\"isSettled\":false" /run/libvirt/spm/*.migration'; }

# Sets 'from' to the only host that has the guest.
has_one_copy() {
    is_settled hosta && is_settled hostb || return 1
    if has_qemu hosta; then from=hosta to=hostb; else from=hostb to=hosta; fi
    has_qemu $from && ! has_qemu $to
}

# A QEMU that receives a migration has the argument -incoming.
count_starts() { cat "$RACK"/host?/log/libvirt/qemu/vm.log | awk '/starting up libvirt/ { n++ } /^-incoming/ { n-- } END { print n }'; }

# interrupt node|libvirtd|host source|destination
interrupt() {
    local source=$from failing=$from other=$to starts began
    [[ $2 == source ]] || failing=$to other=$from
    starts=$(count_starts)
    begin
    began=$SECONDS
    case $1 in
        node) on "$failing" 'kill -9 "$(cat /run/node.pid)"'; release; on "$failing" 'rack nodes' ;;
        libvirtd) on "$failing" 'kill -9 "$(cat /run/libvirtd.pid)"'; release; on "$failing" 'rack libvirt' ;;
        host) "$rack" cable "$failing" down; release; from=$other to=$failing ;;
    esac
    [[ $1 == host ]] || await has_one_copy
    await has_written "$from" $(($(writes_on "$from") + 1))
    starts=$(($(count_starts) - starts))
    echo "figure: NFS: the $1 of the $2 failed in phase $phase: the guest wrote after $((SECONDS - began)) s, with $starts restarts"
    [[ $1 != host ]] || { reconnect "$failing" "$other"; await has_one_copy; [[ $from == "$other" ]]; }
    # The source never continues with stale memory, and never loses a guest that it still has. MigrationTests.cs has the reasons.
    [[ $phase != written || $from != "$source" || $starts != 0 ]]
    [[ $starts == 0 || "$1 $2" == 'host source' || $phase == written ]]
    # This renews the guest's attempts.
    await on "$from" 'spm guest set vm --restart on; spm guest start vm'
}

start_rack
start_guest '' ''
for victim in node libvirtd host; do
    interrupt $victim destination
    interrupt $victim source
done
verify "$from" 7
