#!/usr/bin/env bash
# Tests docker/ without a container engine: builds the image's last stage on a bootstrapped Debian, and runs the commands of
# compose.yaml in that image, each as PID 1 of its own namespaces. Needs root, buildah, debootstrap, yq and prometheus.
# usage: tests/docker.sh     SPM_PACKAGE=FILE uses that package instead of building one
set -euo pipefail

clone=$(dirname -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")")
base=$clone/.build/debian12
work=$clone/.build/docker
# Docker's default capabilities.
capabilities=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw,+sys_chroot,+mknod
capabilities+=,+audit_write,+setfcap
declare -A pid_of

builder() { buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs "$@"; }

build_image() {
    local container
    if [[ ! -f $base/etc/debian_version ]]; then
        rm -rf --one-file-system -- "$base.new"
        debootstrap --variant=minbase bookworm "$base.new"
        mv -T -- "$base.new" "$base"
    fi
    # Apt in the image reaches the archive as it does on this machine.
    apt-config dump | grep -E '^Acquire::(Check-|https?::Proxy)' >"$base/etc/apt/apt.conf.d/host" || true
    mkdir -p "$work/build/packages"
    if [[ -n ${SPM_PACKAGE:-} ]]; then
        cp -- "$SPM_PACKAGE" "$work/build/packages/"
    else
        "$clone/spm" package --quick --output "$work/build/packages"
    fi
    container=$(builder from scratch)
    builder add --quiet "$container" "$base" /
    builder commit --quiet --rm "$container" "docker.io/library/$(sed -n 's/^FROM //p' "$clone/docker/Dockerfile" | tail -n 1)"
    # The ready package stands for the stage that needs the SDK's image.
    tac "$clone/docker/Dockerfile" | sed '/^FROM /q' | tac >"$work/Dockerfile"
    builder build --isolation chroot --pull-never --build-context "build=$work/build" --tag ovirt-spm \
        --file "$work/Dockerfile" "$work/build"
    ln -s "$(builder mount "$(builder from --pull-never ovirt-spm)")" "$work/image"
}

# words SERVICE KEY: a list of compose.yaml, with a zero byte after each item.
words() { yq -j ".services.$1.$2 // [] | .[] | . + \"\\u0000\"" "$clone/docker/compose.yaml"; }

# enter SERVICE COMMAND...: in new namespaces, mounts the service's volumes in the image and becomes the command.
enter() {
    local root volume source target
    root=$(readlink -f "$work/image")
    mount --bind "$root" "$root"
    mount -t proc proc "$root/proc"
    mount -t tmpfs none "$root/run"
    mount -t tmpfs none "$root/dev"
    cp -a /dev/{null,zero,full,random,urandom} "$root/dev/"
    mount --rbind -o ro /sys "$root/sys"
    while IFS= read -r -d '' volume; do
        IFS=: read -r source target _ <<<"$volume"
        if [[ $source == /etc/machine-id ]]; then
            source=$work/machine-id
            touch "$root$target"
        else
            source=$work/volumes/$source
            mkdir -p "$source" "$root$target"
        fi
        mount --bind "$source" "$root$target"
    done < <(words "$1" volumes)
    exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$root" setpriv --bounding-set "$capabilities" "${@:2}"
}

# run SERVICE COMMAND...
run() { nsenter "--net=/run/netns/$1" unshare --mount --pid --fork --kill-child "${BASH_SOURCE[0]}" --enter "$@"; }

address_of() { yq -r ".services.$1.networks.hosts.ipv4_address" "$clone/docker/compose.yaml"; }

start() {
    local command
    mapfile -d '' command < <(words "$1" command)
    run "$1" spm "${command[@]}" >>"$work/$1.log" 2>&1 &
    pid_of[$1]=$!
}

# stop SERVICE: sends the image's stop signal to its PID 1, and expects an orderly exit.
stop() {
    local pid=${pid_of[$1]}
    until [[ $(<"/proc/$pid/comm") == spm ]]; do
        read -r pid _ < <(cat "/proc/$pid/task/$pid/children" && echo)
    done
    kill -TERM "$pid"
    wait "${pid_of[$1]}"
}

