# shellcheck shell=bash
# The independent tools that the tests and the demo check against: installs or unpacks them on Debian, and says where they are.
# Sourced by ./spm, which defines what this file expects:
#   state       the folder for everything ./spm keeps; the tools go to $state/tools
#   say, die    a message; a message and the end
# It gives:
#   prepare_tools TOOL...  fetches those that are missing, names what could not be had, exports PATH and the variables below;
#                          a tool is a command of package_of, or sanlock, promtool, kernel (SPM_LAB), iscsi, nfs, agent,
#                          cloud (SPM_CLOUD) or uml (SPM_UML); soak:TOOL counts only if `explicit`, which tests/run.sh sets, is not off
#   prepare_kernel         after it: only that kernel; fails if there is none
#   export_sanlock         exports SPM_SANLOCK and SPM_SANLOCK_LIB if sanlock is unpacked; fetches nothing
tools=${state:?is set by ./spm, which sources this file}/tools

# A fixed place, not one in the clone: two clones installing at once would otherwise remove each other's policy.
install_lock=/run/lock/ovirt-spm-install.lock
policy=/usr/sbin/policy-rc.d
policy_mark='# placed by ovirt-spm while it installs packages'

# The package that brings each command on Debian.
declare -A package_of=([qemu-system-x86_64]=qemu-system-x86 [qemu-img]=qemu-utils [qemu-storage-daemon]=qemu-system-common [lvs]=lvm2
    [gpg]='gpg gpg-agent' [debugfs]=e2fsprogs [npm]=npm [tsc]=node-typescript
    [thin_check]=thin-provisioning-tools [ip]=iproute2 [losetup]=mount [dbus-daemon]=dbus-daemon [dbus-send]=dbus-bin [curl]=curl
    [chromium]=chromium [mkfs.btrfs]=btrfs-progs [mkfs.ext4]=e2fsprogs [strace]=strace [gcc]='gcc libc6-dev' [ps]=procps [zsh]=zsh
    [mkfs.xfs]=xfsprogs [bindfs]=bindfs [bzip2]=bzip2 [zip]=zip [afl-fuzz]=afl++ [jq]=jq [tmux]=tmux
    [fish]=fish [shellcheck]=shellcheck [fio]=fio [sqlite3]=sqlite3 [xz]=xz-utils [zstd]=zstd [systemctl]=systemd
    [libvirtd]='libvirt-daemon libvirt-daemon-driver-qemu' [virsh]=libvirt-clients [virt-install]=virtinst [xorrisofs]=xorriso
    [json_xs]=libjson-xs-perl [perlcritic]=libperl-critic-perl [swtpm]=swtpm
    [corosync]=corosync [pacemakerd]='pacemaker resource-agents' [crm_mon]=pacemaker-cli-utils [chattr]=e2fsprogs
    [swtpm_setup]='swtpm-tools ovmf' [sshd]=openssh-server [crm]=crmsh [ansible-playbook]=ansible-core
    [fence_ipmilan]=fence-agents [ipmitool]=ipmitool [ipmi_sim]=openipmi [parted]=parted [cryptsetup]=cryptsetup-bin
    [debootstrap]=debootstrap [cloud-localds]=cloud-image-utils [mkfs.vfat]=dosfstools [mcopy]=mtools)
# Debian 12 has these drivers in the daemon's package.
grep -qs '^12' /etc/debian_version || package_of[libvirtd]+=' libvirt-daemon-driver-storage libvirt-daemon-driver-secret'

have() { command -v "$1" >/dev/null 2>&1; }

on_debian() { [[ -f /etc/debian_version ]] && have apt-get && have dpkg; }

# missing_commands TOOL...
missing_commands() {
    local command
    for command; do
        [[ -z ${package_of[$command]:-} ]] || have "$command" || printf '%s\n' "$command"
    done | LC_ALL=C sort -u
}

# ── installed packages ──────────────────────────────────────────────────────────────────────────────────────────────

