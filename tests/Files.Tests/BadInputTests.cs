using System.Text;
using OvirtSpm.Contracts;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Files.Tests;

/// What people, other programs and half a backup leave in a domain's directory: it shows, is served to nobody, and the rest works.
public sealed class BadInputTests
{
    const long MiB = 1 << 20;

    static readonly Dictionary<string, Action<string>> damages = new()
    {
        ["missing"] = File.Delete,
        ["empty"] = text => File.WriteAllText(text, ""),
        ["cut off"] = text => File.WriteAllText(text, File.ReadAllText(text)[..60]),
        ["without an end"] = text => File.WriteAllText(text, File.ReadAllText(text).Replace("EOF\n", "", StringComparison.Ordinal)),
        ["too long"] = text => File.AppendAllText(text, new string('#', 70_000)),
        ["not UTF-8"] = text => File.WriteAllBytes(text, [.. Encoding.Latin1.GetBytes(File.ReadAllText(text).Replace("DESCRIPTION=", "DESCRIPTION=\u00FC", StringComparison.Ordinal))]),
        ["another image's"] = text => File.WriteAllText(text, File.ReadAllText(text).Replace("IMAGE=", "IMAGE=99999999-0000-4000-8000-000000000001\nOLD=", StringComparison.Ordinal)),
        ["another domain's"] = text => File.WriteAllText(text, File.ReadAllText(text).Replace($"DOMAIN={TestShare.Uuid}", "DOMAIN=99999999-0000-4000-8000-000000000001", StringComparison.Ordinal)),
        ["a link"] = text => Replace(text, () => File.CreateSymbolicLink(text, "/etc/passwd")),
        ["a pipe"] = text => Replace(text, () => Tool.Run("mkfifo", text)),
        ["a folder"] = text => Replace(text, () => Directory.CreateDirectory(text)),
    };

    public static TheoryData<string> Texts => [.. damages.Keys];

    /// The damaged one is a snapshot: only its own text says whose.
    [Theory]
    [MemberData(nameof(Texts))]
    public async Task A_volume_without_a_valid_text_is_served_to_nobody_and_keeps_its_parent(string damage)
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        var first = await share.LeadAsync(1, cells: true);
        var (other, disk) = (await first.CreateAsync(alias: "other"), await first.CreateAsync());
        var top = await first.CreateAsync(parent: disk.Volume);
        await first.StopAsync();
        first.Domain.Dispose();
        damages[damage](share.FileOf(top.Volume) + ".meta");

        var spm = await share.LeadAsync(2, cells: true);
        await spm.Pool.RecoverOnceAsync();
        var listed = (await share.ListAsync()).ToDictionary(volume => volume.Volume);
        Assert.Equal(3, listed.Count);
        Assert.NotEmpty(listed[top.Volume].Problems);
        Assert.NotEqual("ready", listed[top.Volume].State);
        Assert.Equal("ready", listed[other.Volume].State);

        foreach (var refused in (Func<Task>[])[
            () => spm.CreateAsync(parent: top.Volume), () => spm.AskAsync(new VolumeChange.Merge { Volume = top.Volume }), () => spm.AskAsync(new VolumeChange.Resize(128 * MiB) { Volume = top.Volume }),
            () => spm.AskAsync(new VolumeChange.MakeTemplate { Volume = top.Volume }), () => spm.CreateAsync(volume: top.Volume),
            // Whatever would change or remove what the damaged one is based on.
            () => spm.AskAsync(new DeleteVolumeRequest(disk.Volume)), () => spm.AskAsync(new VolumeChange.Resize(128 * MiB) { Volume = disk.Volume }),
            () => spm.AskAsync(new VolumeChange.MakeTemplate { Volume = disk.Volume }),
        ])
        {
            Assert.Equal(RefusalCode.Conflict, (await Assert.ThrowsAsync<Refusal>(refused)).Code);
        }
        await spm.AskAsync(new GarbageRequest(Collect: true));
        Assert.True(File.Exists(share.FileOf(top.Volume)));
        await spm.CreateAsync(parent: "other");

