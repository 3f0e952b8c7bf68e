using OvirtSpm.Contracts;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Files.Tests;

/// Every verb on real files, and what QEMU's own programs say of the result.
[Trait("suite", "formats")]
public sealed class VerbTests
{
    const long MiB = 1 << 20;

    [Fact]
    public async Task A_new_disk_is_an_image_that_QEMU_opens()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var made = await spm.CreateAsync(alias: "web");

        var file = share.FileOf(made.Volume);
        Qemu.IsClean(file);
        Assert.Equal(64 * MiB, Qemu.SizeOf(file));
        Assert.Equal("-rw-rw----", Tool.Run("stat", "-c", "%A", file).Trim());
        Assert.Equal(MiB, new FileInfo(file + ".lease").Length);
        var listed = Assert.Single(await share.ListAsync());
        Assert.Equal((made.Volume, "web", "ready"), (listed.Volume, listed.Alias, listed.State));
        Assert.Empty(Directory.EnumerateFileSystemEntries(share.At("dom_md/spm.d/1")));
        Assert.Empty(await share.GarbageAsync());
    }

    [Fact]
    public async Task A_unique_alias_is_refused_to_a_second_volume_but_not_to_a_repeated_request()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var request = new CreateVolumeRequest($"{Guid.NewGuid()}", null, 8 * MiB, "raw", "db", Unique: true);
        await spm.AskAsync(request);

        var refused = await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(request with { Volume = $"{Guid.NewGuid()}" }));
        Assert.Equal((RefusalCode.Conflict, "ALIAS_IN_USE"), (refused.Code, refused.Reason));
        Assert.Equal(request.Volume, (await spm.AskAsync(request)).Volume);
    }

    [Fact]
    public async Task A_disk_is_deleted_with_its_snapshots_and_its_template_stays()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var template = await spm.CreateAsync();
        await spm.AskAsync(new VolumeChange.MakeTemplate { Volume = template.Volume });
        await spm.CreateAsync(template.Volume, alias: "db");
        await spm.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "db" });
        await spm.AskAsync(new VolumeChange.CreateSnapshot("tuesday") { Volume = "db" });

        await spm.AskAsync(new DeleteVolumeRequest("db", Wipe: true, WithSnapshots: true));
        Assert.Equal(template.Volume, Assert.Single(await share.ListAsync()).Volume);
        Assert.Empty(await share.GarbageAsync());
    }

    [Fact]
    public async Task A_raw_disk_is_sparse_and_takes_its_space_when_asked_to()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var thin = await spm.CreateAsync(format: "raw");
        var whole = await spm.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 8 * MiB, "raw", null, Preallocate: true));

        Assert.Equal(64 * MiB, new FileInfo(share.FileOf(thin.Volume)).Length);
        Assert.True(thin.AllocatedBytes < MiB, $"{thin.AllocatedBytes}");
        Assert.Equal(8 * MiB, new FileInfo(share.FileOf(whole.Volume)).Length);
        Assert.True(whole.AllocatedBytes >= 8 * MiB, $"{whole.AllocatedBytes}");
        Assert.Equal(("sparse", "preallocated"), (thin.Allocation, whole.Allocation));
    }

    [Fact]
    public async Task A_preallocated_qcow2_has_its_space_too()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var whole = await spm.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 8 * MiB, "cow", null, Preallocate: true));

        Assert.True(whole.AllocatedBytes >= 8 * MiB, $"{whole.AllocatedBytes}");
        Qemu.IsClean(share.FileOf(whole.Volume));
        Qemu.Write(share.FileOf(whole.Volume), 7, "0", "8M");
        Qemu.IsClean(share.FileOf(whole.Volume));
    }

    [Fact]
    public async Task A_snapshot_keeps_what_was_and_QEMU_finds_its_parent()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var disk = await spm.CreateAsync();
        Qemu.Write(share.FileOf(disk.Volume), 1, "0", "1M");
        var top = await spm.CreateAsync(parent: disk.Volume);
        Qemu.Write(share.FileOf(top.Volume), 2, "512k", "1M");

        Assert.Equal([top.Volume, disk.Volume], Qemu.Chain(share.FileOf(top.Volume)));
        Assert.Equal(disk.Image, top.Image);
        Qemu.Reads(share.FileOf(disk.Volume), 1, "0", "1M");
        Qemu.Reads(share.FileOf(top.Volume), 1, "0", "512k");
        Qemu.Reads(share.FileOf(top.Volume), 2, "512k", "1M");
        Assert.Contains("VOLTYPE=INTERNAL", await File.ReadAllTextAsync(share.FileOf(disk.Volume) + ".meta"));
    }

    [Theory]
    [InlineData("cow")]
    [InlineData("raw")]
    public async Task A_merge_leaves_one_image_that_reads_as_the_chain_did(string format)
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var (disk, middle, top) = await ChainAsync(share, spm, format);
        var before = share.Beside("before");
        Qemu.Run("qemu-img", "convert", "-O", "raw", share.FileOf(top), before);

        var below = await spm.AskAsync(new VolumeChange.Merge { Volume = middle });
        Assert.Equal(disk, below.Volume);
        Assert.Equal([top, disk], Qemu.Chain(share.FileOf(top)));
        Qemu.AreEqual(share.FileOf(top), before);

        await spm.AskAsync(new VolumeChange.Merge { Volume = top });
        Assert.Equal(disk, Assert.Single(await share.ListAsync()).Volume);
        Qemu.AreEqual(share.FileOf(disk), before);
        Assert.Equal([disk, disk + ".lease", disk + ".meta"], Directory.EnumerateFiles(Path.GetDirectoryName(share.FileOf(disk))!).Select(file => Path.GetFileName(file)!).Order(StringComparer.Ordinal));
        Assert.Contains("VOLTYPE=LEAF", await File.ReadAllTextAsync(share.FileOf(disk) + ".meta"));
    }

    [Fact]
    public async Task A_collapse_writes_the_whole_chain_into_its_base()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var (disk, _, top) = await ChainAsync(share, spm, "cow");
        var before = share.Beside("before");
        Qemu.Run("qemu-img", "convert", "-O", "raw", share.FileOf(top), before);

        await spm.AskAsync(new VolumeChange.Collapse { Volume = top });

        Assert.Equal(disk, Assert.Single(await share.ListAsync()).Volume);
        Qemu.AreEqual(share.FileOf(disk), before);
        Qemu.IsClean(share.FileOf(disk));
    }

    /// The parent's disk is small, and what comes down is larger than all that the parent could ever have needed.
    [Fact]
    public async Task A_larger_disk_is_merged_into_a_smaller_one()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var disk = await spm.CreateAsync(size: MiB);
        var top = await spm.CreateAsync(parent: disk.Volume);
        await spm.AskAsync(new VolumeChange.Resize(3072 * MiB) { Volume = top.Volume });
        // Allocated by QEMU and not written: a qcow2 of 1.3 GiB that takes no space.
        Qemu.Run("qemu-io", "-f", "qcow2", "-c", "write -P 5 0 64k", "-c", "write -P 6 3071M 1M", share.FileOf(top.Volume));

        await spm.AskAsync(new VolumeChange.Merge { Volume = top.Volume });

        Qemu.IsClean(share.FileOf(disk.Volume));
        Assert.Equal(3072 * MiB, Qemu.SizeOf(share.FileOf(disk.Volume)));
        Qemu.Reads(share.FileOf(disk.Volume), 6, "3071M", "1M");
    }

    [Fact]
    public async Task A_disk_becomes_larger_and_is_never_made_smaller()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var (cow, raw) = (await spm.CreateAsync(), await spm.CreateAsync(format: "raw"));
        Qemu.Write(share.FileOf(cow.Volume), 3, "63M", "1M");

        Assert.Equal(256 * MiB, (await spm.AskAsync(new VolumeChange.Resize(256 * MiB) { Volume = cow.Volume })).VirtualSizeBytes);
        Assert.Equal(256 * MiB, Qemu.SizeOf(share.FileOf(cow.Volume)));
        Qemu.Reads(share.FileOf(cow.Volume), 3, "63M", "1M");
        Assert.Equal(RefusalCode.Conflict, (await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(new VolumeChange.Resize(MiB) { Volume = cow.Volume }))).Code);

        await spm.AskAsync(new ExtendVolumeRequest(128 * MiB, null, null, null) { Volume = raw.Volume });
        Assert.Equal(128 * MiB, new FileInfo(share.FileOf(raw.Volume)).Length);
        Assert.Equal(128 * MiB, (await share.ListAsync()).Single(volume => volume.Volume == raw.Volume).VirtualSizeBytes);
    }

    [Fact]
    public async Task What_is_said_of_a_volume_changes_with_its_text_alone()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var made = await spm.CreateAsync(alias: "old");
        var before = await File.ReadAllBytesAsync(share.FileOf(made.Volume));

        await spm.AskAsync(new VolumeChange.Rename("neü") { Volume = "old" });
        await spm.AskAsync(new VolumeChange.Set(Legality: "illegal", NextGeneration: true) { Volume = made.Volume });

        var now = Assert.Single(await share.ListAsync());
        Assert.Equal(("neü", "ILLEGAL", made.Generation + 1), (now.Alias, now.Legality?.ToUpperInvariant(), now.Generation));
        Assert.Equal(before, await File.ReadAllBytesAsync(share.FileOf(made.Volume)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_deleted_disk_leaves_nothing_and_takes_no_space_to_wipe(bool wipe)
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var (cow, raw) = (await spm.CreateAsync(size: 1L << 40), await spm.CreateAsync(size: 1L << 40, format: "raw"));
        Qemu.Write(share.FileOf(cow.Volume), 3, "900G", "1M");
        Qemu.Write(share.FileOf(raw.Volume), 3, "900G", "1M", "raw");
        var (images, secret) = (new List<string>(), new List<string>());
        foreach (var volume in (string[])[cow.Volume, raw.Volume])
        {
            // Another name of the same file shows what became of its content.
            File.CreateSymbolicLink(share.Beside($"{images.Count}.link"), share.FileOf(volume));
            Tool.Run("ln", share.FileOf(volume), share.Beside($"{images.Count}.kept"));
            secret.Add(share.Beside($"{images.Count}.kept"));
            images.Add(Path.GetDirectoryName(share.FileOf(volume))!);
            await spm.AskAsync(new DeleteVolumeRequest(volume, Wipe: wipe));
        }
        await spm.StopAsync();

        Assert.Empty(await share.ListAsync());
        Assert.All(images, folder => Assert.False(Directory.Exists(folder)));
        Assert.Empty(Directory.EnumerateFileSystemEntries(share.At("dom_md/spm.d/1")));
        foreach (var file in secret)
        {
            var blocks = long.Parse(Tool.Run("stat", "-c", "%b", file)) * 512;
            Assert.True(blocks < 8 * MiB, $"{file} takes {blocks} bytes");
            Assert.Equal(wipe, Tool.Try("grep", "-q", "-a", "-m1", "\x03\x03\x03\x03\x03\x03\x03\x03", DataOf(file, share)).Code != 0);
        }
    }

    [Fact]
    public async Task A_template_is_in_the_folder_of_each_disk_made_from_it()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var template = await spm.CreateAsync(alias: "debian");
        Qemu.Write(share.FileOf(template.Volume), 9, "0", "1M");
        await spm.AskAsync(new VolumeChange.MakeTemplate { Volume = "debian" });
        var (one, two) = (await spm.CreateAsync(parent: "debian"), await spm.CreateAsync(parent: "debian"));

        foreach (var made in (VolumeReply[])[one, two])
        {
            Assert.NotEqual(template.Image, made.Image);
            Assert.Equal([made.Volume, template.Volume], Qemu.Chain(share.At($"images/{made.Image}/{made.Volume}")));
            Qemu.Reads(share.At($"images/{made.Image}/{made.Volume}"), 9, "0", "1M");
        }
        Assert.Equal("3", Tool.Run("stat", "-c", "%h", share.At($"images/{template.Image}/{template.Volume}")).Trim());
        Assert.Equal(3, (await share.ListAsync()).Count);
        Assert.Equal(RefusalCode.Conflict, (await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(new DeleteVolumeRequest("debian")))).Code);

        await spm.AskAsync(new VolumeChange.Rename("debian 13") { Volume = "debian" });
        Assert.Equal("debian 13", (await share.ListAsync()).Single(volume => volume.Volume == template.Volume).Alias);
        await spm.AskAsync(new DeleteVolumeRequest(one.Volume));
        await spm.AskAsync(new DeleteVolumeRequest(two.Volume));
        await spm.AskAsync(new DeleteVolumeRequest("debian 13"));
        await spm.StopAsync();
        Assert.Empty(Directory.EnumerateFileSystemEntries(share.At("images")));
    }

    [Fact]
    public async Task A_disk_comes_in_and_goes_out_as_it_was()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var (outside, back) = (share.Beside("outside.vmdk"), share.Beside("back.qcow2"));
        Qemu.Run("qemu-img", "create", "-q", "-f", "vmdk", outside, "32M");
        Qemu.Write(outside, 4, "5M", "3M", "vmdk");

        using (var source = await ImageSource.OpenAsync(outside, DiskFormat.Vmdk, ImageFile.Open(outside)))
        {
            await spm.Pool.ImportVolumeAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", "in"), source, new Progress<double>(), CancellationToken.None);
        }
        var made = Assert.Single(await share.ListAsync());
        Qemu.AreEqual(outside, share.FileOf(made.Volume));
        var copy = await spm.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "raw", null, Source: "in"));
        Qemu.Run("qemu-img", "compare", "-q", "-U", "-F", "raw", outside, share.FileOf(copy.Volume));

        var needs = await spm.AskAsync(new MeasureVolumeRequest("in"));
        Assert.Equal(32 * MiB, needs.VirtualSizeBytes);
        await spm.Pool.ExportVolumeAsync("in", back, DiskFormat.Qcow2, new Progress<double>(), CancellationToken.None);
        Qemu.AreEqual(outside, back);
    }

    [Fact]
    public async Task Reducing_gives_back_only_what_is_behind_the_last_cluster()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var disk = await spm.CreateAsync();
        Qemu.Write(share.FileOf(disk.Volume), 8, "0", "20M");
        File.AppendAllBytes(share.FileOf(disk.Volume), new byte[100 << 20]);
        await spm.AskAsync(new VolumeChange.Reduce { Volume = disk.Volume });
        // A leaf keeps room to grow: here all that a disk of 64 MiB can need.
        Assert.Equal(71 << 20, new FileInfo(share.FileOf(disk.Volume)).Length);
        Qemu.IsClean(share.FileOf(disk.Volume));
        Qemu.Reads(share.FileOf(disk.Volume), 8, "0", "20M");
    }

    /// <summary>A base, a volume above it and one above that, each with something of its own.</summary>
    internal static async Task<(string Disk, string Middle, string Top)> ChainAsync(TestShare share, Spm spm, string format)
    {
        var disk = await spm.CreateAsync(format: format);
        Qemu.Write(share.FileOf(disk.Volume), 1, "0", "2M", format == "cow" ? "qcow2" : "raw");
        var middle = await spm.CreateAsync(parent: disk.Volume);
        Qemu.Write(share.FileOf(middle.Volume), 2, "1M", "2M");
        var top = await spm.CreateAsync(parent: middle.Volume);
        Qemu.Write(share.FileOf(top.Volume), 3, "2M", "2M");
        return (disk.Volume, middle.Volume, top.Volume);
    }

    /// <summary>What is allocated of a sparse file, without its holes.</summary>
    static string DataOf(string file, TestShare share)
    {
        var packed = share.Beside(Path.GetFileName(file) + ".tar");
        Tool.Run("tar", "-S", "-cf", packed, "-C", Path.GetDirectoryName(file)!, Path.GetFileName(file));
        return packed;
    }

    [Fact]
    public async Task Abandoning_an_operation_that_has_already_ended_succeeds()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var end = new LiveStep.End(LiveEnding.Abandoned) { Task = "3-813697b88c2f949c" };

        Assert.Equal(end.Task, (await spm.AskAsync(end)).Task);
    }
}
