#!/bin/bash
# Installs the package with dpkg, runs the command of its unit, updates the package below that node, and purges it.
# usage: install.sh PACKAGE UPDATE FOLDER     as PID 1 of new mount, network and PID namespaces; overlays take all changes to the system
set -euo pipefail
package=$1 update=$2 folder=$3
((BASHPID == 1)) || { echo "This script must run in namespaces of its own." >&2; exit 2; }
trap 'echo "failed: $BASH_COMMAND" >&2; cat "$folder/node.log" >&2' ERR
export DOTNET_ROOT=/nonexistent PATH=/usr/sbin:/usr/bin:/sbin:/bin SPM_URL=http://127.0.0.1:7400
unset http_proxy SPM_CONFIG_DIR

mount -t tmpfs none /run
for part in usr etc var/lib var/log; do
    mkdir -p "/run/layers/$part/upper" "/run/layers/$part/work"
    mount -t overlay none -o "lowerdir=/$part,upperdir=/run/layers/$part/upper,workdir=/run/layers/$part/work" "/$part"
done
ip link set lo up
rm -rf /etc/spm /var/lib/spm /etc/machine-id
tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id

dpkg --install --no-triggers "$package"
truncate -s 12G "$folder/lun"
spm domain create --domain "$folder/lun" --io-timeout 5 --watchdog-timeout 0
mkdir -p /etc/spm /var/lib/spm /run/spm
echo "{ \"domain\": \"$folder/lun\", \"hostId\": 1, \"listen\": \"127.0.0.1:7400\", \"sleep\": \"none\" }" >/etc/spm/node.json

read -ra command < <(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/spm-node.service)
"${command[@]}" >"$folder/node.log" 2>&1 &
node=$!
limit=$((SECONDS + 180))
until grep -q 'SPM with epoch' "$folder/node.log"; do
    kill -0 "$node"
    ((SECONDS < limit))
    sleep 0.2
done
spm disk create db 16M
disk="nbd+unix:///?socket=$(spm volume activate db --print path)"
qemu-io -f qcow2 -c 'write -P 7 0 1M' "$disk"

dpkg --install --no-triggers "$update"
test -x "$(readlink "/proc/$node/exe")"
qemu-io -f qcow2 -c 'read -P 7 0 1M' "$disk"
# Without the full program, the native one still talks to the node, and says what it lacks for other commands.
mv /usr/lib/ovirt-spm/program/spm /usr/lib/ovirt-spm/program/gone
spm volume deactivate db
spm status <&- >&- 2>&-
# Ctrl-C at a prompt ends the command, and a later answer deletes nothing.
: >"$folder/terminal"
{
    until grep -q 'y/N' "$folder/terminal"; do sleep 0.2; done
    printf '\003'
    timeout 60 sh -c "until grep -q stopped '$folder/terminal'; do sleep 0.2; done" || echo y
} | script -qf -c 'exec env --default-signal=INT spm disk delete db' "$folder/terminal" || true
test "$(spm complete -- disk info)" = db
(spm doctor 2>&1 || true) | grep 'Install the package ovirt-spm again'
/usr/lib/ovirt-spm/running/native/spm --version
dpkg --install --no-triggers "$update"
rm /usr/lib/ovirt-spm/program/gone
kill "$node"
wait "$node"
spm domain check --domain "$folder/lun"

dpkg --purge --no-triggers ovirt-spm
test ! -e /usr/lib/ovirt-spm
test ! -e /etc/spm
