using System.Diagnostics.Metrics;
using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Backups;

/// <summary>The metric <c>spm_backup_age_seconds</c>. It is kept in a file, so that a restart does not clear an alert.</summary>
sealed class BackupAges : IBackupAges
{
    readonly Lock gate = new();
    readonly string path;
    readonly TimeProvider clock;

    public BackupAges(string state, Guid domain, Meter meter, TimeProvider clock)
    {
        (path, this.clock) = (Path.GetFullPath(Path.Combine(state, $"backups-{domain}.json")), clock);
        meter.CreateObservableGauge("spm_backup_age_seconds", () => Read().ConvertAll(one => new Measurement<double>(
                Math.Floor((clock.GetUtcNow() - one.Since).TotalSeconds), new("disk", $"{one.Disk}"), new("image", one.Disk.Image))),
            description: "Time since this host's last successful automatic backup of a disk.");
    }

    public IReadOnlyList<BackupAgeReply> Record(BackupReport report, IReadOnlyList<VolumeReply> volumes)
    {
        lock (gate)
        {
            var reported = (report.Disks ?? []).Select(disk => new BackupAgeReply(disk, clock.GetUtcNow()));
            // The first entry of each disk wins.
            var ages = (report.Succeeded ? reported.Concat(Read()) : Read().Concat(reported))
                .IntersectBy(volumes.Select(BackedUpDisk.Of), age => age.Disk).ToList();
            var text = JsonSerializer.SerializeToUtf8Bytes(ages, WireJson.Options);
            FileReplacement.Write(path, text, FileReplacement.Readable, replace: true);
            return ages;
        }
    }

    List<BackupAgeReply> Read()
    {
        try
        {
            return File.Exists(path)
                ? JsonSerializer.Deserialize<List<BackupAgeReply>>(File.ReadAllText(path), WireJson.Options) ?? [] : [];
        }
        catch (JsonException)
        {
            // The next backup writes it again.
            return [];
        }
    }
}
