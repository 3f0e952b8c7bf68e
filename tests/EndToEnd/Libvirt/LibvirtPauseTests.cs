using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Libvirt;

[Trait("suite", "libvirt")]
public sealed class LibvirtPauseTests
{
    /// <summary>libvirt reports the kind of a device's first error for as long as the guest runs.</summary>
    [Fact(Explicit = true)]
    public async Task A_guest_that_once_had_a_storage_error_later_waits_for_space()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        var a = pool.A;
        await File.WriteAllBytesAsync($"{pool.Folder}/boot", BootSectorGuest.BootDisk(0, 224 << 11));
        await pool.CreateGuestAsync("""
            free=$(curl -fsS --unix-socket /run/spm/api.sock http://localhost/v1/domain | grep -o '"freeBytes": *[0-9]*' | head -n 1)
            spm volume create filler --format raw --no-zero --size ${free##*[: ]}
            virsh() { if [ "$1" = start ]; then command virsh "$@" --paused; else command virsh "$@"; fi; }
            """);
        // The guest is slow, so most of its volume is filled for it.
        const string Fill = "qemu-io -d /machine/peripheral/virtio-disk1/virtio-backend \"write 98M 126M\"";
        await a.DoAsync($"virsh qemu-monitor-command vm --hmp '{Fill}'");

        // Without the node, the guest's first request fails with EIO.
        await a.KillAsync("node", "TERM");
        await a.DoAsync("virsh resume vm");
        await a.UntilAsync("the guest is paused", "virsh domblkerror vm | grep 'unspecified error'");
        await a.StartNodeAsync();
        await a.JoinedAsync();
        await WaitsForSpaceAsync(a);
        Assert.Contains("unspecified error", await a.DoAsync("virsh domblkerror vm"), StringComparison.Ordinal);

        // The restarted node has missed the error.
        await a.KillAsync("node", "TERM");
        await a.StartNodeAsync();
        await a.JoinedAsync();
        await WaitsForSpaceAsync(a);

        await a.UntilAsync("an SPM has deleted the filler", "spm volume delete filler");
        await pool.WritesOnAsync(a);
    }

    [Fact(Explicit = true)]
    public async Task A_running_guest_is_watched_again_after_the_loss_of_the_state_directory()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var a = pool.A;
        await pool.InstallAsync();
        await a.WatchesAsync();
        await a.DoAsync("spm disk snapshot db before");

        await a.KillAsync("node", "TERM");
        await a.DoAsync("rm -r \"$(dirname \"$(readlink /run/spm/disks)\")\"");
        await a.StartNodeAsync();
        await a.JoinedAsync();

        await a.WatchesAsync();
        await a.UntilAsync("the pool has an SPM", "spm domain set --warn 90%");
        await a.DoAsync("spm disk snapshot db after");
        await pool.WritesOnAsync(a);
    }

    static Task WaitsForSpaceAsync(LibvirtHost host) => NodeCluster.WaitAsync("the guest waits for space", async () =>
        await host.GetAsync<GuestReply[]>("guests") is [{ State: "io-error", StorageError: false, Disks: [{ State: "paused" }] }]);
}
