# shellcheck shell=bash
# Two hosts with libvirt and device-mapper. Each is a User-Mode Linux, which SPM_UML names. They share the LUN /dev/mapper/WWID,
# the directory /backup, and the current directory as /outside. The caller provides a network namespace and a process namespace.
#   start_hosts PROGRAM     boots host1 and host2, whose command `spm` is that program
#   start_alone PROGRAM KERNEL-OPTION...     boots only host1, without a network, and leaves the script 'prepare' to the caller
#   start_confined PROGRAM  the same, with Debian's AppArmor profiles for libvirt enforced
#   start_confined_hosts PROGRAM     boots both hosts with those profiles, and with systemd
#   on HOST COMMAND         runs a command as root, logs it, and leaves its output in `output`; a failure stops the script
#   await HOST CONDITION    polls until a command succeeds
#   power_off HOST
declare -A requests replies kernels
output=''

# Seconds after which a command counts as hung. Each host has one CPU, on which a system call is expensive.
hang_limit=900

fail() {
    echo "FAILED: $*"
    exit 1
}

read_exit_code() {
    local code
    read -r -t "$hang_limit" -u "${replies[$1]}" code || fail "$1 does not answer."
    return "$code"
}

try_on() {
    local code=0
    printf '%s\n' '. /outside/environment' "$2" >"$1/command"
    echo >&"${requests[$1]}"
    read_exit_code "$1" || code=$?
    output=$(<"$1/output")
    return "$code"
}

on() {
    local code=0
    echo "[$SECONDS s] $1\$ $2"
    try_on "$@" || code=$?
    [[ -z $output ]] || echo "$output"
    ((code == 0)) || fail "the command exits with $code."
}

await() {
    local limit=$((SECONDS + hang_limit))
    until try_on "$@"; do
        ((SECONDS < limit)) || fail "$1 does not reach this state: $2: $output"
        sleep 2
    done
}

# boot NUMBER CPU OPTION... : a kernel switches between its processes faster if they all run on one CPU of this machine.
boot() {
    local host=host$1 request reply
    mkdir "$host"
    mkfifo "$host"/{requests,replies}
    exec {request}<>"$host/requests" {reply}<>"$host/replies"
    requests[$host]=$request replies[$host]=$reply
    # The kernel's memory is a file in TMPDIR. It signals its whole process group when it ends. 'ubd0c' takes no lock on the file.
    TMPDIR=/dev/shm setsid taskset -c "$2" "$SPM_UML/usr/bin/linux.uml" mem=2G uml_dir="$PWD/$host" rootfstype=hostfs rootflags=/ ro \
        ubd0c="$PWD/lun" "${@:3}" con=null ssl=null con0=null,fd:1 con1=fd:3,fd:4 \
        init="${BASH_SOURCE[0]%/*}/init.sh" tools="$SPM_UML" directory="$PWD" number="$1" \
        3<"$host/requests" 4>"$host/replies" </dev/null >"$host/kernel.log" 2>&1 &
    kernels[$host]=$!
    disown
}

power_off() {
    echo "[$SECONDS s] $1 loses its power"
    kill -KILL -- "-${kernels[$1]}"
}

