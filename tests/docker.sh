#!/usr/bin/env bash
# Runs docker/compose.yaml and docker/Dockerfile on Debian's Docker engine, without an image registry.
# usage: tests/docker.sh     as root on Debian 12
#   SPM_PACKAGE   the package to use, instead of building one
#   DOCKER_SUITE  the Debian release that supplies Docker, Compose and Prometheus: sid (default) or trixie
#   TMPDIR        where the work folder is created (about 3 GiB); it is removed at the end
#
# Nothing is installed. The engine has mount, network and PID namespaces of its own, and no route out of them. It sees the cgroups
# read-only, so crun, which can do without them, takes the place of runc. These images are stand-ins:
#   debian:12-slim   debootstrap's minimal Debian 12 without documentation, whose apt reads a folder of downloaded packages
#   the .NET SDK     the same, with a `dotnet` that copies the program out of the package; the rest of `./spm package` really runs
#   Prometheus       Debian's build, as user nobody
#   Grafana          only sleeps, as Grafana's user
set -euo pipefail
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH LC_ALL=C
script=$(readlink -f -- "${BASH_SOURCE[0]}")
# shellcheck disable=SC2016 # a field of apt
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Identifier: Packages' 'Codename: bookworm' 2>/dev/null | head -n 1) || true
nodes=(node1 node2 node3)

say() { printf '[%4d s] %s\n' "$SECONDS" "$*"; }

# ── on the machine: downloads and unpacks ───────────────────────────────────────────────────────────────────────────

# fetch SUITE STATUS PACKAGE... : downloads them, and what they need beyond dpkg's file STATUS, to $work/SUITE/archives.
fetch() {
    local state=$work/$1 options
    mkdir -p "$state"/{lists/partial,archives/partial,none}
    echo "deb [signed-by=$work/tools/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $1 main" >"$state/sources.list"
    options=(-qq -o "Dir::Etc::sourcelist=$state/sources.list" -o "Dir::Etc::sourceparts=$state/none" -o "Dir::State=$state"
        -o "Dir::State::status=$2" -o "Dir::Cache=$state" -o APT::Sandbox::User=root -o Acquire::Languages=none)
    apt-get "${options[@]}" update
    apt-get "${options[@]}" install --download-only --no-install-recommends "${@:3}" >/dev/null
}

