using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Tools.Demo;

/// <summary>A demo guest: a thin volume on one host, a real QEMU that the node watches, and the writer that generates its I/O.</summary>
sealed class DemoGuest : IAsyncDisposable
{
    readonly DemoQemu qemu;
    readonly NbdClient disk;

    DemoGuest(string name, NodeProcess host, VolumeReply volume, DemoQemu qemu, NbdClient disk, PatternData pattern, GuestWriter writer)
    {
        (Name, Host, Volume, this.qemu, this.disk) = (name, host, volume, qemu, disk);
        (Pattern, Writer) = (pattern, writer);
    }

    public string Name { get; }
    public NodeProcess Host { get; }
    public VolumeReply Volume { get; }
    public PatternData Pattern { get; }
    public GuestWriter Writer { get; }

    /// <param name="name">Must be short, because it is part of socket paths.</param>
    public static async Task<DemoGuest> StartAsync(
        ChildProcesses children, RunDirectory run, NodeProcess host, string name, long virtualBytes, WritePlan plan, CancellationToken stop)
    {
        var uuid = Guid.NewGuid();
        var volume = await host.CreateVolumeAsync(
            new($"{uuid}", Image: null, virtualBytes, Format: "cow", Alias: name, NoZero: false), stop);
        var active = await host.Api.ActivateAsync(volume.Volume, readOnly: false).WaitAsync(stop);
        var qemu = await DemoQemu.StartAsync(children, run, name, active.BlockDevice, stop);
        try
        {
            var disk = await qemu.OpenDiskAsync(stop);
            if (disk.SizeBytes != virtualBytes)
            {
                throw Refusal.Damaged($"{name} sees a disk of {disk.SizeBytes} bytes instead of {virtualBytes}.");
            }
            var pattern = new PatternData(uuid);
            var writer = new GuestWriter(disk, pattern, plan);
            await writer.WriteHeadAsync(stop);
            await host.Api.WatchGuestAsync(new(qemu.WatchSocket, name)).WaitAsync(stop);
            return new(name, host, volume, qemu, disk, pattern, writer);
        }
        catch
        {
            await qemu.DisposeAsync();
            throw;
        }
    }

    /// <summary>Shuts the guest down cleanly and deactivates its volume, which keeps its data.</summary>
    public async Task ShutDownAsync(CancellationToken stop)
    {
        await disk.DisposeAsync();
        await Host.Api.ForgetGuestAsync(Name).WaitAsync(stop);
        await qemu.QuitAsync(stop);
        await Host.Api.DeactivateAsync(Volume.Volume).WaitAsync(stop);
    }

    public async ValueTask DisposeAsync()
    {
        await qemu.DisposeAsync();
        await disk.DisposeAsync();
    }
}
