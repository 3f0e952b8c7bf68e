using OvirtSpm.Api.Channels;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.Node.Offline;
using OvirtSpm.Qemu;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.VolumeOps.Copies;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Workflows.Tests.Transfers;

/// <summary>R55: a command on a second host, whose node moves the data while the first host is the SPM.</summary>
public sealed class DelegatedTransferTests : IAsyncLifetime
{
    const int Size = (9 << 20) + 4096, OtherHost = 2;

    readonly ScratchFile scratch = new(0);
    readonly byte[] content = new byte[Size];
    readonly RequestIds ids = new(0, Guid.NewGuid());
    readonly ISharedMemory memory = SharedMemory.TryCreate()!;
    TestNode spm = null!, other = null!;
    NodeClient atSpm = null!, atOther = null!;
    MemoryLun otherLun = null!;
    bool holdsHostId = true;

    static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        new Random(1).NextBytes(content);
        content.AsSpan(5 << 20, 1 << 20).Clear();
        spm = await TestNode.StartAsync();
        atSpm = new NodeClient(spm.Url);
        spm.Imager.Transfer = ImagerOf(spm.Term.Domain).Transfer;
        var domain = await PoolDomain.OpenAsync(otherLun = spm.Term.Lun.OpenAgain());
        var maps = new ActivationMaps(domain, OtherHost, TestDomain.ThisMachine with { MachineId = Guid.NewGuid() });
        other = await TestNode.StartAsync(onOtherHost: new TransferDelegate(
            new DelegatedLun(domain, maps, () => 1, ImagerOf(domain)), _ => atSpm, () => holdsHostId, TimeProvider.System));
        (other.SpmUrl, other.SharesMemory, spm.SharesMemory) = (spm.Url, true, true);
        atOther = new NodeClient(other.Url);
    }

    public async ValueTask DisposeAsync()
    {
        await other.DisposeAsync();
        await spm.DisposeAsync();
        atSpm.Dispose();
        atOther.Dispose();
        memory.Dispose();
        scratch.Dispose();
    }

    [Theory]
    [InlineData("cow")]
    [InlineData("raw")]
    public async Task The_callers_host_writes_an_import_and_reads_an_export(string format)
    {
        var (input, output) = (scratch.Beside("in"), scratch.Beside("out"));
        await File.WriteAllBytesAsync(input, content, Stop);
        var reads = 0;
        otherLun.BeforeRead = _ => Interlocked.Increment(ref reads);
        await using var pool = CommandPorts.OpenRemoteTransfer((url, _, _) => new NodeClient(url), other.Url);
        using var source = await ImageSource.OpenAsync(input, DiskFormat.Raw, ImageFile.Open(input));

        await pool.ImportAsync(Request(format), source, new Progress<double>(), Stop);
        Assert.True(otherLun.Writes > Size / DiskPiece.MaxBytes + 2);
        Assert.Empty(await EntriesAsync());

        reads = 0;
        await pool.ExportAsync("db", output, DiskFormat.Raw, new Progress<double>(), Stop);
        Assert.True(reads > Size / DiskPiece.MaxBytes);
        var exported = await File.ReadAllBytesAsync(output, Stop);
        Assert.True(content.AsSpan().SequenceEqual(exported.AsSpan(0, Size)));
        Assert.False(exported.AsSpan(Size).ContainsAnyExcept((byte)0));
    }

    [Fact]
    public async Task An_upload_has_one_writer_and_is_published_only_after_that_has_completed_it()
    {
        var upload = await BeginUploadAsync();
        await using var channel = await OpenAsync(upload);
        Assert.Single(await EntriesAsync());
        await Assert.ThrowsAsync<Refusal>(() => atSpm.PutAsync(upload.Transfer, 0, content.AsMemory(0, 512)));
        await Assert.ThrowsAsync<Refusal>(() => atSpm.ChangeUploadAsync(upload.Transfer, new UploadChange.Zero(0, Size)));
        await channel.PutAsync(Piece());
        await Assert.ThrowsAsync<Refusal>(channel.CompleteAsync);
        await Assert.ThrowsAsync<Refusal>(() => atSpm.FinishTransferAsync(upload.Transfer));
        Assert.Equal("initializing", Assert.Single(await spm.VolumesAsync()).State);
    }

    [Fact]
    public async Task An_upload_that_the_SPM_has_begun_to_write_is_not_delegated()
    {
        var upload = await BeginUploadAsync();
        await atSpm.PutAsync(upload.Transfer, 0, content.AsMemory(0, 512));
        await using var channel = new TransferChannel(atOther, atSpm, upload);
        Assert.False(await channel.TryOpenAsync(memory));
        Assert.Empty(await EntriesAsync());
    }

    [Fact]
    public async Task A_cancellation_at_the_SPM_stops_the_writer_and_frees_the_volume()
    {
        var upload = await BeginUploadAsync();
        await using var channel = await OpenAsync(upload);
        await atSpm.EndTaskAsync(upload.Transfer);
        await channel.DisposeAsync();
        await spm.Term.Recovery.RunOnceAsync();
        Assert.Empty(await EntriesAsync());
        Assert.Empty(await spm.VolumesAsync());
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task The_transfer_of_a_killed_command_is_cancelled(bool isUpload, bool isOnSpm)
    {
        var transfer = await (isUpload ? BeginUploadAsync() : BeginDownloadAsync());
        await using var channel = new TransferChannel(isOnSpm ? atSpm : atOther, atSpm, transfer);
        Assert.True(await channel.TryOpenAsync(memory));
        memory.Dispose();
        Assert.Equal("cancelled", (await spm.Tasks.GetAsync(transfer.Transfer, Hang.Limit))?.State);
        Assert.Equal(isUpload ? 0 : 1, (await spm.VolumesAsync()).Count);
    }

    [Fact]
    public async Task A_node_that_stops_cancels_its_downloads()
    {
        var download = await BeginDownloadAsync();
        await using var channel = await OpenAsync(download);
        await other.Channels.AbandonAllAsync();
        Assert.Equal("cancelled", (await spm.Tasks.GetAsync(download.Transfer, Hang.Limit))?.State);
    }

    [Fact]
    public async Task The_loss_of_the_SPM_reaches_the_command_as_a_reason_to_start_over()
    {
        await using var channel = await OpenAsync(await BeginUploadAsync());
        await spm.StopAnsweringAsync();
        Assert.Equal(FailoverReasons.SpmLost, (await Assert.ThrowsAsync<Refusal>(() => channel.PutAsync(Piece()))).Reason);
    }

    [Fact]
    public async Task A_command_does_not_wait_for_the_rollback_of_a_former_SPMs_upload()
    {
        var upload = await BeginUploadAsync();
        spm.ForgetTasks();
        await atSpm.EndTaskAsync(upload.Transfer).WaitAsync(Hang.Limit, Stop);
        Assert.Equal("running", (await atSpm.TaskAsync(upload.Transfer)).State);
    }

    [Fact]
    public async Task A_host_without_its_lease_writes_nothing()
    {
        await using var channel = await OpenAsync(await BeginUploadAsync());
        var writes = otherLun.Writes;
        holdsHostId = false;
        Assert.Contains("lease", (await Assert.ThrowsAsync<Refusal>(() => channel.PutAsync(Piece()))).Message, StringComparison.Ordinal);
        Assert.Equal(writes, otherLun.Writes);
    }

    [Fact]
    public async Task A_read_counts_only_while_the_SPM_has_that_download_open()
    {
        var download = await BeginDownloadAsync();
        await using var channel = await OpenAsync(download);
        await channel.GetAsync(Piece());
        await atSpm.EndTaskAsync(download.Transfer);
        await Assert.ThrowsAsync<Refusal>(() => channel.GetAsync(Piece()));

        // A guest may have written before the request was repeated.
        Assert.Equal("running", (await atSpm.BeginDownloadAsync("db", download.Transfer)).State);
        await Assert.ThrowsAsync<Refusal>(() => channel.GetAsync(Piece()));
    }

    [Fact]
    public async Task A_node_maps_only_the_memory_whose_secret_the_client_knows_and_stays_inside_it()
    {
        var upload = await BeginUploadAsync();
        using var file = File.OpenHandle(scratch.Path, access: FileAccess.ReadWrite);
        Assert.Null(SharedMemory.TryOpen(memory.Address with { Secret = new string('0', 32) }));
        Assert.Null(SharedMemory.TryOpen(memory.Address with { Descriptor = (int)file.DangerousGetHandle() }));

        var channel = (await atSpm.OpenChannelAsync(upload.Transfer, memory.Address)).Channel;
        foreach (var offset in new[] { -1, memory.Memory.Length - 511, int.MaxValue })
        {
            var refused = await Assert.ThrowsAsync<Refusal>(() => atSpm.UseChannelAsync(channel, [new(0, 512, Zero: false)], offset));
            Assert.Equal(RefusalCode.Invalid, refused.Code);
        }
    }

    static QemuImager ImagerOf(PoolDomain domain) => new(domain, new UnixVolumeServer(), Path.GetTempPath(), TimeProvider.System);

    CreateVolumeRequest Request(string format) => new($"{Guid.NewGuid()}", null, 0, format, "db", Request: ids.Next());

    Task<TransferReply> BeginUploadAsync() => atSpm.BeginUploadAsync(new UploadRequest(Size, Request("cow")));

    async Task<TransferReply> BeginDownloadAsync()
    {
        await atSpm.AskAsync(Request("raw") with { VirtualSizeBytes = Size });
        return await atSpm.BeginDownloadAsync("db", ids.Next());
    }

    async Task<TransferChannel> OpenAsync(TransferReply transfer)
    {
        var channel = new TransferChannel(atOther, atSpm, transfer);
        Assert.True(await channel.TryOpenAsync(memory));
        return channel;
    }

    DiskPiece Piece() => new([new(0, 1 << 20, Zero: false)], memory.Memory[..(1 << 20)]);

    async Task<List<int>> EntriesAsync() => [.. (await spm.Term.MapsOf(OtherHost).ReadOwnAsync()).Active().Select(entry => entry.Slot)];
}
