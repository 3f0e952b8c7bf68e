using OvirtSpm.Lab.Boot;

namespace OvirtSpm.Lab.Hosts;

/// <summary>A virtual host that exports a file system over NFS 4, and hosts that have it mounted.</summary>
/// <remarks>
/// The clients share its kernel. Network, host name, machine id and mounts are their own, so that server and programs take them for machines.
/// Debian's server of NFS is only unpacked, under <c>nfs</c> of SPM_LAB.
/// </remarks>
internal sealed class LabShare : IAsyncDisposable
{
    /// <summary>How long the server keeps the locks of a client that it does not hear from.</summary>
    /// <remarks>Usually 90 s. Less than 10 s the server does not take.</remarks>
    public static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(10);

    /// <summary>The usual limit for reclaiming locks after a restart. The grace period ends once every client has done so.</summary>
    private const int GraceSeconds = 90;

    /// <summary>What it exports, as the server itself sees it.</summary>
    public const string Exported = "/srv/share";

    private const string Root = LabKernel.InHost + "/nfs", Libraries = $"{Root}/usr/lib/x86_64-linux-gnu:{Root}/lib/x86_64-linux-gnu";

    private const string Serve = """
        rpc.nfsd -N 3 -V 4.2 4
        dmesg | grep 'NFSD: .* tracking' | tail -n 1 | tee /dev/stderr | grep -q nfsdcld
        """;

    private LabShare(LabRun run, LabHost server) => (Run, Server, Clients) = (run, server, [new(server, 1), new(server, 2)]);

    public LabRun Run { get; }

    public LabHost Server { get; }

    public IReadOnlyList<LabClient> Clients { get; }

    public static async Task<LabShare> CreateAsync()
    {
        var run = LabRun.Create();
        try
        {
            Assert.SkipUnless(File.Exists(Path.Combine(LabKernel.Directory!, "nfs/usr/sbin/rpc.nfsd")), "no nfs-kernel-server unpacked in SPM_LAB for a share (Debian package, which ./spm unpacks)");
            Assert.Contains(LabKernel.Nfs, module => module.EndsWith("/nfsd.ko", StringComparison.Ordinal));
            var share = new LabShare(run, await run.BootAsync(1, run.CreateLun("share", 8L << 30)));
            await share.ExportAsync();
            await Task.WhenAll(share.Clients.Select(client => client.MountAsync()));
            return share;
        }
        catch
        {
            await run.DisposeAsync();
            throw;
        }
    }

    /// <summary>A virtual host of its own that has it mounted, where its clients have it.</summary>
    /// <param name="number">From 2: the server is the first.</param>
    public async Task<LabHost> BootAsync(int number)
    {
        var host = await Run.BootAsync(number);
        await host.DoAsync($"{LabKernel.Load(LabKernel.Nfs)}\nmount -i -t nfs4 -o vers=4.2,hard,addr={Server.Address},clientaddr={host.Address} {Server.Address}:/ {LabClient.Mounted}");
        return host;
    }

    public async Task StopServerAsync() => await RunToolAsync("rpc.nfsd 0");

    public async Task StartServerAsync() => await RunToolAsync(Serve);

    public ValueTask DisposeAsync() => Run.DisposeAsync();

    private async Task ExportAsync() => await RunToolAsync($"""
        {LabKernel.Load(LabKernel.Nfs)}
        echo 1 >/proc/sys/net/ipv4/ip_forward
        mkfs.ext4 -q /dev/sda
        mkdir -p {Exported} /var/lib/nfs/nfsdcld /var/lib/nfs/rpc_pipefs
        mount /dev/sda {Exported}
        mount -t nfsd nfsd /proc/fs/nfsd
        mount -t rpc_pipefs rpc_pipefs /var/lib/nfs/rpc_pipefs
        for file in netconfig services protocols rpc; do cp {Root}/etc/$file /etc/; done
        echo '{Exported} *(rw,sync,no_root_squash,no_subtree_check,fsid=0)' >/etc/exports
        touch /var/lib/nfs/etab /var/lib/nfs/rmtab
        exportfs -a
        echo {LeaseTime.TotalSeconds} >/proc/fs/nfsd/nfsv4leasetime
        echo {GraceSeconds} >/proc/fs/nfsd/nfsv4gracetime
        # It remembers over a restart who had locks. The kernel waits only 1 s for it, and then allows no client to reclaim them.
        nfsdcld
        until grep -qs '^inotify wd' /proc/$(pidof nfsdcld)/fdinfo/*; do sleep 0.1; done
        {Serve}
        rpc.mountd -N 3
        """);

    private Task<string> RunToolAsync(string script) => Server.DoAsync($"set -e\nexport PATH=$PATH:{Root}/usr/sbin LD_LIBRARY_PATH={Libraries}\n{script}");
}
