using OvirtSpm.Block.Tests.Activation;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Linux.Maps;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm.Devices;

/// <summary>A domain on the LUNs "a", "b" and "c" in memory, with its SPM. The raw volume "disk" lies on "b".</summary>
sealed class ThreeLuns(MemoryLun[] luns)
{
    public const long Extent = 4 << 20, Gib = 1L << 30;

    static readonly byte[] Content = [.. Enumerable.Range(0, 4096).Select(i => (byte)(i % 251))];
    static readonly Guid Disk = Guid.Parse("d15cd15c-0000-0000-0000-000000000001");
    static readonly Lazy<Task<ThreeLuns>> Made = new(MakeAsync);

    public MemoryLun[] Luns => luns;

    public TestTerm Term { get; private set; } = null!;

    public BlockStoragePool Pool { get; private set; } = null!;

    /// <summary>The node that answers for host id 2.</summary>
    public TestHost? Host { get; set; }

    public Func<DeviceViewReply, DeviceViewReply> Reported { get; set; } = view => view;

    public VolumeGroup Group => Term.Term.Volumes.Group;

    public static async Task<ThreeLuns> LeadAsync(long growth = 0) =>
        await new ThreeLuns([.. (await Made.Value).Luns.Select(lun => lun.Resized(lun.SizeBytes + growth))]).BeginAsync(3);

    /// <summary>The next SPM, on a copy of what is stored now.</summary>
    public Task<ThreeLuns> SuccessorAsync() => new ThreeLuns([.. luns.Select(lun => lun.Copy())]).BeginAsync(Term.Term.Fence.Epoch + 1);

    public LunSet Open(MemoryLun first) => new(first, new ScriptedFinder(luns[1..]), TimeProvider.System);

    public async Task<TestHost> JoinAsync(IDeviceMapper? kernel = null)
    {
        var first = Host?.Lun ?? luns[0].OpenAgain();
        var host = Host = await TestHost.JoinAsync(first, 2, kernel, all: Host?.Domain.Lun ?? Open(first));
        await host.Membership.PublishMemberAsync(sequence => new MemberRecord(
            host.Domain.Superblock.Pool, 2, host.Membership.Generation, sequence, Guid.Empty, new string('A', 64), "", 0));
        return host;
    }

    public async Task<DrainDeviceReply> DrainAsync() =>
        await Pool.AskAsync(new DrainDeviceRequest("b")) is var reply && reply.MovedBytes > 0 ? await DrainAsync() : reply;

    public async Task RefusedAsync(IPoolRequest request, string words)
    {
        var before = Group.Seqno;
        await Refusals.RefusedAsync(words, () => request.AskAsync(Pool));
        Assert.Equal(before, Group.Seqno);
    }

    public async Task VerifyAsync()
    {
        var (piece, found) = (Term.Domain.Devices.Table(Group, Group.Find($"{Disk}")!).FirstPiece(Extent, 4096), new byte[4096]);
        await piece.Device.ReadAsync(piece.DeviceOffsetBytes, found);
        Assert.Equal(Content, found);
        Assert.Single(Term.Term.Volumes.View().Volumes);
    }

    static async Task<ThreeLuns> MakeAsync()
    {
        var made = new ThreeLuns([new() { Path = "a" }, new(20 * Gib) { Path = "b" }, new() { Path = "c" }]);
        await TestDomain.Creator(made.Open(made.Luns[0])).CreateAsync(
            new DomainOptions(TestDomain.Uuid, IoTimeoutSeconds: 1, WatchdogTimeoutSeconds: 0, ExtentSizeBytes: Extent)
                { Others = ["b", "c"] });
        await made.BeginAsync(2);
        await made.Pool.AskAsync(TestTerm.Request(Disk, "raw", 2 * Extent));
        var piece = made.Term.Domain.Devices.Table(made.Group, made.Group.Find($"{Disk}")!).FirstPiece(Extent, 4096);
        await piece.Device.WriteAsync(piece.DeviceOffsetBytes, Content);
        await made.Term.EndAsync();
        return made;
    }

    async Task<ThreeLuns> BeginAsync(ulong epoch)
    {
        Term = await TestDomain.LeadAsync(luns[0], epoch, all: Open(luns[0]));
        var identity = new HostIdentity(1, "h", "/s", TestDomain.ThisMachine.MachineId, TestDomain.ThisMachine.BootId, "http://h", "test");
        Pool = new BlockStoragePool(
            Term.Term, Term.Maps, new Membership(Term.Domain, identity, Term.Domain.Timing, TimeProvider.System, new TestChoice()),
            new MarkingImager(luns[0]), new TestChoice(epoch), TimeProvider.System, Term.Counters, Term.Notes,
            askForView: async (_, request) => Host is null ? throw Refusal.Unavailable("no answer")
                : Reported(await new OwnDeviceView(Host.Domain, Host.Membership, Host.Activator).ReportAsync(request)));
        await Term.Maps.AdoptAsync(1);
        await Pool.RecoverOnceAsync();
        return this;
    }
}
