#!/bin/bash
# Two hosts with a power switch, each with nodes, libvirtd and optionally Pacemaker. Usage: RACK=DIRECTORY SPM=PROGRAM rack.sh FUNCTION...
# A host is a set of namespaces, on a network that is connected to nothing else. Its settings and /var/lib survive a power cycle.
set -eu
: "${RACK:?}" "${SPM:?}"
self=$(readlink -f "$0")
clean=(env -i RACK="$RACK" SPM="$SPM" HOME=/run LANG=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    LIBVIRT_DEFAULT_URI=qemu:///system SPM_DOMAIN_TIMEOUT=120 SPM__WARMUP=false SPM__SLEEP=none SPM__WATCHDOG=none)
for name in "${!DOTNET_@}"; do clean+=("$name=${!name}"); done

number() { case $1 in hosta) echo 1 ;; hostb) echo 2 ;; *) exit 2 ;; esac; }
await() { local end=$((SECONDS + 180)); until "$@" >/dev/null 2>&1; do ((SECONDS < end)) || return 1; sleep 0.2; done; }
on() { nsenter -t "$(cat "$RACK/$1/pid")" -n -m -u -p -i "${clean[@]}" bash -ec "$2"; }
cable() { nsenter -t "$(cat "$RACK/switch.pid")" -n ip link set "$1" "$2"; }
power() { (flock 9; echo "$2" >"$RACK/$1/new"; mv "$RACK/$1/new" "$RACK/$1/ask"; await test ! -e "$RACK/$1/ask") 9>"$RACK/$1/lock"; }

# Connects the standard input and output to a host's API, from a further address in the rack's network.
relay() { exec nsenter -t "$(cat "$RACK/switch.pid")" -n "$self" connect "$1"; }
connect() {
    ip address replace 192.0.2.200/24 dev br0
    exec 3<>"/dev/tcp/192.0.2.$(number "$1")/7400"
    cat <&0 >&3 &
    cat <&3 &
    wait -n || true
    jobs -p | xargs kill
}

apply_power() {
    local own=$RACK/$1 pid
    if [[ $2 == off && -e $own/pid ]]; then
        pid=$(cat "$own/pid")
        ip link del "$1"; kill -9 "$pid"; await test ! -e "/proc/$pid"; rm "$own/pid"
    elif [[ $2 == on && ! -e $own/pid && ! -e $own/broken ]]; then
        rm -f "$own/claimed"
        unshare -n -m -u -i -p -f --kill-child --mount-proc "${clean[@]}" "$self" boot "$1" >>"$own/log/boot.log" 2>&1 </dev/null &
        await grep . "/proc/$!/task/$!/children"; read -r pid <"/proc/$!/task/$!/children"
        ip link add "$1" up master br0 type veth peer eth0 address "02:00:00:00:00:0$(number "$1")" netns "$pid"
        echo "$pid" >"$own/pid"; date +%T >>"$own/boots"
    fi
}

# The network switch and the power switch. When its standard input closes, it powers the hosts off.
switch() {
    local host
    set +e; echo $$ >"$RACK/switch.pid"; ip link add br0 up type bridge
    while read -r -t 0.2 _; (($? > 128)); do for host in hosta hostb; do
        [[ ! -e $RACK/$host/ask ]] || { apply_power $host "$(cat "$RACK/$host/ask")"; rm "$RACK/$host/ask"; }
    done; done
    apply_power hosta off; apply_power hostb off
}
serve() { exec unshare -n "$self" switch >"$RACK/switch.log" 2>&1; }

# The power agent. With the file 'lies', it only claims a power-off. With 'late', the host reboots, and the reply waits for its removal.
# With 'dead-controller', it answers only as the agent of an outlet. With 'slow', each action takes 2 s.
agent() {
    local name value action=metadata host='' outlet=''
    while IFS='=' read -r name value; do
        case $name in action) action=$value ;; port | plug) host=$value ;; outlet) outlet=$value ;; esac
    done
    [[ ! -e $RACK/dead-controller || -n $outlet || $action == metadata ]] || exit 1
    [[ ! -e $RACK/slow || $action == metadata ]] || sleep 2
    echo "$action $host" >>"$RACK/actions"
    case $action in
        on) rm -f "$RACK/$host/claimed"; power "$host" on ;;
        off)
            [[ -e $RACK/lies ]] || power "$host" off
            [[ ! -e $RACK/late ]] || { power "$host" on; await test ! -e "$RACK/late"; }
            touch "$RACK/$host/claimed" ;;
        status) [[ -e $RACK/$host/pid && ! -e $RACK/$host/claimed ]] || exit 2 ;;
        metadata)
            echo '<resource-agent name="fence_rack"><parameters><parameter name="port"><content type="string"/></parameter></parameters>'
            echo "<actions>$(printf '<action name="%s"/>' on off status monitor metadata)</actions></resource-agent>" ;;
    esac
}

