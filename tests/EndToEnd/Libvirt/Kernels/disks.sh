# shellcheck shell=bash
# Writes to the disks of guests that have no operating system, and compares the results with models. The model of the disk NAME is
# models/NAME, a qcow2 file that only stock tools change. A disk has its guest's name, except for `data`, the second disk of `db`.
: "${output?is set by hosts.sh}"
pattern=1

# new_model NAME SIZE
new_model() { qemu-img create -q -f qcow2 "models/$1" "$2"; }

keep_model() { cp "models/$1" "models/$2"; }

# monitor HOST GUEST COMMAND... : runs commands in QEMU's human monitor.
monitor() {
    local command script=''
    for command in "${@:3}"; do
        script+="qemu-monitor-command $2 --hmp ${command//\"/\\\"}; "
    done
    on "$1" "virsh '$script'"
}

# write_to HOST DISK OFFSET LENGTH : fills a range with a byte that no earlier write has used, through the guest's device.
write_to() {
    local guest=$2 device=virtio-disk0 request="write -P $((++pattern)) $3 $4" io
    [[ $2 != data ]] || guest=db device=virtio-disk1
    io="qemu-io -d /machine/peripheral/$device/virtio-backend"
    monitor "$1" "$guest" "$io \"$request\"" "$io flush"
    qemu-io -c "$request" "models/$2" >/dev/null
}

# matches MODEL FILE
matches() {
    echo "[$SECONDS s] $2 is compared with the model $1"
    qemu-img compare "models/$1" "$2" || fail "$2 differs from what was written."
}

# holds HOST DISK : qemu-img reads the disk of a running guest from the source that libvirt reports, which must be a map.
holds() {
    local guest=$2 target=vda
    [[ $2 != data ]] || guest=db target=vdb
    on "$1" "path=\$(virsh domblklist $guest | sed -n 's/^ $target  *//p'); test -e /sys/dev/block/\$(stat -Lc %Hr:%Lr \$path)/dm
        qemu-img compare -U --image-opts driver=qcow2,file.filename=models/$2 \\
            driver=qcow2,cache.direct=on,file.driver=host_device,file.filename=\$path"
}

# exports HOST DISK MODEL
exports() {
    on "$1" "spm disk export $2 exported --format qcow2"
    matches "$3" exported
    rm exported
}

# backed_up DISK full|incremental : the last command has reported such a backup, and its file has the disk's present content.
backed_up() {
    local line file kind=incremental previous copy
    line=$(grep -E "/backup/.*/$1-[0-9a-f]{8}\.qcow2" <<<"$output") || fail "there is no backup of $1."
    file=backup/${line##*/backup/}
    # A manual backup is reported in a table, with a dash if it has no predecessor.
    [[ $line != *'full backup'* && $line != *' – '* ]] || kind=full
    [[ $kind == "$2" ]] || fail "the backup of $1 is $kind."
    # An increment has no backing file, so copies are chained as the manual says.
    copy=chains/${file//\//-}
    cp "$file" "$copy"
    if [[ $2 == incremental ]]; then
        previous=$(readlink "chains/$1")
        qemu-img rebase -u -F qcow2 -b "$previous" "$copy"
    fi
    ln -sf "${copy#chains/}" "chains/$1"
    matches "$1" "$copy"
}

# released HOST DISK : the disk's permanent path no longer leads to a device.
released() { await "$1" "test -S /run/spm/disks/$2.*"; }

# eject HOST GUEST : does what an operating system does when ACPI asks it to release a PCI device. PIIX4 reports the slots at 0xae04.
eject() {
    monitor "$1" "$2" 'o /w 0xae10 0' 'i /w 0xae04'
    monitor "$1" "$2" "o /w 0xae08 ${output##* }"
}
