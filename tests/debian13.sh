#!/usr/bin/env bash
# Runs suites in Debian 13, which has QEMU 10: by default those of running guests. Needs root and debootstrap.
# usage: tests/debian13.sh [ARGUMENT...]     the arguments of './spm test'
# The system is bootstrapped once, in $DEBIAN13 or .build/debian13. Its mounts end with this script.
set -euo pipefail

clone=$(dirname -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")")
system=${DEBIAN13:-$clone/.build/debian13}
sdk=${DOTNET_ROOT:-$(dirname -- "$(readlink -f -- "$(command -v dotnet)")")}
packages=${NUGET_PACKAGES:-$HOME/.nuget/packages}

if [[ ${1:-} != --inside ]]; then
    if [[ ! -f $system/etc/debian_version ]]; then
        rm -rf --one-file-system -- "$system.new"
        mkdir -p -- "$system.new"
        debootstrap --variant=minbase --include=ca-certificates,git trixie "$system.new" >&2
        mv -T -- "$system.new" "$system"
    fi
    exec unshare --mount --propagation private "${BASH_SOURCE[0]}" --inside "${@:-guests}"
fi
shift

# The root has to be a mount point: a domain in a directory looks for the file system that it is on.
mount --bind "$system" "$system"
mount -t proc proc "$system/proc"
mount --rbind /dev "$system/dev"
mount --rbind /sys "$system/sys"
for folder in "$clone" "$sdk" "$packages" ${SPM_PVE_SOURCES:+"$SPM_PVE_SOURCES"}; do
    mkdir -p -- "$folder" "$system$folder"
    mount --bind "$folder" "$system$folder"
done
if [[ -n ${SPM_PVE_SOURCES:-} ]]; then
    # What the modules of Proxmox VE load.
    chroot "$system" apt-get install -y -qq --no-install-recommends \
        lib{anyevent,clone,crypt-openssl-{rsa,random},timedate,devel-cycle,file-chdir,filesys-df,www,io-stringy,json,json-xs}-perl \
        lib{linux-inotify2,mime-base32,net-dbus,net-ip,netaddr-ip,posix-strptime,string-shellquote,xml-libxml,yaml-libyaml}-perl \
        lib{uuid,io-multiplex,digest-hmac,rrds,term-readline-gnu}-perl >&2
fi
exec chroot "$system" env --chdir="$clone" DOTNET_ROOT="$sdk" DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 ./spm test "$@"