unpack_engine() {
    local suite=${DOCKER_SUITE:-sid} file name
    : >"$work/empty"
    fetch "$suite" "$work/empty" docker.io docker-cli docker-compose docker-buildx crun prometheus iptables iproute2 \
        base-files bash dash coreutils util-linux mount sed grep curl jq tar
    for file in "$work/$suite"/archives/*.deb; do dpkg -x "$file" "$root"; done
    mkdir -p "$root"/{usr/local/bin,checkout,images,old}
    for name in {iptables,ip6tables}{,-save,-restore}; do ln -s /usr/sbin/xtables-nft-multi "$root/usr/local/bin/$name"; done
    printf '#!/bin/sh\nexec crun --cgroup-manager=disabled "$@"\n' >"$root/usr/local/bin/runc"
    chmod +x "$root/usr/local/bin/runc"
    echo 'root:x:0:0::/root:/bin/sh' >"$root/etc/passwd"
    printf 'root:x:0:\ndocker:x:999:\n' >"$root/etc/group"
    echo '127.0.0.1 localhost' >"$root/etc/hosts"
    echo 'nameserver 127.0.0.1' >"$root/etc/resolv.conf"
    cp -- "$script" "$root/docker.sh"
}

make_debian() {
    local base=$root/images/debian file number=0 wanted
    DEBOOTSTRAP_DIR=$work/tools/usr/share/debootstrap unshare --mount --pid --fork \
        "$work/tools/usr/sbin/debootstrap" --variant=minbase bookworm "$base" "$mirror" >"$work/debootstrap.log"
    rm -rf "$base"/var/cache/apt/{archives/*.deb,*.bin} "$base"/var/lib/apt/lists/*_* "$base"/usr/share/{doc,man,info,locale}/*
    printf 'path-exclude /usr/share/%s/*\n' doc man info locale lintian/overrides >"$base/etc/dpkg/dpkg.cfg.d/slim"
    echo force-unsafe-io >>"$base/etc/dpkg/dpkg.cfg.d/slim"
    read -ra wanted < <(tr -d '\\\n' <docker/Dockerfile | sed -E 's/.*ovirt-spm_\*\.deb([^&]*)&&.*/\1\n/')
    fetch bookworm "$base/var/lib/dpkg/status" "$package" "${wanted[@]}" gcc libc6-dev
    mkdir "$base/srv/packages"
    for file in "$work"/bookworm/archives/*.deb; do
        cp "$file" "$base/srv/packages/$((++number)).deb"
        dpkg-deb --field "$file"
        printf 'Filename: ./%d.deb\nSize: %d\nSHA256: %.64s\n\n' "$number" "$(stat -c %s "$file")" "$(sha256sum <"$file")"
    done >"$base/srv/packages/Packages"
    echo 'deb [trusted=yes] file:/srv/packages ./' >"$base/etc/apt/sources.list"
}

make_sdk() {
    local sdk=$root/images/sdk/usr/share/dotnet runtime
    mkdir -p "$sdk/sdk/10.0.0"
    dpkg -x "$package" "$sdk/ready"
    for runtime in "$sdk"/nuget/microsoft.netcore.app.runtime.linux-{x64,arm64}/0; do
        mkdir -p "$runtime" && echo stand-in >"$runtime/THIRD-PARTY-NOTICES.TXT"
    done
    cat >"$sdk/dotnet" <<'DOTNET'
#!/bin/bash
case $1 in
    nuget) echo 'global-packages: /usr/share/dotnet/nuget/' ;;
    publish)
        [[ $2 != */native.csproj ]] || { echo "NU1101: this stand-in has no compiler"; exit 1; }
        while (($#)); do
            case $1 in
                -o) mkdir -p "$2" && cp -a /usr/share/dotnet/ready/usr/lib/ovirt-spm/program/. "$2" ;;
                --artifacts-path) mkdir -p "$2/locks" && : >"$2/locks/none.json" ;;
            esac || exit
            shift
        done
        ;;
esac
DOTNET
    chmod +x "$sdk/dotnet"
}

prepare() {
    local file
    mkdir -p "$work/tools" "$root"
    (cd "$work/tools" && apt-get -qq -o APT::Sandbox::User=root download debootstrap debian-archive-keyring)
    for file in "$work"/tools/*.deb; do dpkg -x "$file" "$work/tools"; done
    say "unpacking the engine"
    unpack_engine
    say "making the stand-ins"
    make_debian
    make_sdk
}

# ── in the namespaces: the engine ───────────────────────────────────────────────────────────────────────────────────

# enter ROOT CHECKOUT
enter() {
    local part
    mount --bind "$1" "$1"
    cd "$1"
    mount --bind -o ro "$2" checkout
    mount -t proc proc proc
    for part in kernel fs vm; do mount --bind -o ro "proc/sys/$part" "proc/sys/$part"; done
    mount -t sysfs -o ro sysfs sys
    mount --bind -o ro "$(findmnt -n -t cgroup2 -o TARGET | head -n 1)" sys/fs/cgroup
    mount -t tmpfs none run
    mount -t tmpfs none dev
    cp -a /dev/{null,zero,full,random,urandom,tty} dev/
    ln -s /proc/self/fd dev/fd
    pivot_root . old
    exec env -i HOME=/root /bin/bash -ec '/usr/bin/umount -l /old; cd /checkout; exec /bin/bash /docker.sh --inside'
}

image_of() { sed -n "s|^ *image: \\($1/.*\\)|\\1|p" docker/compose.yaml; }

start_engine() {
    local sdk debian libraries
    { read -r sdk _ && read -r debian _; } < <(sed -n 's/^FROM //p' docker/Dockerfile)
    export DOCKER_HOST=unix:///run/engine.sock
    ip link set lo up
    dockerd --host "$DOCKER_HOST" --dns 127.0.0.1 >/dockerd.log 2>&1 &
    await docker info || { tail /dockerd.log; exit 1; }
    say "Docker $(docker version --format '{{.Server.Version}}'), Compose $(docker compose version --short)"
    tar -c -C /images/debian . | docker import --change "ENV PATH=$PATH" - "$debian" >/dev/null
    # The real image is Ubuntu, whose dpkg compresses with zstd.
    printf 'FROM %s\nCOPY usr /usr\nENV DPKG_DEB_COMPRESSOR_TYPE=zstd DPKG_DEB_COMPRESSOR_LEVEL=1 SPM_URL=http://127.0.0.1:1\n' "$debian" |
        docker build --quiet --tag "$sdk" --file - /images/sdk >/dev/null
    printf 'FROM %s\nUSER 472\nSTOPSIGNAL SIGKILL\nCMD ["sleep", "infinity"]\n' "$debian" |
        docker build --quiet --tag "$(image_of grafana)" - >/dev/null
    # shellcheck disable=SC2211 # the loader's name depends on the processor
    mapfile -t libraries < <(/lib*/ld-linux*.so.? --list /usr/bin/prometheus | grep -o '/[^ ]*')
    install -d -o 65534 /prometheus
    tar -ch /usr/bin/prometheus /prometheus "${libraries[@]}" 2>/dev/null | docker import --change 'USER 65534' \
        --change 'ENTRYPOINT ["/usr/bin/prometheus"]' \
        --change 'CMD ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]' - "$(image_of prom)" >/dev/null
}

