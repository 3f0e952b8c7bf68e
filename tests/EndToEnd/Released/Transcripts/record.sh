#!/bin/bash
# record.sh PROGRAM LINES FOLDER : runs each of the lines on a simulated machine that has the domains 'main' (a LUN) and 'nas' (a directory).
# FOLDER/answers gets the line, its exit code, its stdout and its stderr, each followed by a zero byte.
# shellcheck disable=SC2317 # the lines call these functions
program=$1 lines_file=$2 D=$3
export SPM_URL=http://127.0.0.1:7400 SPM_DOMAIN_TIMEOUT=120 SPM__WARMUP=false SPM__SLEEP=none
export LIBVIRT_DEFAULT_URI=qemu:///system LC_ALL=C.UTF-8 HOME=$D
unset http_proxy SPM_CONFIG_DIR
declare -A pid
api=$SPM_URL/v1/domains/main

spm() { timeout 300 "$program" "$@"; }

uuid() { printf '%04x0000-0000-4000-8000-000000000000' $((0xa000 + $1)); }

new_id() { echo "0.$(tr -d - </proc/sys/kernel/random/uuid).1"; }

# http METHOD ROUTE [BODY] : prints the reply of the domain 'main', keeps it in the file 'reply', and fails unless the status is 2xx.
http() {
    local status
    status=$(curl -s -m 300 -o reply -w '%{http_code}' -X "$1" "$api$2" -H 'Content-Type: application/json' ${3:+-d "$3"})
    cat reply
    [[ $status == 2* ]]
}

# wait_for PROCESS COMMAND... : until the command succeeds. It fails once the process has exited.
wait_for() {
    local end=$((SECONDS + 180))
    until "${@:2}" >/dev/null 2>&1; do
        ((SECONDS < end)) && kill -0 "${pid[$1]}" || return 1
        sleep 0.2
    done
}

# run PROCESS COMMAND...
run() {
    "${@:2}" >>"$D/log" 2>&1 </dev/null &
    pid[$1]=$!
}

start() {
    case $1 in
        gateway) run "$1" "$program" gateway ;;
        main) run "$1" "$program" node --config /etc/spm/node.json ;;
        *) run "$1" "$program" node --config "/etc/spm/domains/$1.json" ;;
    esac
}

stop() {
    kill "${pid[$1]}"
    wait "${pid[$1]}" || true
}

# has_role ROLE CURL_ARGUMENT...
has_role() { curl -s -m 10 "${@:2}" | grep -q "\"role\":\"$1\""; }

leads() {
    if [[ -v pid[gateway] ]]; then
        wait_for "$1" has_role leading "$SPM_URL/v1/domains/$1/status"
    else
        wait_for "$1" has_role leading --unix-socket /run/spm/api.sock http://localhost/v1/status
    fi
}

# create_domain NAME OPTION...
create_domain() { spm domain create --domain "$D/$1.store" --io-timeout 5 --watchdog-timeout 0 "${@:2}" >>"$D/log" 2>&1; }

create_main() {
    truncate -s 40G main.store && create_domain main &&
        echo "{\"lun\":\"$D/main.store\",\"hostId\":1,\"name\":\"h1\",\"listen\":\"127.0.0.1:7400\",\"messages\":\"http\"}" >/etc/spm/node.json
}

# boot DISK DOMAIN : a watched guest named g, without an operating system.
boot() {
    local disk
    read -ra disk < <(spm volume activate "$1")
    disk[-1]+=,id=d0
    run guest qemu-system-x86_64 -S -m 16 -nodefaults -display none -qmp "unix:$D/g.qmp,server=on,wait=off" "${disk[@]}"
    wait_for guest test -S g.qmp && spm guest watch --qmp "$D/g.qmp" --name g --domain "$2" >/dev/null
}

halt() {
    stop guest
    spm guest forget g >/dev/null
    wait_for main spm volume deactivate "$1"
}

# The storage of 'main' is gone, and the host gets an empty domain as its only one.
lose_domain() {
    stop gateway
    stop main
    unset 'pid[gateway]'
    rm -rf main.store /var/lib/spm/* /etc/spm/* /run/spm
    create_main && start main && leads main
}

start_second_host() {
    echo '{}' >h2.json
    run h2 "$program" node --config h2.json --domain "$D/main.store" --host-id 2 --name h2 --state "$D/h2" --listen 127.0.0.1:7402 \
        --messages http
    wait_for h2 has_role following http://127.0.0.1:7402/v1/status && wait_for h2 spm status --on h2
}

has_problem() { spm health --json | jq -e --arg code "$1" 'first(.problems[] | select(.code == $code))' >found.json; }

# problem CODE : waits for that problem, and prints it.
problem() { wait_for main has_problem "$1" && jq -c . found.json; }

# doctor_passes PLACE : the doctor finds nothing wrong there. It fails anyway, because the host has no watchdog.
doctor_passes() { spm doctor --json | jq -e --arg place "$1" 'all(.findings[] | select(.place == $place); .ok)'; }

use_address() {
    ip address flush dev lo scope global
    ip address add "$1/32" dev lo
    sed -i "s/[0-9.]*:7400/$1:7400/" /etc/spm/node.json
}

reboot_host() {
    cat /proc/sys/kernel/random/uuid >/run/boot_id
    rm -rf /run/spm
}

set_up() {
    cd "$D" && mkdir -p /etc/spm nas.store && mount -t tmpfs -o mode=755 none /etc/spm || return
    [[ -e /etc/machine-id ]] || cp /run/machine-id /etc/machine-id
    head -c 4M /dev/zero | tr '\0' x >disk.raw
    create_main && create_domain nas --kind file && spm domain attach nas --domain "$D/nas.store" --yes >>"$D/log" 2>&1 || return
    start gateway
    start main
    start nas
    leads main && leads nas
}

umask 022
set_up || { cat "$D/log" >&2; exit 1; }
mapfile -t lines < <(grep -v '^#' "$lines_file")
for line in "${lines[@]}"; do
    eval "$line" >"$D/stdout" 2>"$D/stderr" </dev/null
    printf '%s\0' "$line" $? "$(<"$D/stdout")" "$(<"$D/stderr")" >>"$D/answers"
done
