using OvirtSpm.Contracts;
using OvirtSpm.Linux;
using OvirtSpm.Node.Offline;
using OvirtSpm.SpmNode;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Hosting;

namespace OvirtSpm.Files.Tests;

/// Whoever comes from oVirt must be able to go back: what is added goes away again, and nothing else changes.
[Trait("suite", "formats")]
public sealed class ShareAdoptionTests
{
    static readonly AdoptionOptions Quick = new(IoTimeoutSeconds: 1, WatchdogTimeoutSeconds: 0);

    [Theory]
    [InlineData("NFS")]
    [InlineData("LOCALFS")]
    public async Task A_domain_of_oVirt_is_read_adopted_worked_on_and_given_back_and_only_volumes_differ(string type)
    {
        using var share = await OvirtShare.CreateAsync(type);
        var before = share.Snapshot();
        await using (var reader = StorageKinds.Find(share.Path).OpenReader())
        {
            Assert.Equal("old", Assert.Single(await reader.AskAsync(new ListVolumesRequest())).Alias);
            Assert.False((await reader.AskAsync(new GetDomainRequest())).Adopted);
            var report = await reader.AskAsync(new CheckDomainRequest());
            Assert.True(report.Ok, string.Join('\n', report.Findings));
        }
        Assert.Equal(before, share.Snapshot());

        await new DirectoryPlace(share.Path).AdoptAsync(Quick, default);
        var made = $"{Guid.NewGuid()}";
        await using (var pool = StorageKinds.Find(share.Path).OpenOffline(wait: false))
        {
            await pool.AskAsync(new CreateVolumeRequest(made, null, 1 << 20, "raw", "new"));
        }
        Assert.True(await new DirectoryPlace(share.Path).HandBackAsync(new(Yes: true, Wait: false), default));

        var after = share.Snapshot();
        // Versions of leases only grow, for sanlock, too. Where oVirt has none, none are left.
        string[] leases = type == "NFS" ? ["dom_md/ids", "dom_md/leases"] : [];
        Assert.Equal(before.Where(file => !leases.Contains(file.Key)).ToHashSet(), after.Where(file => !leases.Contains(file.Key) && before.ContainsKey(file.Key)).ToHashSet());
        Assert.Equal(["", "", ".lease", ".meta"], after.Keys.Except(before.Keys).Select(file => Path.GetFileName(file).Replace(made, "", StringComparison.Ordinal)).Select(name => Guid.TryParse(name, out _) ? "" : name).Order());
        Assert.False(await new DirectoryPlace(share.Path).HandBackAsync(new(Yes: true, Wait: false), default));
    }

    [Fact]
    public async Task A_local_domain_that_oVirt_leads_is_left_alone()
    {
        using var share = await OvirtShare.CreateAsync("LOCALFS");
        var before = share.Snapshot();
        // .NET takes flock for it, as oVirt does.
        using (new FileStream(share.At("dom_md/ids"), FileMode.Open, FileAccess.Read, FileShare.None))
        {
            var refusal = await Assert.ThrowsAsync<Refusal>(() => new DirectoryPlace(share.Path).AdoptAsync(Quick, default));
            Assert.Contains("oVirt manages this domain", refusal.Message, StringComparison.Ordinal);
        }
        Assert.Equal(before, share.Snapshot());
    }

    [Fact]
    public async Task A_domain_in_which_a_host_of_oVirt_is_seen_is_not_adopted()
    {
        using var share = await OvirtShare.CreateAsync("NFS");
        await share.HoldAsync(3);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => new DirectoryPlace(share.Path).AdoptAsync(Quick, default));
        Assert.Equal(RefusalCode.Conflict, refusal.Code);
        Assert.Contains("host id 3 ('vdsm-host')", refusal.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(share.At("dom_md/spm.conf")));
    }

    /// A crash behind the step by which a domain is given back leaves files of ours that nobody opens.
    [Fact]
    public async Task What_an_interrupted_release_left_is_removed_by_the_next_and_does_not_hinder_an_adoption()
    {
        using var share = await OvirtShare.CreateAsync("LOCALFS");
        await new DirectoryPlace(share.Path).AdoptAsync(Quick, default);
        File.Delete(share.At("dom_md/spm.conf"));

        await new DirectoryPlace(share.Path).AdoptAsync(Quick, default);
        Assert.True(File.Exists(share.At("dom_md/spm.conf")));
        File.Delete(share.At("dom_md/spm.conf"));

        Assert.True(await new DirectoryPlace(share.Path).HandBackAsync(new(Yes: true, Wait: false), default));
        Assert.Equal(["ids", "inbox", "leases", "metadata", "outbox", "xleases"], Directory.EnumerateFileSystemEntries(share.At("dom_md")).Select(Path.GetFileName).Order());
    }

    [Fact]
    public async Task A_domain_is_removed_as_a_whole_but_not_while_a_program_has_a_disk_of_it_open()
    {
        using var share = await OvirtShare.CreateAsync("LOCALFS");
        await new DirectoryPlace(share.Path).AdoptAsync(Quick, default);
        using (var guest = VolumeFile.Open(share.At($"images/{OvirtShare.Image}/{OvirtShare.Volume}"), readOnly: false, 512, 0))
        {
            Assert.True(guest.TryLock());
            var refusal =
                await Assert.ThrowsAsync<Refusal>(() => new DirectoryPlace(share.Path).RemoveAsync(yes: true, wait: false, default));
            Assert.Contains($"volume {OvirtShare.Volume} is open in a program", refusal.Message, StringComparison.Ordinal);
        }
        Assert.Equal(RefusalCode.Conflict,
            (await Assert.ThrowsAsync<Refusal>(() => new DirectoryPlace(share.Path).RemoveAsync(yes: false, wait: false, default))).Code);
        Assert.True(File.Exists(share.At($"images/{OvirtShare.Image}/{OvirtShare.Volume}")));
        await new DirectoryPlace(share.Path).RemoveAsync(yes: true, wait: false, default);
        Assert.Empty(Directory.EnumerateFileSystemEntries(Path.GetDirectoryName(share.Path)!));

        // A command that was killed while it deleted is repeated with the name that is gone.
        Assert.False(await new DirectoryKind().FinishRemovalAsync(new(share.Path)));
        Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(share.Path)!, $".spm-removed-{OvirtShare.Uuid}", "images"));
        Assert.True(await new DirectoryKind().FinishRemovalAsync(new(share.Path + "/")));
        Assert.Empty(Directory.EnumerateFileSystemEntries(Path.GetDirectoryName(share.Path)!));
    }
}
