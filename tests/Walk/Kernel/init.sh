#!/bin/bash
# The first process of the walk's kernel. Its root is this machine's, read-only, under a layer in memory.
# boot.sh passes the two variables on the kernel's command line.
set -eu
: "${tools:?}" "${directory:?}"
export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root
mount -n -t proc proc /proc
"$tools/sbin/modprobe" -d "$tools" -a overlay fuse loop bridge veth dm-mod dm-delay dm-zero nfsd nfsv4

layer=$tools/layer
root=$layer/root
mount -n -t tmpfs layer "$layer"
mkdir "$layer"/{upper,work,root,outside}
mount -n -t overlay -o "lowerdir=/,upperdir=$layer/upper,workdir=$layer/work" root "$root"
mount -n -t proc proc "$root/proc"
mount -n -t sysfs sysfs "$root/sys"
mount -n -t devtmpfs dev "$root/dev"
mount -n -t tmpfs run "$root/run"
mkdir -p "$root/dev/shm" "$root/outside"
ln -s /proc/self/fd "$root/dev/fd"
ln -s "$tools" "$root/tools"
ip link set lo up

# The storage needs direct I/O and holes, which hostfs lacks. Only the logs are written to this machine's directory.
mount -n -t hostfs -o "$directory" outside "$root/outside"
mount -n /dev/ubda "$root$directory"
mkdir "$root$directory/logs"
touch "$root$directory"/{commands.log,steps}
for name in logs commands.log steps; do
    mount -n --bind "$root/outside/$name" "$root$directory/$name"
done

cd "$root"
mount -n --move . /
# shellcheck disable=SC2016 # expanded by the new shell
exec chroot . bash -c '
    exec >/dev/tty1 2>&1
    stty -F /dev/tty1 -onlcr
    bash /outside/command 2>&1 | cat
    echo "${PIPESTATUS[0]}" >/outside/exit-code
    cat /proc/net/rpc/nfsd >/outside/logs/nfs-requests.txt
    dmsetup table >/outside/logs/maps.txt
    sync /outside/exit-code /outside/commands.log /outside/steps /outside/logs/*
    timeout 30 sync -f "$directory"
    echo o >/proc/sysrq-trigger
    sleep infinity'