overlay() { mkdir -p "/run/upper$1" "/run/work$1"; mount -t overlay none -o "lowerdir=$1,upperdir=/run/upper$1,workdir=/run/work$1" "$1"; }

boot() {
    local own=$RACK/$1 place
    mount --make-rprivate /; hostname "$1"
    for place in /run /sys/fs/cgroup /usr/local/bin; do mount -t tmpfs -o mode=755 none $place; done
    # Pacemaker can reset its machine. It gets no watchdog and no SysRq, and reboot(2) ends only this namespace.
    [[ ! -e /proc/sysrq-trigger ]] || mount --bind /dev/null /proc/sysrq-trigger
    mount --bind -o ro /proc/sys /proc/sys
    mkdir -p /run/{dev/shm,guest,lock,resource-agents}; chmod 1777 /run/dev/shm
    cp -a /dev/{null,zero,full,random,urandom,fd,stdin,stdout,stderr} /run/dev; mount --bind /run/dev /dev
    overlay /etc; overlay /usr/sbin
    for place in libvirt spm corosync; do mkdir -p /etc/$place; mount --bind "$own/etc/$place" /etc/$place; done
    for place in lib log cache; do mount --bind "$own/$place" /var/$place; done
    mount --bind "$own/guest" /run/guest
    cat /proc/sys/kernel/random/uuid >/run/boot_id; mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
    rm -f /etc/machine-id /etc/hosts /etc/resolv.conf; md5sum <<<"$1" | cut -c-32 >/etc/machine-id
    printf '%s\n' '127.0.0.1 localhost' '192.0.2.1 hosta' '192.0.2.2 hostb' >/etc/hosts
    getent passwd libvirt-qemu || useradd --system --user-group libvirt-qemu
    getent passwd tss || useradd --system --user-group tss
    install -d -o tss -g tss /var/lib/swtpm-localca
    # libvirt clears the environment of its hooks.
    printf '#!/bin/bash\nexec env %s %q "$@"\n' "$(env | grep ^DOTNET_ | xargs)" "$SPM" >/usr/local/bin/spm
    printf '#!/bin/bash\nRACK=%q SPM=%q exec %q agent\n' "$RACK" "$SPM" "$self" >/usr/sbin/fence_rack
    chmod 755 /usr/local/bin/spm /usr/sbin/fence_rack
    ln -s "$self" /usr/local/bin/rack; cp "${self%/tests/*}/packaging/fence_pacemaker" /usr/sbin
    ip link set lo up; await ip address add "192.0.2.$(number "$1")/24" dev eth0; ip link set eth0 up
    [[ ! -e $RACK/nfs ]] ||
        mount -i -t nfs4 -o "vers=4.2,hard,addr=192.0.2.100,clientaddr=192.0.2.$(number "$1")" 192.0.2.100:/ "$RACK/main"
    [[ ! -e $RACK/next || -e /etc/spm/domains ]] || spm domain attach next --domain "$RACK/next" --yes
    [[ ! -e $RACK/systemd ]] || boot_systemd "$1"
    nodes
    libvirt
    [[ ! -e $RACK/cluster ]] || { corosync; pacemakerd >/dev/null 2>&1 & }
    touch /run/booted; sleep infinity & wait
}

