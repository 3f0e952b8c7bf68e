using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Tests.Backups;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

/// <summary>The guest <c>vm</c> has a disk in each of two domains.</summary>
public abstract class TwoDomainGuest : IAsyncLifetime
{
    private protected BackupWorld World { get; private set; } = null!;

    private protected ModelGuest Guest { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        World = await BackupWorld.StartAsync();
        await PrepareAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await World.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    private protected async Task PrepareAsync()
    {
        World.Connect();
        Guest = await World.AddGuestAsync("vm", 0, 1);
    }

    private protected Task<VolumeReply?> RunAsync(GuestRequest request, WorkflowContext? context = null) =>
        new GuestOperations().RunAsync(InNode(context ?? new TestCommand(World.Nodes).Context), request with { Disk = "vm" }, "disk-1-0");

    private protected WorkflowContext InNode(WorkflowContext context) => context with { Own = new(World.Nodes[0], World.Nodes[0].Url) };

    private protected Task<VolumeReply> DeleteSnapshotOfDiskAsync(int domain, string name) =>
        World.Nodes[domain].AskAsync(new VolumeChange.DeleteSnapshot(name) { Volume = $"vm-{domain}" });

    private protected async Task AssertRefusedAsync(GuestRequest request, string words) =>
        Assert.Contains(words, (await Assert.ThrowsAsync<Refusal>(() => RunAsync(request))).Message, StringComparison.Ordinal);

    private protected async Task<GuestDescription> DescribeAsync(TestCommand command) =>
        new(InNode(command.Context), await WholeGuest.ReadAsync(InNode(command.Context), "vm"));

    private protected async Task<List<string>> SnapshotsAsync()
    {
        var snapshots = await (await DescribeAsync(new(World.Nodes))).SnapshotsAsync();
        return [.. snapshots.Select(one => $"{one.Name} {one.State} {string.Join(' ', one.Disks)}")];
    }
}