# install_packages MARKER PACKAGE... : MARKER is a file that exists while packages are half installed.
# Runs in a session of its own, so that Ctrl-C or the end of ./spm never stops dpkg half-way.
install_packages() {
    local service marker=$1
    shift
    export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 LC_ALL=C
    exec 7>"$install_lock" && flock 7 || return 1

    # We hold the lock, so a policy of ours that is still there was left by a run that was killed.
    grep -qsF "$policy_mark" "$policy" && rm -f "$policy"
    if [[ -e $policy || -L $policy ]]; then
        for service in lvm2 lvm2-lvmpolld lvm2-monitor blk-availability dm-event; do
            "$policy" "$service" start >/dev/null 2>&1
            if (($? != 101)); then
                echo "$policy exists and would let $service be started: nothing is installed."
                return 1
            fi
        done
    else
        # Answers "no" only while apt-get (which inherits the lock) is alive: whatever is killed, and whenever, a
        # policy that is left behind keeps no service from starting.
        printf '%s\n' '#!/bin/sh' "$policy_mark" "flock -n '$install_lock' true && exit 0" 'exit 101' >"$policy.ovirt-spm.$$"
        chmod 755 "$policy.ovirt-spm.$$"
        # A link, not a rename: it fails if another program has placed a policy meanwhile.
        ln "$policy.ovirt-spm.$$" "$policy" || { rm -f "$policy.ovirt-spm.$$"; return 1; }
        rm -f "$policy.ovirt-spm.$$"
        trap 'grep -qsF "$policy_mark" "$policy" && rm -f "$policy"' EXIT
    fi

    local options=(-y -q -o DPkg::Lock::Timeout=120 -o Acquire::http::Timeout=30 -o Acquire::Retries=2)
    # Repairs only what an earlier run of ours was killed in; any other half-done installation is the administrator's.
    [[ -f $marker && -n $(dpkg --audit) ]] && dpkg --configure -a
    : >"$marker"
    if ! apt-get "${options[@]}" install --no-install-recommends "$@"; then
        apt-get "${options[@]}" update
        apt-get "${options[@]}" install --no-install-recommends "$@" || return 1
    fi
    rm -f "$marker"
}

# ── unpacked packages ───────────────────────────────────────────────────────────────────────────────────────────────

# Each unpack_NAME works in a folder of its own and renames it at the end: what has its final name is complete.

download() { apt-get -q -o Acquire::Retries=2 -o APT::Sandbox::User=root download "$@"; }

# The package of sanlock starts services, so it is never installed: only unpacked, for its command line.
unpack_sanlock() {
    local target=$tools/sanlock temporary=$tools/sanlock.$$ packages
    [[ -x $target/usr/sbin/sanlock ]] && return 0
    rm -rf "$tools"/sanlock.[0-9]*
    mkdir -p "$temporary" || return 1
    packages=$(LC_ALL=C apt-cache depends sanlock 2>/dev/null | awk '$1 == "Depends:" && $2 ~ /^lib(aio|sanlock|wdmd)/ { print $2 }')
    [[ -n $packages ]] || return 1
    # shellcheck disable=SC2086 # one word per package
    (cd "$temporary" && download sanlock $packages && for package in *.deb; do dpkg -x "$package" . || exit 1; done) || return 1
    [[ -x $temporary/usr/sbin/sanlock ]] && mv -T "$temporary" "$target"
}