# systemd gets a control group of its own, and only these units. Its power-off is the rack's, so it unmounts nothing.
boot_systemd() {
    local units=/run/units target group=/sys/fs/cgroup/${RACK##*/}-$1 guests=/usr/lib/libvirt/libvirt-guests.sh
    mkdir -p $units "$RACK/cgroup"
    unit() { printf '%s\n' '[Unit]' "${@:2}" >"$units/$1"; }
    for target in sysinit basic shutdown; do unit $target.target DefaultDependencies=no; done
    unit default.target Wants=booted.service
    unit poweroff.target DefaultDependencies=no 'Requires=shutdown.target off.service'
    unit off.service DefaultDependencies=no After=shutdown.target '[Service]' "ExecStart=$self power $1 off"
    unit booted.service 'Wants=spm-node.service libvirtd.service libvirt-guests.service' After=libvirt-guests.service \
        '[Service]' 'ExecStart=/bin/touch /run/booted'
    unit libvirtd.service '[Service]' Type=notify KillMode=process 'ExecStart=/usr/sbin/libvirtd --listen'
    unit libvirt-guests.service After=libvirtd.service '[Service]' Type=oneshot RemainAfterExit=yes TimeoutStopSec=0 \
        "ExecStart=$guests start" "ExecStop=$guests stop"
    sed '/^# What the sandbox allows/,$d; /^OOMScore/d; s,^ExecStart=.*,ExecStart=/usr/local/bin/spm node,' \
        "${self%/tests/*}/packaging/spm-node.service" >$units/spm-node.service
    echo StandardOutput=append:/var/log/node.log >>$units/spm-node.service
    printf '%s\n' '[Manager]' "DefaultEnvironment=$(env | grep -E '^(SPM|RACK|LIBVIRT_)' | xargs)" DefaultTimeoutStartSec=5min \
        DefaultStandardOutput=append:/var/log/boot.log >/etc/systemd/system.conf
    rm -f /etc/hostname; ln -sf "$RACK/libvirt-guests" /etc/default
    mount -t cgroup2 none /sys/fs/cgroup; mkdir -p "$group"; echo 0 >"$group/cgroup.procs"; umount /sys/fs/cgroup
    exec unshare --cgroup env container=rack SYSTEMD_UNIT_PATH=$units SYSTEMD_GENERATOR_PATH=/run/none bash -c \
        'mount -t cgroup2 none /sys/fs/cgroup; exec /lib/systemd/systemd --log-target=null'
}

libvirt() {
    setsid libvirtd --listen >>/var/log/libvirtd.log 2>&1 </dev/null &
    await virsh list
}

nodes() {
    setsid spm node >>/var/log/node.log 2>&1 </dev/null & echo $! >/run/node.pid
    [[ -e $RACK/next ]] || return 0
    spm gateway >>/var/log/gateway.log 2>&1 </dev/null &
    spm node --config /etc/spm/domains/next.json >>/var/log/node.log 2>&1 </dev/null &
}

# Succeeds on a host whose nodes hold their host ids and know their SPMs.
ready() {
    local socket sockets=(/run/spm/api.sock)
    [[ ! -e $RACK/next ]] || sockets+=(/run/spm/domains/next/api.sock)
    test -e /run/booted
    for socket in "${sockets[@]}"; do
        curl -fs --unix-socket "$socket" http://localhost/healthz
        curl -fs --unix-socket "$socket" http://localhost/v1/status | grep leaderUrl
    done
}

# fill_memory GUEST_MIB RANDOM_MIB : fills the memory of the guest 'vm' above its first megabytes with random bytes.
fill_memory() {
    local pid start end
    pid=$(cat /run/libvirt/qemu/vm.pid)
    while IFS='- ' read -r start end _; do ((16#$end - 16#$start != $1 << 20)) || break; done <"/proc/$pid/maps"
    dd if=/dev/urandom of="/proc/$pid/mem" bs=1M count="$2" seek=$((16#$start + (4 << 20))) oflag=seek_bytes iflag=fullblock \
        conv=notrunc status=none
}

# Gives the guest 'vm' a second monitor, through which it can be resumed without libvirt.
add_monitor() {
    local monitor='<commandline xmlns="http://libvirt.org/schemas/domain/qemu/1.0">'
    monitor+='<arg value="-monitor"/><arg value="tcp:127.0.0.1:4444,server=on,wait=off"/></commandline>'
    virsh dumpxml vm | sed "s|</domain>|$monitor&|" | virsh define /dev/stdin
}
ask_monitor() { exec 3<>/dev/tcp/127.0.0.1/4444; printf '%s\n' "$*" 'info status' >&3; sed '/^VM status/q' <&3; }

install_host() {
    mkdir -p "$RACK/$1"; cd "$RACK/$1"
    mkdir -p etc/{libvirt/hooks/qemu.d,spm/fence,corosync} lib/{spm,corosync,pacemaker/{cib,pengine,cores,blackbox}} \
        log/{libvirt,pacemaker,crmsh} cache guest
    chmod 777 guest
    [[ ! -e $RACK/cluster ]] || chown -R hacluster:haclient {lib,log}/pacemaker
    install "${self%/tests/*}/packaging/libvirt-hook" etc/libvirt/hooks/qemu.d/spm
    # The second hook keeps the firmware state that the guest starts with, before QEMU and swtpm change it.
    # It also waits for as long as /run/hold exists.
    install /dev/stdin etc/libvirt/hooks/qemu.d/zz <<-'END'
	#!/bin/sh
	uuid=$(sed -n 's,.*<uuid>\(.*\)</uuid>.*,\1,p')
	[ "$2" != prepare ] || cat /var/lib/libvirt/qemu/nvram/"$1"_VARS.fd /var/lib/libvirt/swtpm/"$uuid"/tpm2/tpm2-00.permall 2>/dev/null |
	    md5sum >"/run/guest/$1.initial"
	while [ "$2" = prepare ] && [ -e /run/hold ]; do touch /run/held; sleep 0.1; done
	END
    printf '%s\n' 'cgroup_controllers = [ ]' 'namespaces = [ ]' 'stdio_handler = "file"' 'security_driver = "none"' \
        'remember_owner = 0' 'swtpm_user = "tss"' 'swtpm_group = "tss"' >etc/libvirt/qemu.conf
    printf '%s\n' 'auth_unix_rw = "none"' 'auth_tcp = "none"' 'listen_tls = 0' 'listen_tcp = 1' \
        "host_uuid = \"$(cat /proc/sys/kernel/random/uuid)\"" >etc/libvirt/libvirtd.conf
    echo "{\"lun\":\"$RACK/main\",\"hostId\":$(number "$1"),\"listen\":\"192.0.2.$(number "$1"):7400\"}" >etc/spm/node.json
    [[ ! -e $RACK/separate ]] || sed -i 's/^{/{"separateNetworks": true,/' etc/spm/node.json
    [[ ! -e paths/main ]] || sed -i "s,$RACK/main,$PWD/paths/main," etc/spm/node.json
    [[ ! -e $RACK/restarts ]] || sed -i 's/^{/{"restartGuests": true,/' etc/spm/node.json
    # The token timeout is long, so that a busy machine gets no host fenced.
    tr ';' '\n' >etc/corosync/corosync.conf <<-END
	totem {;version: 2;cluster_name: rack;transport: udpu;token: 10000;consensus: 3000;}
	system {;sched_rr: no;move_to_root_cgroup: no;}
	resources {;watchdog_device: off;}
	logging {;to_syslog: no;to_logfile: yes;logfile: /var/log/corosync.log;}
	quorum {;provider: corosync_votequorum;two_node: 1;}
	nodelist {;node {;name: hosta;nodeid: 1;ring0_addr: 192.0.2.1;};node {;name: hostb;nodeid: 2;ring0_addr: 192.0.2.2;};}
	END
}

# create NAME block|file OPTION...
create() {
    if [[ $2 == file ]]; then mkdir "$RACK/$1"; set -- "$@" --kind file; else truncate -s 12G "$RACK/$1"; set -- "$@" --extent-size 4M; fi
    "$SPM" domain create --domain "$RACK/$1" "${@:3}"
}

# A node that was powered off leaves the directory of its disks' paths immutable.
remove() {
    find "$RACK" -type d -name disks -exec chattr -i {} + 2>/dev/null || true
    # shellcheck disable=SC2016 # the inner shell expands it
    [[ ! -e $RACK/systemd ]] ||
        unshare -m sh -c 'mount -t cgroup2 none "$RACK/cgroup" && find "$RACK/cgroup/${RACK##*/}"-host? -type d -delete' || true
    rm -rf "$RACK"
}

"$@"
