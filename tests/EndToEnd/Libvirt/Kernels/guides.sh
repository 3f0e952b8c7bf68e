#!/bin/bash
# guides.sh PROGRAM : follows the tutorial and the guides on two hosts with libvirt and device-mapper, and stops at the first fault.
# It needs an empty current directory, and a network namespace and a process namespace of its own.
set -eu -o pipefail
exec 2>&1
here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
docs=$here/../../../../docs
# shellcheck source=tests/EndToEnd/Libvirt/Kernels/hosts.sh
. "$here/hosts.sh"
# shellcheck source=tests/EndToEnd/Libvirt/Kernels/disks.sh
. "$here/disks.sh"

# commands_of PAGE HEADING : prints the commands of the sections whose heading starts so, without prompts and line continuations.
commands_of() {
    awk -v heading="## $2" '/^```/ { inside = !inside; next } !inside && /^## / { chosen = index($0, heading) == 1 } inside && chosen' \
        "$docs/$1.md" | sed -E ':join; /\\$/ { N; s/\\\n *//; b join }' | sed -n 's/^\$ //p'
}

# The hosts have no terminal, SSH or KVM, and their guests have no operating system.
adapted() {
    local small='--memory 32 --osinfo generic --virt-type qemu --machine pc --noautoconsole --nonetworks --graphics none --console none'
    sed -E "s/ +#.*//; s/ --cloud-init//
        s/--memory 2048 --osinfo debian11/$small --controller usb,model=none/; s/--print virt-install\)/&,bus=virtio/
        s/^spm guest stop .*/& --force/; s/^spm disk delete [a-z-]+$/& --yes/" <<<"$1"
}

# documented PAGE TEXT : prints the page's first command that contains the text.
documented() {
    local line
    line=$(grep -m 1 -F -- "$2" <<<"$(commands_of "guides/$1" '')") || fail "docs/guides/$1.md has no command with '$2'." >&2
    adapted "$line"
}

# follow HOST PAGE TEXT
follow() {
    local command
    command=$(documented "$2" "$3")
    on "$1" "$command"
}

watched() { await "$1" "spm guest list | grep -E '^$2 .*running'"; }

# tutorial_command HOST COMMAND : also does what the text asks of the reader.
tutorial_command() {
    local timeouts=''
    case $2 in
        'apt '*) ;;
        'spm init '* | 'spm join '*)
            [[ $2 == 'spm join '* ]] || timeouts='--io-timeout 10 --watchdog-timeout 0'
            on "$1" "$2 --yes --watchdog none --address 192.0.2.${1#host} $timeouts"
            on "$1" "SPM__WARMUP=false SPM__SLEEP=none spm node >>$1/node.log 2>&1 &"
            await "$1" 'curl -fs --unix-socket /run/spm/api.sock http://localhost/healthz'
            ;;
        'virt-install '*)
            on "$1" "$2"
            watched "$1" web
            write_to "$1" web 512K 1M
            holds "$1" web
            ;;
        'spm disk resize '*)
            on "$1" "$2"
            qemu-img resize -q models/web +5G
            write_to "$1" web 14G 1M
            ;;
        'spm snapshot '*)
            on "$1" "$2"
            write_to "$1" web $((1000 + pattern))K 100K
            holds "$1" web
            ;;
        'spm backup create '*)
            on "$1" "$2"
            backed_up web full
            keep_model web web-saved
            write_to "$1" web 0 3M
            ;;
        'spm guest stop '*)
            on "$1" "$2"
            released "$1" web
            ;;
        'spm guest restore '*)
            on "$1" "$2"
            keep_model web-saved web
            ;;
        'spm guest start '*)
            on "$1" "$2"
            watched "$1" web
            holds "$1" web
            ;;
        'spm guest migrate '*)
            on "$1" "$2"
            watched host2 web
            write_to host2 web 5M 1M
            holds host2 web
            ;;
        'spm host confirm-dead '*)
            power_off host2
            await "$1" "spm host list >/run/hosts; grep 'host2 .*dead' /run/hosts; grep 'host1 .*spm' /run/hosts"
            on "$1" "$2 --yes host2"
            ;;
        'spm events '*)
            await "$1" "$2 | grep 'was restarted'"
            watched "$1" web
            holds "$1" web
            ;;
        *) on "$1" "$2" ;;
    esac
}

# tutorial SECTION...
tutorial() {
    local section line lines host hosts
    for section; do
        mapfile -t lines < <(commands_of tutorial "$section.")
        ((${#lines[@]} > 0)) || fail "the tutorial has no commands in section $section."
        for line in "${lines[@]}"; do
            case $line in
                *'# on both') hosts=(host1 host2) ;;
                *'# on host2') hosts=(host2) ;;
                *) hosts=(host1) ;;
            esac
            for host in "${hosts[@]}"; do
                tutorial_command "$host" "$(adapted "$line")"
            done
        done
    done
}