        await spm.AskAsync(new DeleteVolumeRequest(top.Volume));
        await spm.AskAsync(new DeleteVolumeRequest(disk.Volume));
        await spm.StopAsync();
        Assert.Equal(2, (await share.ListAsync()).Count);
    }

    [Theory]
    [InlineData("a link")]
    [InlineData("a pipe")]
    [InlineData("a folder")]
    [InlineData("missing")]
    public async Task What_is_no_file_is_no_disk(string kind)
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        var spm = await share.LeadAsync(1, cells: true);
        var (other, bad) = (await spm.CreateAsync(), await spm.CreateAsync());
        var outside = share.Beside("outside");
        await File.WriteAllTextAsync(outside, "somebody's");
        var file = share.FileOf(bad.Volume);
        Replace(file, kind switch
        {
            "a link" => () => File.CreateSymbolicLink(file, outside),
            "a pipe" => () => Tool.Run("mkfifo", file),
            "a folder" => () => File.WriteAllText(Path.Combine(Directory.CreateDirectory(file).FullName, "kept"), "somebody's"),
            _ => () => { },
        });
        await spm.StopAsync();
        spm.Domain.Dispose();

        spm = await share.LeadAsync(2, cells: true);
        var listed = (await share.ListAsync()).ToDictionary(volume => volume.Volume);
        Assert.NotEmpty(listed[bad.Volume].Problems);
        Assert.Empty(listed[other.Volume].Problems);
        await Assert.ThrowsAsync<Refusal>(() => spm.CreateAsync(parent: bad.Volume));
        await using (var reader = new ShareReader(new LinuxShare(share.Path)))
        {
            Assert.False((await reader.AskAsync(new CheckDomainRequest())).Ok);
        }
        await spm.AskAsync(new DeleteVolumeRequest(bad.Volume));
        await spm.StopAsync();
        Assert.Equal(other.Volume, Assert.Single(await share.ListAsync(), volume => volume.State == "ready").Volume);
        Assert.Equal("somebody's", await File.ReadAllTextAsync(outside));
        Assert.Equal(kind == "a folder", File.Exists(Path.Combine(file, "kept")));
    }

    [Fact]
    public async Task Parents_that_lead_in_a_circle_are_told_and_nothing_hangs()
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        var spm = await share.LeadAsync(1, cells: true);
        var disk = await spm.CreateAsync();
        var top = await spm.CreateAsync(parent: disk.Volume);
        await spm.StopAsync();
        spm.Domain.Dispose();
        var text = share.FileOf(disk.Volume) + ".meta";
        await File.WriteAllTextAsync(text, (await File.ReadAllTextAsync(text)).Replace($"PUUID={Guid.Empty}", $"PUUID={top.Volume}", StringComparison.Ordinal));

        spm = await share.LeadAsync(2, cells: true);
        Assert.All(await share.ListAsync(), volume => Assert.Contains("loops back to", string.Join(' ', volume.Problems)));
        await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(new VolumeChange.Merge { Volume = top.Volume }));
        await Assert.ThrowsAsync<Refusal>(() => spm.AskAsync(new DeleteVolumeRequest(disk.Volume)));
        await spm.StopAsync();
    }

    /// A folder copied by hand: what is written for one disk must not reach the other.
    [Fact]
    public async Task Two_disks_with_a_volume_of_one_uuid_are_left_alone()
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        var spm = await share.LeadAsync(1, cells: true);
        var disk = await spm.CreateAsync(alias: "twice");
        await spm.StopAsync();
        spm.Domain.Dispose();
        var second = share.At("images/99999999-0000-4000-8000-000000000001");
        Tool.Run("cp", "-a", Path.GetDirectoryName(share.FileOf(disk.Volume))!, second);
        var text = Path.Combine(second, disk.Volume + ".meta");
        await File.WriteAllTextAsync(text, (await File.ReadAllTextAsync(text)).Replace(disk.Image, "99999999-0000-4000-8000-000000000001", StringComparison.Ordinal));
        var before = DomainState.Names(share.At("images"));

        spm = await share.LeadAsync(2, cells: true);
        Assert.Contains("2 disks have a volume with this uuid", Assert.Single(Assert.Single(await share.ListAsync()).Problems));
        foreach (var refused in (Func<Task>[])[
            () => spm.AskAsync(new DeleteVolumeRequest("twice")), () => spm.AskAsync(new VolumeChange.Rename("once") { Volume = "twice" }),
            () => spm.AskAsync(new VolumeChange.Set(NextGeneration: true) { Volume = "twice" }), () => spm.CreateAsync(parent: "twice"),
        ])
        {
            await Assert.ThrowsAsync<Refusal>(refused);
        }
        await spm.StopAsync();
        Assert.Equal(before, DomainState.Names(share.At("images")));
    }

    [Fact]
    public async Task Files_of_others_are_named_and_never_removed()
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        var spm = await share.LeadAsync(1, cells: true);
        var disk = await spm.CreateAsync();
        string[] others = ["images/README", "images/lost+found/x", $"images/{disk.Image}/notes.txt", $"images/{Guid.NewGuid()}/{Guid.NewGuid()}", "images/.nfs0001", "dom_md/old"];
        foreach (var path in others)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(share.At(path))!);
            await File.WriteAllTextAsync(share.At(path), "somebody's");
        }
        Directory.CreateSymbolicLink(share.At($"images/{Guid.NewGuid()}"), "/etc");
        Assert.Equal(6, (await spm.AskAsync(new GarbageRequest(Collect: true))).Items.Count(item => !item.Collected));
        await spm.AskAsync(new DeleteVolumeRequest(disk.Volume));
        await spm.StopAsync();
        Assert.All(others, path => Assert.Equal("somebody's", File.ReadAllText(share.At(path))));
        Assert.True(File.Exists("/etc/passwd"));
    }

    [Theory]
    [InlineData("metadata", "DESCRIPTION=", "DESCRIPTION=changed", "checksum")]
    [InlineData("metadata", "VERSION=5", "VERSION=9", "metadata is not valid")]
    [InlineData("spm.conf", "SPM_IO_TIMEOUT=1", "SPM_IO_TIMEOUT=9", "checksum")]
    public async Task Texts_of_the_domain_that_were_changed_by_hand_are_not_believed(string file, string from, string to, string why)
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        await File.WriteAllTextAsync(share.At("dom_md/" + file), (await File.ReadAllTextAsync(share.At("dom_md/" + file))).Replace(from, to, StringComparison.Ordinal));
        Assert.Contains(why, (await Assert.ThrowsAsync<Refusal>(() => share.LeadAsync())).Message);
        Assert.Contains(why, (await Assert.ThrowsAsync<Refusal>(share.ListAsync)).Message);
    }

    [Theory]
    [InlineData("NFS", false)]
    [InlineData("LOCALFS", true)]
    public async Task A_share_whose_locks_stay_on_one_host_is_for_one_host(string type, bool isTaken)
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        using var local = new SteppedShare(new LinuxShare(share.Beside("")), (_, _, act) => act()) { WhyNotShared = "it is mounted with 'nolock'" };
        var made = new FileDomainCreator(local, TimeProvider.System, TestShare.Choice()).CreateAsync(new FileDomainOptions(Guid.NewGuid(), Type: type));
        if (isTaken)
        {
            Assert.True(File.Exists(share.Beside($"{await made}/dom_md/metadata")));
        }
        else
        {
            Assert.Contains("nolock", (await Assert.ThrowsAsync<Refusal>(() => made)).Message);
            Assert.Equal(TestShare.Uuid.ToString(), Path.GetFileName(Assert.Single(Directory.EnumerateFileSystemEntries(share.Beside("")))));
        }
    }

    static void Replace(string path, Action make)
    {
        File.Delete(path);
        make();
    }
}