# Debian's kernel and busybox, for the virtual hosts of tests/Lab: only unpacked, and only what they load.
unpack_lab() {
    local target=$tools/lab temporary=$tools/lab.$$ kernel part wanted=()
    # An older clone may have unpacked less.
    [[ -f $target/vmlinuz && -d $target/modules/drivers/nvme ]] && return 0
    rm -rf "$target" "$tools"/lab.[0-9]*
    mkdir -p "$temporary" || return 1
    kernel=$(LC_ALL=C apt-cache depends linux-image-amd64 2>/dev/null | awk '$1 == "Depends:" && $2 ~ /^linux-image-[0-9]/ { print $2; exit }')
    [[ -n $kernel ]] || return 1
    for part in 'arch/x86/kvm/*' 'block/*' 'crypto/*' 'drivers/block/loop.ko' 'drivers/block/nbd.ko' 'drivers/block/virtio_blk.ko' 'drivers/char/*' 'drivers/crypto/ccp/*' 'drivers/md/*' \
        'drivers/net/*net*.ko' 'drivers/net/veth.ko' 'drivers/scsi/*' 'drivers/target/*' 'drivers/virtio/*' 'drivers/watchdog/*' 'fs/9p/*' \
        'fs/btrfs/*' 'fs/configfs/*' 'fs/ext4/*' 'fs/fscache/*' 'fs/jbd2/*' 'fs/lockd/*' 'fs/mbcache.ko' 'fs/netfs/*' 'fs/nfs*' \
        'drivers/mfd/*' 'drivers/nvme/*' 'fs/overlayfs/*' 'lib/*' 'net/9p/*' 'net/core/*' 'net/dns_resolver/*' 'net/sunrpc/*' 'virt/*'; do
        wanted+=("*/kernel/$part")
    done
    (cd "$temporary" && download "$kernel" busybox-static &&
        dpkg --fsys-tarfile "$kernel"_*.deb | tar -x --wildcards '*/boot/vmlinuz-*' "${wanted[@]}" &&
        dpkg --fsys-tarfile busybox-static_*.deb | tar -x --wildcards '*/bin/busybox' &&
        mv -T lib/modules/*/kernel modules && mv bin/busybox . && mv boot/vmlinuz-* vmlinuz && rm -rf ./*.deb boot lib bin) || return 1
    [[ -f $temporary/modules/fs/9p/9p.ko ]] && mv -T "$temporary" "$target"
}

# The kernel as an ELF file, which QEMU boots directly. The x86 boot protocol gives the number of setup sectors at 0x1f1, and at 0x248
# where the compressed kernel starts after them.
unpack_vmlinux() {
    local target=$tools/lab/vmlinux temporary=$tools/vmlinux.$$ compressed=$tools/lab/vmlinuz start
    [[ -f $target ]] && return 0
    start=$((($(od -An -tu1 -j $((0x1f1)) -N 1 "$compressed") + 1) * 512 + $(od -An -tu4 -j $((0x248)) -N 4 "$compressed")))
    xz -dc --single-stream < <(tail -c +$((start + 1)) "$compressed") >"$temporary" && mv -T "$temporary" "$target"
}

# open-iscsi, multipath-tools and udev for a virtual host with a LUN over iSCSI; they start services, so they are only unpacked.
unpack_iscsi() {
    local target=$tools/lab/iscsi temporary=$tools/iscsi.$$ packages
    [[ -x $target/sbin/iscsid ]] && return 0
    rm -rf "$tools"/iscsi.[0-9]*
    mkdir -p "$temporary" || return 1
    packages=$(LC_ALL=C apt-cache depends open-iscsi multipath-tools udev 2>/dev/null |
        awk '$1 == "Depends:" && $2 ~ /^(kpartx|lib(aio|edit|isns|json|kmod|openiscsiusr|readline|udev|urcu))/ { print $2 }' | sort -u)
    [[ -n $packages ]] || return 1
    # shellcheck disable=SC2086 # one word per package
    (cd "$temporary" && download open-iscsi multipath-tools udev $packages &&
        for package in *.deb; do dpkg -x "$package" . || exit 1; done && rm -rf ./*.deb usr/share) || return 1
    [[ -x $temporary/sbin/iscsid ]] && mv -T "$temporary" "$target"
}

nfs_libraries() {
    LC_ALL=C apt-cache depends nfs-kernel-server libwrap0 libtirpc3 2>/dev/null |
        awk '$1 == "Depends:" && $2 ~ /^lib(event|nsl|sqlite|tirpc|wrap)/ { print $2 }' | sort -u
}

# The server of NFS for a virtual host: it would start here, too, so it is only unpacked.
unpack_nfs() {
    local target=$tools/lab/nfs temporary=$tools/nfs.$$ packages
    [[ -x $target/usr/sbin/rpc.nfsd && -f $target/etc/services ]] && return 0
    rm -rf "$target" "$tools"/nfs.[0-9]*
    mkdir -p "$temporary" || return 1
    packages=$(nfs_libraries)
    [[ -n $packages ]] || return 1
    # shellcheck disable=SC2086 # one word per package
    (cd "$temporary" && download nfs-kernel-server netbase $packages &&
        for package in *.deb; do dpkg -x "$package" . || exit 1; done && rm -rf ./*.deb usr/share) || return 1
    [[ -x $temporary/usr/sbin/rpc.nfsd ]] && mv -T "$temporary" "$target"
}

# The QEMU guest agent, with the libraries that a guest lacks. Its package has a service, so it is only unpacked.
unpack_agent() {
    local target=$tools/lab/agent temporary=$tools/agent.$$ packages
    [[ -x $target/usr/sbin/qemu-ga ]] && return 0
    rm -rf "$tools"/agent.[0-9]*
    mkdir -p "$temporary" || return 1
    packages=$(LC_ALL=C apt-cache depends qemu-guest-agent libglib2.0-0 libudev1 2>/dev/null |
        awk '$1 == "Depends:" && $2 ~ /^lib(c6|cap|glib|numa|pcre|udev|uring)/ { print $2 }' | sort -u)
    [[ -n $packages ]] || return 1
    # shellcheck disable=SC2086 # one word per package
    (cd "$temporary" && download qemu-guest-agent $packages &&
        for package in *.deb; do dpkg -x "$package" . || exit 1; done && rm -rf ./*.deb usr/share usr/lib/*/gconv) || return 1
    [[ -x $temporary/usr/sbin/qemu-ga ]] && mv -T "$temporary" "$target"
}

