using OvirtSpm.Workflows.Backups;
using static OvirtSpm.Workflows.Tests.Backups.Samples;

namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class RetentionPlanTests
{
    static readonly VolumeReply db = Disk(1, "db"), data = Disk(2, "data");

    /// <summary>The disk 'db' has the chains a-b, c-d and e, and two of its backups are to be kept.</summary>
    [Theory]
    [InlineData("plain", null, "")]
    [InlineData("two are damaged", "Recent", "")]
    [InlineData("manual increment", "BaseOfManual", "")]
    [InlineData("date contradicts number", "MayBeNewer", "")]
    [InlineData("archive of each night", null, "a b")]
    [InlineData("manual archive", "ManualArchive", "")]
    [InlineData("no newer archives", "RecentArchive", "")]
    [InlineData("newer archives are damaged", "RecentArchive", "")]
    [InlineData("newer archives are of a namesake", "RecentArchive", "")]
    [InlineData("newer archives have an old disk", "LastWholeArchive", "")]
    public void H14_the_oldest_chain_goes_unless_there_is_a_reason_to_keep_it(string state, string? reason, string deletedArchives)
    {
        List<BackupManifest> manifests = [.. "abcde".Select((name, index) => Manifest(db, $"{name}", hoursAgo: 100 - index) with
        {
            Number = index + 1, Base = name switch { 'b' => "a", 'd' => "c", _ => null }, After = null,
        })];
        if (state == "date contradicts number")
        {
            manifests[1] = manifests[1] with { Taken = Now };
        }
        manifests.Add(Manifest(data, "m") with { Number = null });
        manifests.Add(Manifest(data, "b") with { Number = 1 });
        if (state == "manual increment")
        {
            manifests.Add(Manifest(db, "n", hoursAgo: 98.5) with { Number = null, Base = "b" });
        }
        StoredArchive[] archives = state switch
        {
            "archive of each night" or "newer archives are damaged" => [.. "abcde".Select(name => Archive($"{name}"))],
            "manual archive" => [Archive("m") with { Disks = [Entry(data, "m"), Entry(db, "b")] }, Archive("d"), Archive("e")],
            "newer archives have an old disk" =>
                [.. "bde".Select(name => Archive($"{name}") with { Disks = [Entry(db, $"{name}"), Entry(data, "b")] })],
            "no newer archives" => [Archive("b")],
            "newer archives are of a namesake" => [Archive("b") with { Uuid = Guid.AllBitsSet }, Archive("d"), Archive("e")],
            _ => [],
        };
        HashSet<string> damaged = state switch
        {
            "two are damaged" => [Stored(manifests[2]).File, Stored(manifests[3]).File],
            "newer archives are damaged" => [Archive("c").File, Archive("d").File],
            _ => [],
        };

        var plan = RetentionPlan.For(new(manifests.Select(Stored)), BackedUpDisk.Of(db), archives, keep: 2, damaged, Now);

        Assert.Equal(reason, plan.Kept.Where(one => one.Key.Manifest.Id == "a").Select(one => $"{one.Value}").SingleOrDefault());
        Assert.Equal(reason is null ? "b a" : "", string.Join(' ', plan.Unneeded.Select(one => one.Manifest.Id)));
        Assert.Equal(deletedArchives, string.Join(' ', plan.UnneededArchives.Select(one => one.Checkpoint)));
    }

    [Theory]
    [InlineData(24, "c a")]
    [InlineData(240, "c b a")]
    public void A_twin_in_another_domain_does_not_displace_the_backups_of_the_original(int hoursAgo, string deleted)
    {
        var manifests = "abcd".Select((name, index) => Manifest(db, $"{name}", name < 'c' ? hoursAgo - index : 4 - index) with
        {
            Number = index + 1, Domain = name < 'c' ? "original" : "twin", After = null,
        });

        var plan = RetentionPlan.For(new(manifests.Select(Stored)), BackedUpDisk.Of(db), [], keep: 1, new HashSet<string>(), Now);

        Assert.Equal(deleted, string.Join(' ', plan.Unneeded.Select(one => one.Manifest.Id)));
    }

    static Guests.Store.ArchivedDisk Entry(VolumeReply disk, string checkpoint) =>
        new($"vd{disk.Slot}", disk.Image, checkpoint, checkpoint, $"{disk.Alias}.qcow2");

    static StoredArchive Archive(string checkpoint) =>
        new($"/backups/{checkpoint}/vm.guest.tar", "vm", Guid.Empty, [Entry(db, checkpoint)]);
}
