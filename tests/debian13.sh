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
for folder in "$clone" "$sdk" "$packages"; do
    mkdir -p -- "$folder" "$system$folder"
    mount --bind "$folder" "$system$folder"
done
exec chroot "$system" env --chdir="$clone" DOTNET_ROOT="$sdk" DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 ./spm test "$@"
