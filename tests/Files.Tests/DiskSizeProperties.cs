using OvirtSpm.Contracts;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Storage.Files;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Files.Tests;

/// <summary>R53: a disk with a raw base of an odd size, under random operations in a directory and on a LUN.</summary>
public sealed class DiskSizeProperties
{
    const long Extent = 1 << 20, Block = 4096;
    const byte Written = 7;

    /// <summary>The offsets at which a guest has written to the raw base: each was the last byte of the disk.</summary>
    readonly List<long> ends = [];
    readonly HashSet<string> done = [];
    TestShare share = null!;
    Spm directory = null!;
    BlockStoragePool lun = null!;
    TestTerm term = null!;
    Random random = null!;
    bool isOnLun;
    int names;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Sweep.Count(sample: 1, whole: 4))];

    LeadingPool Pool => isOnLun ? lun : directory.Pool;

    /// <summary>The top first.</summary>
    IReadOnlyList<VolumeInfo> Chain => isOnLun
        ? term.Work.Chain(term.Work.Find("db"))
        : ((ImageChain.Whole)ImageChain.Of(directory.Term.Volumes.Find("db"), directory.Term.Volumes.Find)).Volumes;

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public async Task Every_reader_has_the_size_and_the_end_that_the_guest_sees(int seed)
    {
        using var folder = await TestShare.CreateAsync(isQuick: true);
        (share, random) = (folder, new Random(seed));
        directory = await share.LeadAsync(cells: true);
        (lun, term, _) = await TestPool.LeadAsync(await TestDomain.LunAsync(MovePools.There, Extent));
        await directory.CreateAsync(size: OddBytes(), format: "raw", alias: "db");
        for (var step = 0; step < 120; step++)
        {
            var before = GuestBytes();
            var kind = await StepAsync();
            done.Add(kind);
            Assert.True(kind == "revert" || GuestBytes() >= before, $"step {step}: {kind} has shrunk the disk");
            WriteEnd();
            await ForgetEndAsync();
            Assert.Equal(GuestBytes(), (await Pool.AskAsync(new GetVolumeRequest("db"))).VirtualSizeBytes);
        }
        await ExportAsync();
        Assert.Superset(new HashSet<string> { "move", "copy", "export", "resize", "snapshot", "merge", "revert" }, done);
    }

    Task<string> StepAsync()
    {
        var snapshots = Chain.Skip(1).Select(layer => layer.Name).ToList();
        var snapshot = snapshots.ElementAtOrDefault(random.Next(snapshots.Count));
        return random.Next(12) switch
        {
            0 or 1 or 2 => MoveAsync(),
            3 => CopyAsync(),
            4 => ExportAsync(),
            5 => ResizeAsync(),
            6 or 7 when snapshots.Count < 2 => ChangeAsync("snapshot", new VolumeChange.CreateSnapshot($"s{++names}")),
            8 when snapshot is not null => ChangeAsync("revert", new VolumeChange.Revert(snapshot)),
            _ when snapshot is not null => ChangeAsync("merge", new VolumeChange.DeleteSnapshot(snapshot)),
            _ => Task.FromResult(GrowFile()),
        };
    }

    async Task<string> ChangeAsync(string kind, VolumeChange change)
    {
        await Pool.AskAsync(change with { Volume = "db" });
        return kind;
    }

    async Task<string> MoveAsync()
    {
        var source = Pool.Leaving(new RequestId(0, Guid.NewGuid(), 1));
        isOnLun = !isOnLun;
        var moved = await Pool.ReceiveVolumeAsync(
            source, "db", $"{new RequestId(0, Guid.NewGuid(), 1)}", new Progress<double>(), CancellationToken.None);
        Assert.Equal((GuestBytes(), GuestBytes()), (moved.VirtualSizeBytes, Chain[0].Slot!.CapacityBytes));
        AssertEnds();
        return "move";
    }

    async Task<string> CopyAsync()
    {
        var copy = await Pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", null, Source: "db"));
        Assert.Equal(GuestBytes(), copy.VirtualSizeBytes);
        AssertEnds();
        await Pool.AskAsync(new DeleteVolumeRequest(copy.Volume));
        return "copy";
    }

    /// <summary>A measurement opens the chain as an export or a backup does.</summary>
    async Task<string> ExportAsync()
    {
        Assert.Equal(GuestBytes(), (await Pool.AskAsync(new MeasureVolumeRequest("db"))).VirtualSizeBytes);
        AssertEnds();
        return "export";
    }

    async Task<string> ResizeAsync()
    {
        var bytes = GuestBytes() + OddBytes();
        await (Chain is [_]
            ? (Task)Pool.AskAsync(new ExtendVolumeRequest(bytes, null, null, null) { Volume = "db" })
            : Pool.AskAsync(new VolumeChange.Resize(bytes) { Volume = "db" }));
        Assert.InRange(GuestBytes(), bytes, bytes + Extent);
        return "resize";
    }

    /// <summary>As QEMU's block_resize does.</summary>
    string GrowFile()
    {
        if (!isOnLun)
        {
            using var file = File.OpenHandle(share.FileOf(Chain[0].Name), access: FileAccess.Write, share: FileShare.ReadWrite);
            RandomAccess.SetLength(file, RandomAccess.GetLength(file) + OddBytes());
        }
        return "grow";
    }

    /// <summary>Version 1.1.0 leaves a raw volume on a LUN with the capacity that it had in its directory.</summary>
    async Task ForgetEndAsync()
    {
        if (isOnLun && random.Next(3) == 0 && Chain[^1].Slot!.CapacityBytes % Extent == 0 && ends.Contains(RawBytes() - 1))
        {
            await term.Work.WriteSlotAsync(Chain[^1], slot => slot with { CapacityBytes = slot.CapacityBytes - Block });
        }
    }

    long OddBytes() => random.Next(2, 100) * Block;

    long GuestBytes() => Chain is [_] ? RawBytes() : Chain[0].Slot!.CapacityBytes;

    /// <summary>What a host serves of the base.</summary>
    long RawBytes() => isOnLun ? DomainView.NominalBytes(Chain[^1], Extent) : new FileInfo(share.FileOf(Chain[^1].Name)).Length;

    void WriteEnd()
    {
        if (Chain is not [var raw])
        {
            return;
        }
        ends.Add(RawBytes() - 1);
        if (isOnLun)
        {
            term.Lun.Poke(OnLun(ends[^1]), [Written]);
            return;
        }
        using var file = File.OpenHandle(share.FileOf(raw.Name), access: FileAccess.Write, share: FileShare.ReadWrite);
        RandomAccess.Write(file, new[] { Written }, ends[^1]);
    }

    /// <summary>The layer that the image tools get covers all that the guest has written, and has it.</summary>
    void AssertEnds()
    {
        var layer = isOnLun ? term.Work.Layer(Chain[^1]) : FileWork.LayerOf(Chain[^1]);
        Assert.All(ends.Distinct(), end =>
        {
            Assert.InRange(end, 0, layer.SizeBytes - 1);
            Assert.Equal(Written, isOnLun ? term.Lun.Peek(OnLun(end), 1)[0] : ReadFile(end));
        });
    }

    byte ReadFile(long offset)
    {
        using var file = File.OpenHandle(share.FileOf(Chain[^1].Name), share: FileShare.ReadWrite);
        var read = new byte[1];
        RandomAccess.Read(file, read, offset);
        return read[0];
    }

    long OnLun(long offset) => VolumeExtension.SkipBytes(term.Work.Layer(Chain[^1]).Segments, offset)[0].PvOffsetBytes;
}