# await COMMAND... : repeats it until it succeeds, for three minutes at most.
await() {
    local limit=$((SECONDS + 180))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < limit)) || { echo "timed out: $*"; return 1; }
        sleep 1
    done
}

# ── in the namespaces: the checks ───────────────────────────────────────────────────────────────────────────────────

compose() { docker compose --progress plain -f docker/compose.yaml "$@"; }

# on NODE COMMAND...
on() { compose exec -T -e "SPM_URL=http://172.31.77.1${1#node}:7400" "$@" </dev/null; }

url_of() { echo "http://127.0.0.1:740${1#node}"; }

# browse ORIGIN PATH OPTION... : a request with the headers that a browser adds for a page of ORIGIN.
browse() { curl -sS --fail-with-body -m 30 --compressed -H "Origin: $1" -H 'Sec-Fetch-Site: same-origin' "${@:3}" "$1$2"; }

# holds ORIGIN PATH FILTER
holds() { browse "$1" "$2" | jq -e "$3"; }

prometheus() { curl -fsS -m 30 -G "http://127.0.0.1:9090/api/v1/$1" "${@:3}" | jq -e "$2"; }

# is QUERY VALUE
is() { prometheus query ".data.result[0].value[1] == \"$2\"" --data-urlencode "query=$1"; }

spm_of() { browse "$(url_of "$1")" /v1/status | jq -er .leaderName; }

is_whole() {
    local node
    for node in "${nodes[@]}"; do
        holds "$(url_of "$node")" /v1/status .leaderName || return
        holds "$(url_of "$node")" /v1/hosts 'map(select(.state == "live" and .tls == "yes")) | length == 3' || return
    done
    is 'sum(up)' 3 && is 'sum(spm_role{role="leading"})' 1
}

are_healthy() { [[ $(compose ps --format '{{.Health}}' "${nodes[@]}" | grep -cx healthy) == 3 ]]; }

comes_up() { compose up --build --detach && await is_whole && await are_healthy; }

is_confined() {
    on node1 grep -qE '^Seccomp:.2' /proc/1/status && on node1 grep -qE '^CapEff:.0*a80425fb' /proc/1/status &&
        holds "$(url_of node1)" /v1/status '.dataPath.nbd == "threads"'
}

serves_browsers() {
    local port origin
    for port in 7401 7402 7403; do
        for origin in "http://127.0.0.1:$port" "http://localhost:$port"; do
            browse "$origin" / | grep -i '<html' && browse "$origin" /v1/hosts/node3/wishes --json '{"maintenance":false}' || return
        done
        [[ $(curl -s --compressed -o /dev/null -w '%{http_code}' -H 'Host: other.example' "http://127.0.0.1:$port/") == 421 ]] || return
    done
}

has_rules() {
    await prometheus rules "[.data.groups[].rules[] | select(.health == \"ok\")] | length == $(grep -c -- '- alert:' docker/alerts.yml)"
}