write_environment() {
    {
        [[ -z ${DOTNET_ROOT:-} ]] || printf 'export DOTNET_ROOT=%q\n' "$DOTNET_ROOT"
        # .NET neither spins nor compiles twice. With one thread in its pool, a lease renewal would wait behind any other work.
        echo 'export DOTNET_EnableWriteXorExecute=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_TC_CallCounting=0'
        echo 'export DOTNET_GCgen0size=400000 DOTNET_EnableDiagnostics=0 DOTNET_ThreadPool_ForceMinWorkerThreads=10'
        echo 'export SPM_URL=unix:///run/spm/api.sock LIBVIRT_DEFAULT_URI=qemu:///system'
    } >environment
    # libvirt clears the environment of its hooks.
    printf '#!/bin/sh\n. /outside/environment\nexec %q "$@"\n' "$1" >spm
    cat >prepare <<'END'
install /outside/spm /usr/local/bin/spm
rm -f /etc/hosts /etc/machine-id
printf '%s\n' '127.0.0.1 localhost' '192.0.2.1 host1' '192.0.2.2 host2' >/etc/hosts
tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
# Probing an emulator and running a BIOS are slow here. This firmware consists of HLT instructions.
rm -f /usr/bin/qemu-system-i386 /usr/bin/kvm /usr/share/seabios/bios-256k.bin
head -c 262144 /dev/zero | tr '\0' '\364' >/usr/share/seabios/bios-256k.bin
getent passwd libvirt-qemu >/dev/null || useradd --system --user-group libvirt-qemu
printf '%s\n' 'cgroup_controllers = [ ]' 'stdio_handler = "file"' 'security_driver = "none"' 'keepalive_interval = -1' \
    >/etc/libvirt/qemu.conf
printf '%s\n' 'auth_unix_rw = "none"' 'auth_tcp = "none"' 'listen_tls = 0' 'listen_tcp = 1' 'keepalive_interval = -1' \
    "host_uuid = \"$(cat /proc/sys/kernel/random/uuid)\"" >/etc/libvirt/libvirtd.conf
# This map stands in for that of multipath, and mknodes for udev.
dmsetup create WWID --noudevsync --table "0 $(blockdev --getsz /dev/ubda) linear /dev/ubda 0"
dmsetup mknodes
libvirtd --listen --daemon
END
}

create_files() {
    mkdir backup
    truncate -s 50G lun
    write_environment "$1"
}

allowed_cpus() { awk '$1 == "Cpus_allowed_list:" { print $2 }' /proc/self/status; }

boot_with_network() {
    ip tuntap add "tap$1" mode tap
    ip link set "tap$1" master switch up
    boot "$1" "$2" "eth0=tuntap,tap$1,02:00:00:00:00:0$1" "${@:3}"
}

start_alone() {
    create_files "$1"
    boot 1 "$(allowed_cpus)" "${@:2}"
    read_exit_code host1
}

confine() {
    local profiles
    profiles=$SPM_UML/apparmor-$(cut -d. -f1 /etc/debian_version)
    sed -i 's/security_driver = "none"/security_driver = "apparmor"/' prepare
    on "$1" "cp -a '$profiles'/etc/apparmor{,.d} /etc; cp '$(find "$profiles" -name apparmor_parser)' /usr/sbin
        cp -a '$profiles/usr/share/apparmor-features' /usr/share"
    on "$1" 'mountpoint -q /sys/kernel/security || mount -t securityfs none /sys/kernel/security
        cd /etc/apparmor.d; mkdir -p local/abstractions
        touch local/{abstractions/libvirt-qemu,usr.lib.libvirt.virt-aa-helper,usr.sbin.libvirtd}
        apparmor_parser --replace --skip-cache usr.lib.libvirt.virt-aa-helper usr.sbin.libvirtd'
}

start_confined() {
    start_alone "$1" lsm=apparmor
    confine host1
}

# boot_both PROGRAM KERNEL-OPTION...
boot_both() {
    local cpus
    cpus=$(allowed_cpus)
    create_files "$1"
    ip link add switch type bridge
    ip link set switch up
    boot_with_network 1 "${cpus%%[-,]*}" "${@:2}"
    boot_with_network 2 "${cpus##*[-,]}" "${@:2}"
    read_exit_code host1
    read_exit_code host2
}

start_hosts() {
    boot_both "$1"
    on host1 '. /outside/prepare'
    on host2 '. /outside/prepare'
}

start_confined_hosts() {
    local host
    boot_both "$1" lsm=apparmor with_systemd=1
    for host in host1 host2; do
        confine "$host"
        on "$host" '. /outside/prepare'
    done
}
