#!/bin/bash
# The first process of a host in User-Mode Linux. Its root is this machine's, read-only, under a layer in memory.
# hosts.sh passes the three variables on the kernel's command line.
set -eu
: "${tools:?}" "${directory:?}" "${number:?}"
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root
mount -n -t proc proc /proc
"$tools/sbin/modprobe" -d "$tools" -a overlay dm-mod dm-delay dm-zero

layer=$tools/layer
root=$layer/root
mount -n -t tmpfs layer "$layer"
mkdir "$layer"/{upper,work,root}
mount -n -t overlay -o "lowerdir=/,upperdir=$layer/upper,workdir=$layer/work" root "$root"
mount -n -t proc proc "$root/proc"
mount -n -t sysfs sysfs "$root/sys"
mount -n -t devtmpfs dev "$root/dev"
ln -s /proc/self/fd "$root/dev/fd"
for place in /run /dev/shm /usr/local/bin /etc/{spm,libvirt} /var/lib/spm /var/{lib,log,cache}/libvirt; do
    mkdir -p "$root$place"
    mount -n -t tmpfs -o mode=755 none "$root$place"
done
mkdir -p "$root"/{outside,backup}
mount -n -t hostfs -o "$directory" outside "$root/outside"
mount -n -t hostfs -o "$directory/backup" backup "$root/backup"

hostname "host$number"
ip link set lo up
if [[ -e $root/sys/class/net/eth0 ]]; then
    ip address add "192.0.2.$number/24" dev eth0
    ip link set eth0 up
fi

cd "$root"
mount -n --move . /
# Each line on the second console starts the file 'command', and is answered with its exit code.
# shellcheck disable=SC2016 # expanded by the new shell
serve='
    exec <>/dev/tty1 >&0
    stty -echo -onlcr
    cd /outside
    echo 0
    while read -r; do
        bash -e -o pipefail "host$number/command" </dev/null >"host$number/output" 2>&1
        echo $?
    done'
[[ -n ${with_systemd:-} ]] || exec chroot . bash -c "$serve"

# systemd gets only these units, and those that the caller adds.
mkdir run/units
echo "$serve" >run/serve
for target in sysinit basic; do printf '%s\n' '[Unit]' DefaultDependencies=no >"run/units/$target.target"; done
printf '%s\n' '[Unit]' Wants=serve.service >run/units/default.target
printf '%s\n' '[Service]' "Environment=number=$number HOME=/root" 'ExecStart=/bin/bash /run/serve' >run/units/serve.service
rm -f etc/hostname
SYSTEMD_UNIT_PATH=/run/units SYSTEMD_GENERATOR_PATH=/run/none exec chroot . /lib/systemd/systemd
