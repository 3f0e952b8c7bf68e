using OvirtSpm.Contracts;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Files.Tests;

/// A file system of its own that is full, or may only be read.
[Trait("suite", "local")]
public sealed class FullShareTests : IDisposable
{
    const long MiB = 1 << 20;
    readonly string mounted = Directory.CreateTempSubdirectory("spm-mount-").FullName;

    public FullShareTests()
    {
        var (code, _, errors) = Tool.Try("mount", "-t", "tmpfs", "-o", "size=64M", "spm-test", mounted);
        Assert.SkipUnless(code == 0, $"mount: a small file system cannot be mounted here ({errors.Trim()}); run the tests as root");
    }

    [Fact]
    public async Task A_full_file_system_refuses_what_is_new_and_keeps_what_is_there()
    {
        using var share = await TestShare.CreateAsync(mounted);
        var spm = await share.LeadAsync();
        var disk = await spm.CreateAsync(alias: "disk");
        Qemu.Write(share.FileOf(disk.Volume), 1, "0", "1M");
        var (outside, space) = (Path.Combine(Path.GetTempPath(), $"spm-outside-{Guid.NewGuid():N}"), await spm.Domain.Share.SpaceAsync());
        try
        {
            Assert.Equal(RefusalCode.NoSpace, (await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 128 * MiB, "raw", null, Preallocate: true)))).Code);

            using (var filler = File.OpenHandle(Path.Combine(mounted, "fill"), FileMode.CreateNew, FileAccess.Write))
            {
                Assert.Throws<IOException>(() => RandomAccess.Write(filler, new byte[64 * MiB], 0));
            }
            Assert.Equal(RefusalCode.NoSpace, (await Assert.ThrowsAsync<Refusal>(() => spm.CreateAsync(parent: "disk"))).Code);
            Assert.Null(spm.Term.Fence.ClosedBecause);

            File.Delete(Path.Combine(mounted, "fill"));

            // How much comes is known only when it has come.
            using (var file = File.Create(outside))
            {
                file.SetLength(space.FreeBytes + (8 * MiB));
                file.Write([.. Enumerable.Repeat((byte)7, (int)(space.FreeBytes + (4 * MiB)))]);
            }
            using (var source = await ImageSource.OpenAsync(outside, DiskFormat.Raw, ImageFile.Open(outside)))
            {
                await Assert.ThrowsAsync<Refusal>(() => spm.Pool.ImportVolumeAsync(
                    new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", null), source, new Progress<double>(), CancellationToken.None));
            }
            await spm.Term.WhenTidyAsync();
            Assert.Empty(Directory.EnumerateFileSystemEntries(share.At("dom_md/spm.d/1")));

            // What gives space back works.
            Assert.Equal("disk", Assert.Single(await share.ListAsync()).Alias);
            Qemu.IsClean(share.FileOf(disk.Volume));
            Qemu.Reads(share.FileOf(disk.Volume), 1, "0", "1M");
            await spm.AskAsync(new DeleteVolumeRequest("disk"));
        }
        finally
        {
            File.Delete(outside);
            await spm.StopAsync();
        }
    }

    [Fact]
    public async Task An_upload_is_rolled_back_when_it_reaches_the_reserve()
    {
        using var share = await TestShare.CreateAsync(mounted);
        var spm = await share.LeadAsync();
        var free = (await spm.Domain.Share.SpaceAsync()).FreeBytes;
        await spm.AskAsync(new SpaceRequest(ReserveMib: free / MiB - 6));
        var upload = new Upload(32 * MiB, TimeSpan.FromHours(1), TimeProvider.System);
        var importing = spm.Pool.UploadVolumeAsync(new($"{Guid.NewGuid()}", null, 0, "cow", null), upload, new Progress<double>(), default);
        await await Task.WhenAny(upload.Opened, importing);

        await upload.WriteAsync(0, Enumerable.Repeat((byte)7, 8 << 20).ToArray(), default);

        var refused = await Assert.ThrowsAsync<Refusal>(() => importing.WaitAsync(Hang.Limit));
        Assert.Contains("reserved for running guests", refused.Message, StringComparison.Ordinal);
        Assert.Empty(await share.ListAsync());
        await spm.StopAsync();
    }

    [Fact]
    public async Task R46_an_import_takes_the_margin_only_while_no_guest_runs()
    {
        using var share = await TestShare.CreateAsync(mounted);
        var spm = await share.LeadAsync();
        var disk = await spm.CreateAsync(alias: "disk");
        await spm.CreateAsync(alias: "stopped");
        var guest = new VolumeUser(Guid.Parse(disk.Volume), HostId: 2, VolumeUse.Write, Generation: 1, Owner: "other");
        await spm.Uses.PutAsync(guest);
        // The margin is 3 MiB, and the import would leave 2 MiB.
        File.WriteAllBytes(Path.Combine(mounted, "fill"), new byte[(await spm.Domain.Share.SpaceAsync()).FreeBytes - (10 * MiB)]);
        async Task ImportAsync()
        {
            var upload = new Upload(8 * MiB, TimeSpan.FromHours(1), TimeProvider.System);
            var request = new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "raw", null);
            var importing = spm.Pool.UploadVolumeAsync(request, upload, new Progress<double>(), default);
            await await Task.WhenAny(upload.Opened, importing);
            await Record.ExceptionAsync(async () =>
            {
                await upload.WriteAsync(0, Enumerable.Repeat((byte)7, 8 << 20).ToArray(), default);
                upload.Finish();
            });
            await importing.WaitAsync(Hang.Limit);
        }
        var preallocated = new CreateVolumeRequest($"{Guid.NewGuid()}", null, 8 * MiB, "raw", null, Preallocate: true);
        var free = (await spm.Domain.Share.SpaceAsync()).FreeBytes - (MiB / 2);

        Assert.Contains("--reserve 1M", (await Assert.ThrowsAsync<Refusal>(ImportAsync)).Message, StringComparison.Ordinal);
        // The refusal does not wait until the file system has freed what the import had written.
        using var limit = new CancellationTokenSource(Hang.Limit);
        while ((await spm.Domain.Share.SpaceAsync()).FreeBytes < free)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20), limit.Token);
        }
        var refused = await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(preallocated));
        Assert.Contains("--reserve 1M", refused.Message, StringComparison.Ordinal);

        await spm.Uses.RemoveAsync(guest);
        await ImportAsync();
        await spm.Uses.PutAsync(guest);
        await spm.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "stopped" });
        await spm.StopAsync();
    }

    [Theory, InlineData("tmpfs"), InlineData("ext4")]
    public async Task F4_deletions_and_takeovers_work_although_another_program_takes_every_free_block(string fileSystem)
    {
        if (fileSystem == "ext4")
        {
            // The new file system covers the tmpfs that holds its image.
            Tool.Run("mkfs.ext4", "-q", "-m0", "-b4096", $"{mounted}/image", "60M");
            Tool.Run("mount", "-o", "loop", $"{mounted}/image", mounted);
        }
        using var share = await TestShare.CreateAsync(mounted);
        var spm = await share.LeadAsync();
        foreach (var disk in (string[])["a", "b", "c"])
        {
            await spm.CreateAsync(alias: disk);
            // More layers than the reserve has spares.
            for (var day = 1; day <= (disk == "a" ? 20 : 1); day++)
            {
                await spm.AskAsync(new VolumeChange.CreateSnapshot($"day{day}") { Volume = disk });
            }
        }

        foreach (var (epoch, disk) in new[] { (2ul, "a"), (3ul, "b") })
        {
            await spm.StopAsync();
            spm.Domain.Dispose();
            spm = await share.LeadAsync(epoch, inner => new SteppedShare(inner, (_, _, step) => FillAndRunAsync(step)));
            // Other changes use the reserve too, but never all of it.
            while (await Record.ExceptionAsync(() => spm.AskAsync(new VolumeChange.Rename("c") { Volume = "c" })) is null)
            {
                Assert.Null(spm.Term.Fence.ClosedBecause);
            }
            await spm.AskAsync(new DeleteVolumeRequest(disk) { WithSnapshots = true });
        }

        Assert.Equal(["c", "c@day1"], (await share.ListAsync()).Select(volume => volume.Alias).Order());
        await spm.StopAsync();
    }

    [Fact]
    public async Task F4_a_snapshot_whose_merge_only_overwrites_is_deleted_in_a_full_file_system()
    {
        using var share = await TestShare.CreateAsync(mounted);
        var spm = await share.LeadAsync();
        var disk = await spm.CreateAsync(alias: "disk");
        Qemu.Write(share.FileOf(disk.Volume), 1, "0", "4M");
        var top = await spm.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "disk" });
        Qemu.Write(share.FileOf(top.Volume), 2, "0", "4M");

        await FillAndRunAsync(() => spm.AskAsync(new VolumeChange.DeleteSnapshot("monday") { Volume = "disk" }));

        Qemu.Reads(share.FileOf(Assert.Single(await share.ListAsync()).Volume), 2, "0", "4M");
        await spm.StopAsync();
    }

    [Theory]
    [InlineData("0 64k", 2)]
    [InlineData("0 8M", 1)]
    [InlineData("7M 9M", 2)]
    public async Task In_a_full_file_system_a_merge_into_a_sparse_raw_volume_starts_only_if_it_can_overwrite(string written, int left)
    {
        using var share = await TestShare.CreateAsync(mounted);
        var spm = await share.LeadAsync();
        var disk = await spm.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", $"{Guid.NewGuid()}", 16 * MiB, "raw", "disk"));
        Tool.Run("qemu-io", "-f", "raw", "-c", $"write -P 1 {written}", share.FileOf(disk.Volume));
        var top = await spm.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "disk" });
        Qemu.Write(share.FileOf(top.Volume), 2, "0", "8M");
        Tool.Run("qemu-io", "-d", "unmap", "-c", "discard 8M 8M", share.FileOf(top.Volume));
        var before = File.ReadAllBytes(share.FileOf(disk.Volume));
        byte[] merged = [.. Enumerable.Repeat((byte)2, 8 << 20), .. new byte[8 << 20]];

        var failure = await Record.ExceptionAsync(
            () => FillAndRunAsync(() => spm.AskAsync(new VolumeChange.DeleteSnapshot("monday") { Volume = "disk" })));

        Assert.Equal(left, (await share.ListAsync()).Count);
        Assert.Equal(left == 2, failure is Refusal { Code: RefusalCode.NoSpace });
        Assert.True(File.ReadAllBytes(share.FileOf(disk.Volume)).SequenceEqual(left == 2 ? before : merged));
        await spm.StopAsync();
    }

    async Task FillAndRunAsync(Func<Task> step)
    {
        using (var filler = File.OpenHandle($"{mounted}/filler", FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite))
        {
            foreach (var bytes in (int[])[1 << 20, 4096])
            {
                while (Libc.fallocate((int)filler.DangerousGetHandle(), 0, RandomAccess.GetLength(filler), bytes) == 0)
                {
                }
            }
        }
        await step();
    }

    [Fact]
    public async Task One_that_may_only_be_read_is_read()
    {
        using var share = await TestShare.CreateAsync(mounted);
        var spm = await share.LeadAsync();
        await spm.CreateAsync(alias: "disk");
        await spm.StopAsync();
        spm.Domain.Dispose();
        var view = Directory.CreateTempSubdirectory("spm-view-").FullName;
        Tool.Run("mount", "--bind", mounted, view);
        try
        {
            Tool.Run("mount", "-o", "remount,bind,ro", view);
            var path = view + share.Path[mounted.Length..];
            await using (var reader = new ShareReader(new LinuxShare(path)))
            {
                Assert.Equal("disk", Assert.Single(await reader.AskAsync(new ListVolumesRequest())).Alias);
                Assert.True((await reader.AskAsync(new CheckDomainRequest())).Ok);
            }
            using var closed = new LinuxShare(path);
            Assert.Contains("ead-only", (await Assert.ThrowsAsync<Refusal>(() => FileDomain.OpenAsync(closed))).Message);
        }
        finally
        {
            Tool.Run("umount", "-l", view);
            Directory.Delete(view);
        }
    }

    public void Dispose()
    {
        while (Tool.Try("umount", "-l", mounted).Item1 == 0)
        {
        }
        Directory.Delete(mounted);
    }
}
