using System.Diagnostics.Metrics;
using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests;

/// <summary>What this host knows of its backups. It is kept in files, so that a restart does not clear an alert.</summary>
sealed class BackupAges : IBackupAges
{
    const int MaxLocations = 200, MaxRuns = 200, LongestError = 600;

    readonly Lock gate = new();
    readonly string path, locations, runsFile;
    readonly TimeProvider clock;
    List<BackupAgeReply>? ages;
    List<BackupRunReply>? runs;

    public BackupAges(string state, Guid domain, Meter meter, TimeProvider clock)
    {
        (path, this.clock) = (Path.GetFullPath(Path.Combine(state, $"backups-{domain}.json")), clock);
        locations = Path.GetFullPath(Path.Combine(state, $"backup-locations-{domain}.json"));
        runsFile = Path.GetFullPath(Path.Combine(state, $"backup-runs-{domain}.json"));
        // Use the absolute difference: a future time comes from a wrong clock, and must not silence the alert.
        meter.CreateObservableGauge("spm_backup_age_seconds", () => Read<BackupAgeReply>(path).ConvertAll(one => new Measurement<double>(
                Math.Floor((clock.GetUtcNow() - one.Since).Duration().TotalSeconds),
                new("disk", $"{one.Disk}"), new("image", one.Disk.Image))),
            description: "Time since this host's last successful automatic backup of a disk.");
    }

    /// <remarks>The web UI asks every second, so the file is read only once.</remarks>
    public IReadOnlyList<BackupAgeReply> Ages
    {
        get
        {
            lock (gate)
            {
                return ages ??= Read<BackupAgeReply>(path);
            }
        }
    }

    public IReadOnlyList<BackupRunReply> Runs
    {
        get
        {
            lock (gate)
            {
                return runs ??= Read<BackupRunReply>(runsFile);
            }
        }
    }

    public IReadOnlyList<BackupLocation> Locations => Read<BackupLocation>(locations);

    public IReadOnlyList<BackupAgeReply> Record(BackupReport report, IReadOnlyList<VolumeReply> volumes)
    {
        var disks = volumes.Select(BackedUpDisk.Of).ToHashSet();
        var tops = volumes.Where(VolumePart.IsTop).ToLookup(top => top.Image, BackedUpDisk.Of);
        lock (gate)
        {
            var known = Read<BackupAgeReply>(path).Select(age =>
                !disks.Contains(age.Disk) && tops[age.Disk.Image].ToList() is [var renamed] ? age with { Disk = renamed } : age);
            var hasBackup = report.Succeeded || report.Since is not null;
            var reported = (report.Disks ?? []).Select(disk =>
                new BackupAgeReply(disk, report.Since ?? clock.GetUtcNow()) { NeverSucceeded = hasBackup ? null : true });
            // The first entry of each disk wins.
            return ages = Write(path, (hasBackup ? reported.Concat(known) : known.Concat(reported))
                .IntersectBy(disks.Except(report.Excluded ? report.Disks ?? [] : []), age => age.Disk).ToList());
        }
    }

    public IReadOnlyList<BackupRunReply> Record(BackupRunReply run)
    {
        bool IsSameJob(BackupRunReply other) => other.Selection == run.Selection && other.Directory == run.Directory;

        lock (gate)
        {
            var kept = Runs.Where(other => !IsSameJob(other));
            if (run.Error is null)
            {
                // A job that has never worked was probably mistyped, and this run is its correction.
                // A backup of single disks does not correct one of the whole host.
                var isPartial = run.Selection != BackupRunReply.All;
                kept = kept.Where(other => other.HasSucceeded == true || (isPartial && other.Selection == BackupRunReply.All));
            }
            var stored = run with
            {
                Error = run.Error is { Length: > LongestError } error
                    ? $"{string.Concat(error.EnumerateRunes().Take(LongestError))}…" : run.Error,
                Ended = clock.GetUtcNow(),
                HasSucceeded = run.Error is null || Runs.Any(other => IsSameJob(other) && other.HasSucceeded == true),
            };
            // A full state directory must not hide the failure.
            runs = [.. kept.Prepend(stored).Take(MaxRuns)];
            return Write(runsFile, runs);
        }
    }

    public IReadOnlyList<BackupLocation> Record(BackupLocation location)
    {
        if (location is not { Machine: not null, Path: ['/', ..], MountPoint: ['/', ..] })
        {
            throw Refusal.Invalid("specify 'machine', and absolute paths as 'path' and 'mountPoint'.");
        }
        lock (gate)
        {
            return Write(locations, Locations.Prepend(location).DistinctBy(one => (one.Machine, one.Path)).Take(MaxLocations).ToList());
        }
    }

    static List<T> Write<T>(string file, List<T> items)
    {
        FileReplacement.Write(file, JsonSerializer.SerializeToUtf8Bytes(items, WireJson.Options), FileReplacement.Readable, replace: true);
        return items;
    }

    static List<T> Read<T>(string file)
    {
        try
        {
            return File.Exists(file) ? JsonSerializer.Deserialize<List<T>>(File.ReadAllText(file), WireJson.Options) ?? [] : [];
        }
        catch (JsonException)
        {
            // Treat a damaged file as empty; the next backup rewrites it.
            return [];
        }
    }
}