grafana_has_its_files() {
    # shellcheck disable=SC2016 # expanded in the container
    compose exec -T grafana bash -ec 'cat "$GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH" /etc/grafana/provisioning/*/*.yaml >/dev/null
        : </dev/tcp/prometheus/9090' </dev/null
}

# disk_io NODE COMMAND: qemu-io on the disk, through that node's socket.
disk_io() {
    local socket
    socket=$(on "$1" spm volume activate db --print path) &&
        on "$1" qemu-io -f qcow2 -c "$2" "nbd+unix:///?socket=$socket" && on "$1" spm volume deactivate db
}

grows_a_disk() { on node1 spm disk create db 2G && disk_io node2 'write -P 7 0 200M' && await is 'sum(spm_extends_total{outcome="done"}) > bool 0' 1; }

keeps_data() { await is_whole && disk_io node3 'read -P 7 0 200M'; }

has_other_spm() { holds "$(url_of "$1")" /v1/status ".leaderName and .leaderName != \"$2\""; }

# loses_spm stop|kill
loses_spm() {
    local spm other=node1
    spm=$(spm_of node1) || return
    [[ $spm != node1 ]] || other=node2
    compose "$1" "$spm" && await has_other_spm "$other" "$spm" && await on "$other" spm disk create "after-$1" 1G &&
        compose start "$spm" && keeps_data
}

restarts() { compose restart && keeps_data; }

is_killed_whole() { compose kill && compose up --detach && keeps_data; }

is_recreated() { compose down && compose up --detach && keeps_data; }

# The image has the decompressors, the certificates and qemu-storage-daemon.
imports_and_merges() {
    # shellcheck disable=SC2016 # expanded in the container
    on node2 sh -ec 'cd /tmp; test -s /etc/ssl/certs/ca-certificates.crt; head -c 4M /dev/urandom >disk.raw
        for tool in xz zstd bzip2 gzip; do $tool -k disk.raw; done
        for suffix in xz zst bz2 gz; do spm disk import disk.raw.$suffix --format raw --name $suffix; done
        spm disk snapshot xz first; spm snapshot delete xz first
        spm disk export xz back.raw --format raw; cmp disk.raw back.raw'
}

all_have_a_restart_policy() {
    compose config --format json | jq -e '.services | del(.lun) | all(.restart == "unless-stopped")'
}

# The engine's /etc has no machine id. Docker would create a directory in its place if a service mounted it.
leaves_etc_alone() { ! ls -ld /etc/machine-id; }

run_checks() {
    local check passed=0 failed=0
    for check in comes_up is_confined serves_browsers has_rules grafana_has_its_files grows_a_disk 'loses_spm stop' 'loses_spm kill' \
        restarts is_killed_whole is_recreated imports_and_merges all_have_a_restart_policy leaves_etc_alone; do
        if $check >/check.log 2>&1; then
            say "ok      $check"
            ((++passed))
        else
            say "FAILED  $check"
            tail -n 15 /check.log
            ((++failed))
            [[ $check != comes_up ]] || { compose logs --tail 10; break; }
        fi
    done
    echo "$passed passed, $failed failed"
    ((failed == 0))
}

case ${1:-} in
    --enter) enter "${@:2}" ;;
    --inside)
        start_engine
        run_checks
        ;;
    '')
        ((EUID == 0)) || { echo "This test needs root." >&2; exit 2; }
        package=${SPM_PACKAGE:+$(readlink -e -- "$SPM_PACKAGE")}
        cd -- "${script%/*}/.."
        [[ -n $package ]] || package=$(./spm package --quick)
        work=$(mktemp -d) root=$work/root
        # All processes, mounts and firewall rules of the engine end with its namespaces.
        trap '[[ -z ${engine:-} ]] || { kill -KILL "$engine"; wait "$engine"; sleep 2; } 2>/dev/null || true
            rm -rf --one-file-system -- "$work"' EXIT
        prepare
        unshare --mount --net --pid --ipc --uts --fork --kill-child bash "$script" --enter "$root" "$PWD" &
        engine=$! status=0
        wait "$engine" || status=$?
        engine=
        exit "$status"
        ;;
    *) echo "usage: tests/docker.sh" >&2; exit 2 ;;
esac