# User-Mode Linux, with modprobe, the server of NFS and AppArmor's profiles. Its first process mounts a file system on 'layer'.
unpack_uml() {
    unpack_uml_kernel && unpack_apparmor
}

# The profiles must match the system's libvirt, and debian13.sh shares this folder. Debian 13 has them in further packages.
unpack_apparmor() {
    local release target packages=(apparmor libvirt-daemon-system)
    release=$(cut -d. -f1 /etc/debian_version)
    target=$tools/uml/apparmor-$release
    [[ -d $target ]] && return 0
    [[ $release == 12 ]] || packages+=(libvirt-daemon libvirt-daemon-common libvirt-daemon-driver-qemu)
    rm -rf "$target.new"
    mkdir "$target.new" && (cd "$target.new" && download "${packages[@]}" &&
        for package in *.deb; do dpkg -x "$package" . || exit 1; done && rm -f ./*.deb) && mv -T "$target.new" "$target"
}

unpack_uml_kernel() {
    local target=$tools/uml temporary=$tools/uml.$$ packages
    [[ -x $target/usr/bin/linux.uml ]] && return 0
    rm -rf "$target" "$tools"/uml.[0-9]*
    mkdir -p "$temporary/layer" || return 1
    packages=$(nfs_libraries)
    [[ -n $packages ]] || return 1
    # shellcheck disable=SC2086 # one word per package
    (cd "$temporary" && download user-mode-linux kmod nfs-kernel-server netbase $packages &&
        for package in *.deb; do dpkg -x "$package" . || exit 1; done && rm -rf ./*.deb usr/share &&
        ln -sf ../bin/kmod sbin/modprobe && ln -sf ../bin/kmod sbin/depmod && ln -s ../usr/lib/uml/modules lib/modules &&
        sbin/depmod -b . "$(ls lib/modules/)") || return 1
    mv -T "$temporary" "$target"
}

# promtool and prometheus, which test the alerts and the dashboard. Their package starts a server, so it is only unpacked.
unpack_promtool() {
    local target=$tools/promtool temporary=$tools/promtool.$$
    [[ -x $target/prometheus ]] && return 0
    rm -rf "$target" "$tools"/promtool.[0-9]*
    mkdir -p "$temporary" || return 1
    (cd "$temporary" && download prometheus && dpkg --fsys-tarfile prometheus_*.deb |
        tar -x --strip-components=3 ./usr/bin/promtool ./usr/bin/prometheus && rm -f ./*.deb) || return 1
    [[ -x $temporary/promtool ]] && mv -T "$temporary" "$target"
}

# A cloud image of Debian with cloud-init, SSH and the guest agent. It has no boot loader, so its kernel lies beside it.
unpack_cloud() {
    local target=$tools/cloud temporary=$tools/cloud.$$ base=systemd-sysv,udev,dbus,ifupdown,linux-image-cloud-amd64
    [[ -f $target/cloud.qcow2 ]] && return 0
    rm -rf --one-file-system "$tools"/cloud.[0-9]*
    mkdir -p "$temporary" && (cd "$temporary" &&
        unshare --mount debootstrap --variant=minbase \
            --include="$base,cloud-init,python3-cffi-backend,openssh-server,qemu-guest-agent" bookworm root &&
        : >root/etc/machine-id && rm -rf root/etc/ssh/ssh_host_* root/var/cache/apt && echo '/dev/vda / ext4 rw 0 0' >root/etc/fstab &&
        cp root/boot/vmlinuz-* vmlinuz && cp root/boot/initrd.img-* initrd && chmod a+r vmlinuz initrd &&
        mkfs.ext4 -q -d root cloud.raw 2G && qemu-img convert -O qcow2 cloud.raw cloud.qcow2 &&
        rm -rf --one-file-system root cloud.raw) || return 1
    mv -T "$temporary" "$target"
}

# unpack NAME : what unpack_NAME unpacks, with fresh package lists if need be: they may be absent or older than the archive.
unpack() {
    "unpack_$1" >"$tools/$1.log" 2>&1 && return 0
    ((EUID == 0)) && { apt-get -q -o DPkg::Lock::Timeout=120 update && "unpack_$1"; } >>"$tools/$1.log" 2>&1 && return 0
    rm -rf "$tools/$1".[0-9]*
}

# ── both ────────────────────────────────────────────────────────────────────────────────────────────────────────────

prepare_tools() {
    local missing packages command asked
    [[ ${explicit:-off} == off ]] || set -- "${@#soak:}"
    asked=" $* "
    export PATH=$PATH:/usr/sbin:/sbin
    mkdir -p "$tools" || die "cannot create $tools: make the clone writable."
    exec 6>"$tools/lock"
    flock 6

    [[ $asked == *' kernel '* ]] && set -- "$@" xz
    [[ $asked == *' cloud '* ]] && set -- "$@" debootstrap
    missing=$(missing_commands "$@")
    if [[ -n $missing ]] && on_debian && ((EUID == 0)); then
        packages=$(for command in $missing; do printf '%s\n' "${package_of[$command]}"; done | sort -u | tr '\n' ' ')
        say "installing $packages(no service is started; log: ${tools#"$PWD/"}/install.log)"
        # shellcheck disable=SC2086 # one word per package
        setsid --wait bash -c "$(declare -p install_lock policy policy_mark); $(declare -f install_packages)
            install_packages \"\$@\"" install "$tools/installing" $packages >"$tools/install.log" 2>&1 </dev/null 6>&- ||
            { say "installing failed:"; tail -n 5 "$tools/install.log" >&2; }
        hash -r
        missing=$(missing_commands "$@")
    fi
    if on_debian; then
        [[ $asked == *' sanlock '* && -z ${SPM_SANLOCK:-} ]] && unpack sanlock
        [[ $asked == *' promtool '* ]] && ! have promtool && unpack promtool && export PATH=$PATH:$tools/promtool
        [[ $asked == *' uml '* && -z ${SPM_UML:-} ]] && unpack uml
        [[ $asked == *' uml '* && -z ${SPM_UML:-} && -d $tools/uml ]] && export SPM_UML=$tools/uml
        [[ $asked == *' cloud '* && -z ${SPM_CLOUD:-} ]] && unpack cloud && [[ -d $tools/cloud ]] && export SPM_CLOUD=$tools/cloud
        if [[ $asked == *' kernel '* && -z ${SPM_LAB:-} ]] && unpack lab; then
            export SPM_LAB=$tools/lab
            have xz && unpack vmlinux
            [[ $asked == *' iscsi '* ]] && unpack iscsi
            [[ $asked == *' nfs '* ]] && unpack nfs
            [[ $asked == *' agent '* ]] && unpack agent
        fi
    fi
    exec 6>&-
    export_sanlock
    [[ $asked == *' sanlock '* && -z ${SPM_SANLOCK:-} ]] && missing="$missing sanlock"
    [[ $asked == *' promtool '* ]] && ! have promtool && missing="$missing prometheus"
    [[ $asked == *' kernel '* && -z ${SPM_LAB:-} ]] && missing="$missing linux-image-amd64"
    [[ $asked == *' uml '* && -z ${SPM_UML:-} ]] && missing="$missing user-mode-linux"

    for command in $missing; do
        say "missing: $command (Debian package ${package_of[$command]:-$command}), which is needed for some of this."
    done
}

prepare_kernel() {
    [[ -n ${SPM_LAB:-} ]] && return 0
    on_debian && (flock 6 && unpack lab) 6>"$tools/lock"
    [[ -f $tools/lab/vmlinuz ]] && export SPM_LAB=$tools/lab
}

export_sanlock() {
    local library
    [[ -z ${SPM_SANLOCK:-} && -x $tools/sanlock/usr/sbin/sanlock ]] || return 0
    for library in "$tools"/sanlock/usr/lib/*/libsanlock.so.1; do
        export SPM_SANLOCK=$tools/sanlock/usr/sbin/sanlock SPM_SANLOCK_LIB=${library%/*}
    done
}
