#!/usr/bin/env bash
# Measures an import over loopback beside `curl | xz -d` and `qemu-img convert`. Needs python3 as the web server, and GNU time.
# usage: tests/import-bench.sh PROGRAM [MIB] [ROUNDS]      the images hold MIB and 4 x MIB of this machine's /usr
set -eu
spm=$(realpath "${1:?names the program}") mib=${2:-256} rounds=${3:-3}
folder=$(mktemp -d /var/tmp/spm.XXX)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$folder"' EXIT
cd "$folder"
export no_proxy=127.0.0.1
mkdir pool web
"$spm" domain create --kind file --domain pool --io-timeout 3 >/dev/null
echo "{\"runDirectory\": \"$folder/s\"}" >node.json
"$spm" node --config node.json --domain "$folder/pool" --listen 127.0.0.1:0 --state "$folder/s" --sleep none >log 2>&1 &
node=$!
python3 -u -m http.server --bind 127.0.0.1 --directory web 0 >server 2>&1 &

# xz writes several blocks with threads, its default since 5.6, and otherwise one. Only several can be decompressed in parallel.
tar c /usr 2>/dev/null | tail -c +2 | head -c "${mib}M" >disk
xz -1 -T2 <disk >web/blocks.xz
xz -1 -T1 <disk >web/single.xz
for kind in blocks single; do cat web/$kind.xz{,,,} >web/$kind-4x.xz; done
until [[ -f s/url ]] && "$spm" volume create --size 1M --url "$(<s/url)" >/dev/null 2>&1; do
    kill -0 "$node" || { cat log; exit 1; }
    sleep 1
done
SPM_URL=$(<s/url) web=$(grep -o 'http://[0-9.:]*' server)
export SPM_URL

median() { sort -n "$1" | awk '{ all[NR] = sprintf("%.1f s (%d MiB)", $1, $2 / 1024) } END { print all[int((NR + 1) / 2)] }'; }
for image in blocks blocks-4x single single-4x; do
    for ((round = 0; round < rounds; round++)); do
        command time -ao $image.spm -f '%e %M' "$spm" volume import "$web/$image.xz" --format raw --alias bench >/dev/null
        "$spm" volume delete bench >/dev/null
        # With writeback, qemu-img flushes its output, as an import does.
        command time -ao $image.peer -f '%e %M' \
            sh -c "curl -fsS $web/$image.xz | xz -d >raw && qemu-img convert -t writeback -f raw -O qcow2 raw qcow2"
        rm raw qcow2
    done
    echo "$image: spm $(median $image.spm); curl, xz and qemu-img $(median $image.peer)"
done
