#!/bin/bash
# The first process of a host that luks-guide.sh boots in User-Mode Linux. It hands over to systemd.
# The root is this machine's, under a layer on the host's own disk, so the host keeps its files when it reboots.
set -eu
: "${tools:?}" "${udev:?}" "${directory:?}" "${number:?}" "${program:?}" "${clone:?}"
export PATH=/usr/sbin:/usr/bin:/sbin:/bin

# This machine's services and its own installation of the program must not start in the host.
install_system() {
    rm -rf /etc/systemd/system/* /lib/systemd/system/{*.wants,libvirt*,virt*,wdmd*,spm-*} /etc/{fstab,crypttab,spm} /var/lib/spm*
    rm -rf /etc/rc?.d /etc/init.d /.dockerenv
    find /lib/systemd/system-generators -mindepth 1 ! -name systemd-cryptsetup-generator -delete
    printf '%032d\n' "$number" >/etc/machine-id
    echo "host$number" >/etc/hostname
    mkdir -p /etc/systemd/system.conf.d /etc/udev/rules.d /lib/systemd/system/{sysinit,multi-user}.target.wants /usr/lib/ovirt-spm
    cp -a "$udev"/lib/udev/. /lib/udev
    rm /lib/udev/rules.d/{*multipath*,*mpath*,*kpartx*,*part-nodes*,*iscsi*,80-*}
    cp -a "$udev/bin/udevadm" /bin
    cp -a "$udev/lib/systemd/systemd-udevd" /lib/systemd
    cp -a "$udev"/lib/systemd/system/systemd-udev* /lib/systemd/system
    ln -s ../{cryptsetup.target,systemd-{journald,udevd,udev-trigger}.service} /lib/systemd/system/sysinit.target.wants
    ln -s ../orders.service /lib/systemd/system/multi-user.target.wants
    cp /outside/emulation.conf /etc/systemd/system.conf.d
    cp "$clone"/packaging/spm-{node,gateway}.service /outside/{spm-node@,orders}.service /lib/systemd/system
    ln -sfn "${program%/*}" /usr/lib/ovirt-spm/running
    ln -sf "$program" /usr/bin/spm
    touch /installed
}

mount -n -t proc proc /proc
"$tools/sbin/modprobe" -d "$tools" -a overlay aes_generic cbc ecb xts hmac sha256_generic
"$tools/sbin/modprobe" -d "$tools" -a dm-delay dm-zero dm-crypt dm-multipath dm-round-robin
mount -n -t devtmpfs dev /dev || true
layer=$tools/layer
mount -n /dev/ubda "$layer"
mkdir -p "$layer"/{upper,work,root}
mount -n -t overlay -o "lowerdir=/,upperdir=$layer/upper,workdir=$layer/work" root "$layer/root"
cd "$layer/root"
mkdir -p outside
mount -n -t hostfs -o "$directory" outside outside
mount -n -t tmpfs run run
[[ -f installed ]] || chroot . bash -euc "$(declare -f install_system); install_system"
ip link set lo up
ip link set eth0 up
ip address add "192.0.2.$number/24" dev eth0
mount -n --move . /
exec chroot . /lib/systemd/systemd --unit=multi-user.target
