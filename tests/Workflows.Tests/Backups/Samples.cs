using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Volumes, domains and manifests for the decisions that need no node.</summary>
static class Samples
{
    public const string Here = "host1", Other = "host2";

    public static readonly DateTimeOffset Now = new(2030, 1, 10, 2, 0, 0, TimeSpan.Zero);

    public static string Id(int number) => $"{number:x8}-0000-4000-8000-000000000000";

    /// <summary>The top of a disk whose id is <c>Id(number)</c>.</summary>
    public static VolumeReply Disk(int number, string? alias) =>
        new(Id(100 + number), Id(number), null, "leaf", alias, "cow", "sparse", 1 << 20, 1 << 20, 1 << 20, number, "ready", [], [])
        {
            Disk = Id(number), Part = VolumePart.Top,
        };

    public static BackupManifest Manifest(VolumeReply disk, string checkpoint = "a", double hoursAgo = 24) =>
        new(1, checkpoint, checkpoint, null, null, disk.Image, disk.Alias, 1 << 20, Now.AddHours(-hoursAgo), "")
        {
            Number = 1, Host = Here, Disk = disk.Disk, Volume = disk.Volume, Series = disk.Disk, After = [],
        };

    public static StoredBackup Stored(BackupManifest manifest) => new($"/backups/{manifest.Checkpoint}/{manifest.Alias}.qcow2", manifest);

    /// <summary>The check of a host that has these domains.</summary>
    public static BackupOrigins Attached(params string[] domains) => new(() => Task.FromResult(domains.ToHashSet()));

    public static GuestUserReply Guest(int number, string name, params VolumeReply[] disks) =>
        new(name, Guid.Parse(Id(200 + number)), [.. disks.Select(disk => new UsedDiskReply($"vd{disk.Slot}", false, disk.Volume))])
        {
            IsRegistered = true,
        };

    public static DomainSurvey Survey(string name, params VolumeReply[] volumes)
    {
        var status = new StatusReply(name, 1, Here, "leading", 1, 1, 5, 1, Here, "", null, null, 1, 0, "none", 1, 0, 0, 0, [], []);
        return new(new(name, $"http://{name}"), status, DiskSummary.Of(volumes), [], new HashSet<string> { Here, Other }, []);
    }

    public static RestoreTarget Target(params VolumeReply[] volumes)
    {
        var space = new SpaceReply(100, 50, 0, null, null, 0, 85);
        return new(null, "http://d", Wait: false, new("d", "", "", 0, 0, 0, 1 << 20, 512, 1, 0, 1, 1, false, 5, false, space), volumes);
    }
}