create_images() {
    mkdir models chains
    truncate -s 4M debian.iso
    qemu-img create -q -f qcow2 cloud.qcow2 8M
    qemu-io -c 'write -P 1 0 4M' cloud.qcow2 >/dev/null
    cp cloud.qcow2 models/web
    qemu-img resize -q models/web 10G
    new_model db 20G
    new_model data 1G
}

clone_a_running_disk() {
    on host1 'spm disk clone web web-test'
    exports host1 web-test web
    on host1 'spm disk delete web-test --yes'
}

install_a_guest_and_plug_a_disk() {
    follow host1 libvirt 'spm disk create db'
    follow host1 libvirt 'virt-install'
    watched host1 db
    write_to host1 db 0 8M
    on host1 'spm disk create data 1G'
    follow host1 libvirt 'spm guest attach db data'
    write_to host1 data 0 2M
    holds host1 data
}

back_up_by_hand() {
    follow host1 backups '--checkpoint monday'
    backed_up db full
    write_to host1 db 1M 1M
    follow host1 disks 'spm disk snapshot db'
    write_to host1 db 1536K 1M
    follow host1 backups '--since monday'
    backed_up db incremental
}

# nightly_backup HOST full|incremental
nightly_backup() {
    follow "$1" backups 'spm backup create --all'
    backed_up db "$2"
    backed_up data "$2"
    [[ $1 == host2 ]] || backed_up web "$2"
}

# write_to_both HOST : each range overlaps the previous one, and ends inside a cluster.
write_to_both() {
    write_to "$1" db $((pattern * 100))K 300K
    write_to "$1" data $((pattern * 100))K 300K
}

merge_between_increments() {
    nightly_backup host1 full
    write_to_both host1
    on host1 'spm snapshot create --guest db --name nightly'
    write_to_both host1
    follow host1 disks 'spm snapshot delete db nightly'
    write_to_both host1
    holds host1 db
    nightly_backup host1 incremental
}

save_and_resume() {
    write_to_both host1
    on host1 'virsh managedsave db'
    released host1 db
    released host1 data
    on host1 'virsh start db; virsh domstate db --reason | grep restored'
    watched host1 db
    write_to_both host1
    nightly_backup host1 incremental
}

# The merges go into snapshots that host1 has taken. One of them is requested there.
migrate_and_merge() {
    write_to_both host1
    on host1 'virsh migrate --live --persistent db qemu+tcp://host2/system'
    released host1 db
    released host1 data
    watched host2 db
    write_to_both host2
    on host1 'spm snapshot delete db before-update'
    on host2 'spm snapshot delete data nightly'
    write_to_both host2
    holds host2 db
    holds host2 data
    nightly_backup host2 incremental
    follow host2 backups 'spm backup verify /backup'
}

restore_beside_the_guest() {
    keep_model db db-saved
    write_to host2 db 0 4M
    follow host2 backups '--name db-old'
    follow host2 backups 'spm disk export db-old'
    matches db-saved db-old.raw
    follow host2 backups 'spm disk delete db-old'
}

unplug_a_disk() {
    local command
    command=$(documented libvirt 'spm guest detach db data')
    on host2 "{ ! $command; } 2>&1 | grep 'has not released vdb yet'"
    eject host2 db
    released host2 data
    exports host1 data data
}

restore_in_place() {
    on host2 'virsh destroy db'
    released host2 db
    follow host2 backups '--disk db --in-place'
    keep_model db-saved db
    on host2 'virsh start db'
    watched host2 db
    write_to host2 db 6M 1M
    holds host2 db
}

restore_a_whole_guest() {
    follow host2 backups 'spm backup create --guest db'
    backed_up db full
    follow host1 backups 'spm backup list /backup --guests'
    follow host1 backups '--name db-test'
    on host2 'virsh destroy db'
    released host2 db
    keep_model db db-test
    on host1 'virsh start db-test'
    holds host1 db-test
}

main() {
    create_images
    start_hosts "$1"
    tutorial 1 2 3
    clone_a_running_disk
    tutorial 4
    install_a_guest_and_plug_a_disk
    back_up_by_hand
    merge_between_increments
    save_and_resume
    migrate_and_merge
    restore_beside_the_guest
    unplug_a_disk
    restore_in_place
    restore_a_whole_guest
    tutorial 5
    ! grep -E 'defect|Unhandled exception|read past the end' host?/node.log || fail 'a node has logged a defect.'
    echo "[$SECONDS s] all commands have succeeded"
}

main "$@"
