#!/bin/bash
# nfs.sh export DIRECTORY LEASE_SECONDS | start | stop : the kernel's NFS server, run with the unpacked tools of Debian.
set -eu
export PATH=$PATH:/tools/usr/sbin LD_LIBRARY_PATH=/tools/usr/lib/x86_64-linux-gnu:/tools/lib/x86_64-linux-gnu
case $1 in
    export)
        mkdir -p /var/lib/nfs/{nfsdcld,rpc_pipefs}
        touch /var/lib/nfs/{etab,rmtab}
        mount -t nfsd nfsd /proc/fs/nfsd
        mount -t rpc_pipefs rpc_pipefs /var/lib/nfs/rpc_pipefs
        cp /tools/etc/{services,protocols,rpc} /etc
        echo "$2 *(rw,sync,no_root_squash,no_subtree_check,fsid=0)" >/etc/exports
        exportfs -a
        echo "$3" >/proc/fs/nfsd/nfsv4leasetime
        echo "$3" >/proc/fs/nfsd/nfsv4gracetime
        # It remembers over a restart who had locks. The kernel waits only 1 s for it, and then allows no client to reclaim them.
        nfsdcld --foreground >logs/nfsdcld.txt 2>&1 &
        until grep -qs '^inotify wd' /proc/$!/fdinfo/*; do sleep 0.1; done
        rpc.mountd --foreground -N 3 >logs/mountd.txt 2>&1 &
        ;;
    start)
        rpc.nfsd -N 3 -V 4.2 8
        dmesg | grep 'NFSD: .* tracking' | tail -n 1 | tee /dev/stderr | grep -q nfsdcld
        ;;
    stop) rpc.nfsd 0 ;;
esac
