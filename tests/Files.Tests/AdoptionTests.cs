using OvirtSpm.Contracts;
using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Files.Tests;

/// `--adopt`: a file that is there already becomes a volume, and not one byte of it is copied.
[Trait("suite", "formats")]
public sealed class AdoptionTests : IAsyncLifetime
{
    const long MiB = 1 << 20;
    TestShare share = null!;
    Spm spm = null!;

    public async ValueTask InitializeAsync()
    {
        share = await TestShare.CreateAsync();
        Directory.CreateDirectory(share.Beside("free"));
        await File.WriteAllTextAsync(share.Beside("allowed"), $"# for people\n{share.Beside("free")}/\n");
        spm = await share.LeadAsync(around: _ => new LinuxShare(share.Path, share.Beside("allowed")));
    }

    public ValueTask DisposeAsync()
    {
        share.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("qcow2", "cow")]
    [InlineData("raw", "raw")]
    public async Task A_file_becomes_a_volume_as_it_is(string format, string asked)
    {
        var file = Image("disk", format);
        var inode = Tool.Run("stat", "-c", "%i", file);
        var request = new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, asked, "taken", Adopt: file);

        var made = await spm.AskAsync(request);

        Assert.Equal((32 * MiB, "taken"), (made.VirtualSizeBytes, made.Alias));
        Assert.Equal(inode, Tool.Run("stat", "-c", "%i", share.FileOf(made.Volume)));
        Assert.False(File.Exists(file));
        Qemu.Reads(share.FileOf(made.Volume), 5, "1M", "1M", format);
        Assert.Equal(made.Volume, (await spm.AskAsync(request)).Volume);
        Assert.Empty(Assert.Single(await share.ListAsync()).Problems);
        await spm.CreateAsync(parent: "taken");
    }

    [Fact]
    public async Task A_qcow2_file_with_wrong_reference_counts_is_refused_until_it_is_repaired()
    {
        var file = Image("disk", "qcow2");
        using (var handle = File.OpenHandle(file, access: FileAccess.Write))
        {
            // The refcount block is the third cluster, and the data begins in the sixth.
            RandomAccess.Write(handle, new byte[8], 2 * 65536 + 5 * sizeof(ushort));
        }
        var request = new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", "taken", Adopt: file);

        Assert.Contains($"'qemu-img check -f qcow2 -r all {file}'",
            (await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(request))).Message);

        Qemu.Run("qemu-img", "check", "-r", "all", file);
        Qemu.Reads(share.FileOf((await spm.AskAsync(request)).Volume), 5, "1M", "1M", "qcow2");
    }

    [Theory]
    [InlineData("other", "taken")]
    [InlineData("missing", "second")]
    public async Task The_uuid_of_a_volume_does_not_make_another_adoption_a_repetition(string name, string alias)
    {
        var other = Image("other", "raw");
        var request = new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "raw", "taken", Adopt: Image("disk", "raw"));
        await spm.AskAsync(request);

        var second = request with { Adopt = share.Beside($"free/{name}"), Alias = alias };

        Assert.Contains("already exists", (await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(second))).Message);
        Assert.Equal("1", Tool.Run("stat", "-c", "%h", other).Trim());
    }

    [Fact]
    public async Task A_repeated_request_removes_the_old_name_that_the_first_one_has_left()
    {
        var (file, id) = (Image("disk", "raw"), $"0.{Guid.NewGuid():N}.1");
        var request = new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "raw", "taken", Request: id, Adopt: file);
        Tool.Run("ln", share.FileOf((await spm.AskAsync(request)).Volume), file);

        await spm.AskAsync(request with { Volume = $"{Guid.NewGuid()}" });

        Assert.False(File.Exists(file));
    }

    [Fact]
    public async Task The_former_owner_loses_access_to_the_file()
    {
        var file = Image("disk", "raw");
        Tool.Run("chown", "65534:65534", file);

        var made = await spm.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "raw", "taken", Adopt: file));

        Assert.Equal(Tool.Run("stat", "-c", "%u:%g 660", share.Path), Tool.Run("stat", "-c", "%u:%g %a", share.FileOf(made.Volume)));
    }

    [Fact]
    public async Task What_may_not_be_taken_stays_as_it_is()
    {
        var (good, empty, outside) = (Image("good", "qcow2"), share.Beside("free/empty"), share.Beside("outside"));
        await File.WriteAllTextAsync(empty, "");
        File.Copy(good, outside);
        File.CreateSymbolicLink(share.Beside("free/link"), good);
        Directory.CreateSymbolicLink(share.Beside("free/folder"), share.Beside(""));
        Qemu.Run("qemu-img", "create", "-q", "-f", "qcow2", "-b", good, "-F", "qcow2", share.Beside("free/overlay"));
        Tool.Run("ln", Image("linked", "raw"), share.Beside("safety-copy"));
        var before = Tool.Run("find", share.Beside("free"), share.Path, "-printf", "%p %i %n %m %s %T@\n", "-name", "use", "-prune");

        foreach (var (path, format, size, why) in ((string, string, long, string)[])[
            ("free/good", "cow", 0, "absolute path"), (share.Beside("free/../outside"), "cow", 0, "absolute path"),
            (outside, "cow", 0, "not under any directory"),
            (share.Beside("free/link"), "cow", 0, "link"), (share.Beside("free/folder/outside"), "cow", 0, "link"),
            (share.Beside("free"), "cow", 0, "not under any directory"),
            (empty, "raw", 0, "empty"), (share.Beside("free/none"), "raw", 0, "does not exist"), (good, "raw", 0, "another image format"),
            (good, "cow", 64 * MiB, "was requested"),
            (share.Beside("free/overlay"), "cow", 0, "backing file"), (share.Beside("free/linked"), "raw", 0, "other hard links"),
        ])
        {
            var refusal = await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, size, format, null, Adopt: path)));
            Assert.Contains(why, refusal.Message);
        }
        using (var guest = Tool.Start("qemu-io", "-f", "qcow2", good))
        {
            guest.StandardInput.WriteLine("length");
            guest.StandardInput.Flush();
            Assert.NotNull(guest.StandardOutput.ReadLine());
            Assert.Contains("has it open", (await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", null, Adopt: good)))).Message);
            guest.StandardInput.Close();
            await guest.WaitForExitAsync();
        }
        Assert.Empty(await share.ListAsync());
        Assert.Empty(Directory.EnumerateFileSystemEntries(share.At("dom_md/spm.d/1")));
        Assert.Equal(before.Split('\n').Where(line => line.Contains("/free/", StringComparison.Ordinal)), Tool.Run("find", share.Beside("free"), "-printf", "%p %i %n %m %s %T@\n").Split('\n').Where(line => line.Contains("/free/", StringComparison.Ordinal)));
    }

    string Image(string name, string format)
    {
        var file = share.Beside($"free/{name}");
        Qemu.Run("qemu-img", "create", "-q", "-f", format, file, "32M");
        Qemu.Write(file, 5, "1M", "1M", format);
        return file;
    }
}