await() {
    local limit=$((SECONDS + 180))
    until "$@" >/dev/null 2>&1; do
        if ((SECONDS > limit)); then
            tail -n 20 "$work"/*.log
            echo "timed out: $*"
            exit 1
        fi
        sleep 1
    done
}

# holds URL FILTER: whether a jq filter is true for the JSON there.
holds() { curl -fsS --noproxy '*' "$1" | jq -e "$2"; }

connect() {
    local node
    mount -t tmpfs none /run
    ip link set lo up
    ip link add hosts up type bridge
    ip address add "$(yq -r '.networks.hosts.ipam.config[0].subnet' "$clone/docker/compose.yaml" | sed 's|\.0/|.1/|')" dev hosts
    ip netns add lun
    for node; do
        ip netns add "$node"
        ip link add "$node" up master hosts type veth peer name eth0 netns "$node"
        ip -n "$node" address add "$(address_of "$node")/24" dev eth0
        ip -n "$node" link set eth0 up
        ip -n "$node" link set lo up
        echo "$(address_of "$node") $node" >>/run/hosts
    done
    mount --bind /run/hosts /etc/hosts
}

run_pool() {
    local node command nodes=(node1 node2 node3) url
    connect "${nodes[@]}"
    tr -d - </proc/sys/kernel/random/uuid >"$work/machine-id"
    mapfile -d '' command < <(words lun entrypoint && words lun command)
    run lun "${command[@]}"
    for node in "${nodes[@]}"; do start "$node"; done
    prometheus --config.file="$clone/docker/prometheus.yml" --storage.tsdb.path="$work/tsdb" --web.listen-address=127.0.0.1:9090 \
        >"$work/prometheus.log" 2>&1 &
    for node in "${nodes[@]}"; do
        await holds "http://$(address_of "$node"):7400/v1/hosts" 'map(select(.state == "live" and .tls == "yes")) | length == 3'
        mapfile -d '' command < <(words "$node" healthcheck.test)
        run "$node" "${command[@]:1}"
    done
    url=http://$(address_of node1):7400
    await holds "$url/v1/status" .leaderUrl
    await holds 'http://127.0.0.1:9090/api/v1/query?query=sum(up)' '.data.result[0].value[1] == "3"'

    echo "importing compressed images, and merging a snapshot"
    head -c 4M /dev/urandom >"$work/volumes/lun/disk.raw"
    # shellcheck disable=SC2016 # expanded in the container
    run node2 env "SPM_URL=$url" sh -ec 'cd /lun; test -s /etc/ssl/certs/ca-certificates.crt
        for tool in xz zstd bzip2 gzip; do $tool -k disk.raw; done
        for suffix in xz zst bz2 gz; do spm disk import disk.raw.$suffix --format raw --name $suffix; done
        spm disk snapshot xz first; spm snapshot delete xz first'

    echo "using a host button as a browser does"
    curl --fail-with-body -sS --noproxy '*' -H "Origin: $url" --json '{"maintenance":false}' "$url/v1/hosts/node3/wishes" | jq -e .hostId

    echo "recreating the containers"
    for node in "${nodes[@]}"; do stop "$node"; done
    mapfile -d '' command < <(words lun entrypoint && words lun command)
    run lun "${command[@]}"
    for node in "${nodes[@]}"; do start "$node"; done
    await holds "$url/v1/status" .leaderUrl
    run node3 env "SPM_URL=$url" sh -ec 'spm disk export xz /lun/back.raw --format raw; cmp /lun/disk.raw /lun/back.raw'
    echo "the image and the commands of compose.yaml work"
}

case ${1:-} in
    --enter) enter "${@:2}" ;;
    --build) build_image ;;
    --pool) run_pool ;;
    *)
        rm -rf --one-file-system -- "$work"
        mkdir -p -- "$work"
        unshare --mount --propagation private "${BASH_SOURCE[0]}" --build
        # The pool has a network of its own, and all its processes and mounts end with it.
        unshare --mount --net --pid --fork --kill-child --mount-proc "${BASH_SOURCE[0]}" --pool
        rm -rf --one-file-system -- "$work"
        ;;
esac
