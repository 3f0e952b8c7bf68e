using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Files.Tests;

/// <summary>Clones on a file system of their own, which may be able to share blocks between files.</summary>
[Trait("suite", "local")]
public sealed class SharedCloneTests : IDisposable
{
    const long MiB = 1 << 20;

    /// <summary>More than one call copies.</summary>
    const long DataBytes = 40 * MiB;

    /// <summary>Room for tables, partial clusters, the lease and the file system's own records.</summary>
    const long OverheadBytes = 6 * MiB;

    const long OddBytes = DataBytes + 8 * MiB + 4096 + 512;

    readonly string mounted = Directory.CreateTempSubdirectory("spm-mount-").FullName;

    public SharedCloneTests()
    {
        var (code, _, errors) = Tool.Try("mount", "-t", "tmpfs", "-o", "size=512M", "spm-test", mounted);
        Assert.SkipUnless(code == 0, $"mount: a small file system cannot be mounted here ({errors.Trim()}); run the tests as root");
    }

    [Theory, InlineData("btrfs", "raw"), InlineData("btrfs", "cow"), InlineData("xfs", "raw"), InlineData("xfs", "cow")]
    public async Task A_clone_shares_the_blocks_of_its_source_and_both_stay_independent(string fileSystem, string format)
    {
        using var share = await MountAsync(fileSystem);
        var spm = await share.LeadAsync();
        var source = share.FileOf((await spm.CreateAsync(size: OddBytes, format: format, alias: "disk")).Volume);
        Write(source, format, $"1 0 {DataBytes}", $"2 {DataBytes + MiB + 4096} 200k", $"3 {OddBytes - 100 * 1024} 100k");

        await CloneAndWriteAsync(share, spm, source, format);
        await spm.StopAsync();
    }

    [Fact]
    public async Task A_chain_with_subclusters_is_shared_where_one_layer_has_a_whole_cluster()
    {
        using var share = await MountAsync("btrfs");
        var spm = await share.LeadAsync();
        var bottom = await spm.CreateAsync(size: OddBytes, format: "raw", alias: "disk");
        Write(share.FileOf(bottom.Volume), "raw", $"1 0 {DataBytes}");
        var middle = await SnapshotAsync(share, spm, bottom.Volume, "raw", "extended_l2=on,cluster_size=128k");
        Write(share.FileOf(middle), "cow", "2 12k 4k", "3 1020k 8M", $"4 {OddBytes - 512} 512");
        var upper = await SnapshotAsync(share, spm, middle, "qcow2", "cluster_size=4k");
        Write(share.FileOf(upper), "cow", "5 20M 300k");
        var top = share.FileOf(await SnapshotAsync(share, spm, upper, "qcow2", "extended_l2=on"));
        Write(top, "cow", "6 2050k 2k", "7 31M 2M");
        Qemu.Run("qemu-io", "-f", "qcow2", "-c", "write -z 4100k 1M", top);

        await CloneAndWriteAsync(share, spm, top, "cow");
        await spm.StopAsync();
    }

    [Theory, InlineData(true, false), InlineData(false, true)]
    public async Task A_preallocated_disk_shares_no_blocks(bool isSourcePreallocated, bool isClonePreallocated)
    {
        using var share = await MountAsync("xfs");
        var spm = await share.LeadAsync();
        var disk = await spm.AskAsync(
            new CreateVolumeRequest($"{Guid.NewGuid()}", null, DataBytes, "raw", "disk", Preallocate: isSourcePreallocated));
        Write(share.FileOf(disk.Volume), "raw", $"1 0 {DataBytes}");
        var before = UsedBytes();

        var clone = await spm.AskAsync(CloneRequest("raw") with { Preallocate = isClonePreallocated });

        Assert.InRange(UsedBytes() - before, DataBytes - MiB, DataBytes + OverheadBytes);
        Qemu.AreEqual(share.FileOf(disk.Volume), share.FileOf(clone.Volume));
        await spm.StopAsync();
    }

    [Fact]
    public async Task Wiping_a_disk_that_shares_its_blocks_needs_less_space_than_its_data()
    {
        using var share = await MountAsync("xfs");
        var spm = await share.LeadAsync();
        var source = share.FileOf((await spm.CreateAsync(size: OddBytes, format: "raw", alias: "disk")).Volume);
        Write(source, "raw", $"1 0 {DataBytes}");
        var clone = await spm.AskAsync(CloneRequest("raw"));
        Tool.Run("fallocate", "-l", $"{new DriveInfo(mounted).AvailableFreeSpace - 24 * MiB}", $"{mounted}/fill");

        await spm.AskAsync(new DeleteVolumeRequest("disk", Wipe: true));

        Assert.Equal(clone.Volume, Assert.Single(await share.ListAsync()).Volume);
        Qemu.Reads(share.FileOf(clone.Volume), 1, "0", $"{DataBytes}", "raw");
        await spm.StopAsync();
    }

    [Theory, InlineData("ext4"), InlineData("xfs", "-m", "reflink=0")]
    public async Task Written_zeros_become_holes_where_the_file_system_cannot_share(string fileSystem, params string[] options)
    {
        using var share = await MountAsync(fileSystem, options);
        var spm = await share.LeadAsync();
        var source = share.FileOf((await spm.CreateAsync(format: "raw", alias: "disk")).Volume);
        Write(source, "raw", $"0 0 {DataBytes}", "1 1M 1M");
        var before = UsedBytes();

        var clone = await spm.AskAsync(CloneRequest("raw"));

        Assert.True(UsedBytes() - before < OverheadBytes);
        Qemu.AreEqual(source, share.FileOf(clone.Volume));
        await spm.StopAsync();
    }

    [Theory, InlineData("raw"), InlineData("cow")]
    public async Task After_a_refused_call_the_rest_is_copied(string format)
    {
        using var share = await MountAsync("btrfs");
        var calls = 0;
        var spm = await share.LeadAsync(around: inner => new SteppedShare(inner, StepAsync) { OffloadsCopies = true });
        var source = share.FileOf((await spm.CreateAsync(format: "raw", alias: "disk")).Volume);
        Write(source, "raw", $"1 0 {DataBytes}", "0 33M 1M", "2 50M 1M");

        var clone = share.FileOf((await spm.AskAsync(CloneRequest(format))).Volume);

        Assert.Equal(2, calls);
        AssertSame(source, clone, format);
        await spm.StopAsync();

        Task StepAsync(int number, string what, Func<Task> step) => IsCopy(what) && ++calls == 2 ? Task.CompletedTask : step();
    }

    [Fact]
    public async Task R13_the_fence_is_checked_before_each_call()
    {
        using var share = await MountAsync("btrfs");
        var calls = 0;
        var spm = await share.LeadAsync(
            around: inner => new SteppedShare(inner, StepAsync) { OffloadsCopies = true }, holds: () => calls == 0);
        Write(share.FileOf((await spm.CreateAsync(format: "raw", alias: "disk")).Volume), "raw", $"1 0 {DataBytes}");

        var refusal = await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(CloneRequest("cow")));

        Assert.Equal((RefusalCode.NotLeader, 1), (refusal.Code, calls));
        Assert.Equal("disk", Assert.Single(await share.ListAsync()).Alias);

        Task StepAsync(int number, string what, Func<Task> step)
        {
            calls += IsCopy(what) ? 1 : 0;
            return step();
        }
    }

    public void Dispose()
    {
        while (Tool.Try("umount", "-l", mounted).Code == 0)
        {
        }
        Directory.Delete(mounted);
    }

    /// <summary>Clones the disk to both formats, and then writes to each clone and to the source as their guests would.</summary>
    async Task CloneAndWriteAsync(TestShare share, Spm spm, string source, string sourceFormat)
    {
        List<(string File, string Format)> clones = [];
        foreach (var format in (string[])["raw", "cow"])
        {
            var before = UsedBytes();
            var clone = share.FileOf((await spm.AskAsync(CloneRequest(format))).Volume);
            var grownBytes = UsedBytes() - before;
            Assert.True(grownBytes < OverheadBytes, $"the {format} clone took {grownBytes} bytes");
            AssertSame(source, clone, format);
            clones.Add((clone, format));
        }

        // The second write allocates a cluster.
        string[] writes = ["8 100k 1M", $"8 {DataBytes + 4 * MiB} 4k"];
        clones.ForEach(clone => Write(clone.File, clone.Format, writes));
        Qemu.Reads(source, 1, "100k", "512k", NameOf(sourceFormat));
        Write(source, sourceFormat, writes);
        clones.ForEach(clone => AssertSame(source, clone.File, clone.Format));
        Write(source, sourceFormat, "9 10M 1M");
        clones.ForEach(clone => Qemu.Reads(clone.File, 1, "10M", "1M", NameOf(clone.Format)));
    }

    /// <returns>The new top volume, whose image has these options.</returns>
    static async Task<string> SnapshotAsync(TestShare share, Spm spm, string parent, string parentFormat, string options)
    {
        var top = await spm.AskAsync(new VolumeChange.CreateSnapshot($"of-{parent[..8]}") { Volume = "disk" });
        Qemu.Run("qemu-img", "create", "-q", "-f", "qcow2", "-o", options, "-b", parent, "-F", parentFormat, share.FileOf(top.Volume));
        return top.Volume;
    }

    /// <summary>The new file system covers the tmpfs that holds its image.</summary>
    Task<TestShare> MountAsync(string fileSystem, params string[] options)
    {
        var image = $"{mounted}/image";
        Tool.Needs($"mkfs.{fileSystem}");
        Tool.Run("truncate", "-s", "1G", image);
        Tool.Run($"mkfs.{fileSystem}", ["-q", .. options, image]);
        var (code, _, errors) = Tool.Try("mount", "-o", "loop", image, mounted);
        Assert.SkipUnless(code == 0, $"{fileSystem}: this machine cannot mount it ({errors.Trim()}); load its kernel module");
        return TestShare.CreateAsync(mounted);
    }

    long UsedBytes()
    {
        Tool.Run("sync", "-f", mounted);
        var drive = new DriveInfo(mounted);
        return drive.TotalSize - drive.TotalFreeSpace;
    }

    static CreateVolumeRequest CloneRequest(string format) => new($"{Guid.NewGuid()}", null, 0, format, null, Source: "disk");

    /// <param name="writes">Each is a byte value, an offset and a length.</param>
    static void Write(string file, string format, params string[] writes) =>
        Qemu.Run("qemu-io", ["-f", NameOf(format), .. writes.SelectMany(write => (string[])["-c", $"write -P {write}"]), file]);

    static void AssertSame(string source, string clone, string format)
    {
        Qemu.AreEqual(source, clone);
        if (format == "cow")
        {
            Qemu.IsClean(clone);
        }
    }

    static string NameOf(string format) => format == "cow" ? "qcow2" : format;

    static bool IsCopy(string step) => step.StartsWith("offload ", StringComparison.Ordinal);
}
