using System.Diagnostics.Metrics;
using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests;

/// <summary>What this host knows of its backups. It is kept in files, so that a restart does not clear an alert.</summary>
sealed class BackupAges : IBackupAges
{
    const int MaxLocations = 200, MaxRuns = 200, LongestError = 600;

    readonly Lock gate = new();
    readonly string path, locations, runsFile, begunFile;
    readonly TimeProvider clock;
    List<BackupAgeReply>? ages;
    List<BackupRunReply>? runs;
    List<BegunBackup>? begun;

    public BackupAges(string state, Guid domain, Meter meter, TimeProvider clock)
    {
        (path, this.clock) = (Path.GetFullPath(Path.Combine(state, $"backups-{domain}.json")), clock);
        locations = Path.GetFullPath(Path.Combine(state, $"backup-locations-{domain}.json"));
        runsFile = Path.GetFullPath(Path.Combine(state, $"backup-runs-{domain}.json"));
        begunFile = Path.GetFullPath(Path.Combine(state, $"backups-begun-{domain}.json"));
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
                RecordAbandonedRuns();
                return EndedRuns;
            }
        }
    }

    public IReadOnlyList<BackupLocation> Locations => Read<BackupLocation>(locations);

    List<BackupRunReply> EndedRuns => runs ??= Read<BackupRunReply>(runsFile);

    List<BegunBackup> Begun => begun ??= Read<BegunBackup>(begunFile);

    public IReadOnlyList<BackupAgeReply> Record(BackupReport report, IReadOnlyList<VolumeReply> volumes)
    {
        var disks = volumes.Select(BackedUpDisk.Of).ToHashSet();
        var tops = volumes.Where(VolumePart.IsTop).ToLookup(top => top.Image, BackedUpDisk.Of);
        lock (gate)
        {
            if (report is { Disks: null, Excluded: true })
            {
                RecordAbandonedRuns();
                runs = Write(runsFile, EndedRuns.FindAll(run => run.Error is null));
            }
            var known = Read<BackupAgeReply>(path).Select(age =>
                !disks.Contains(age.Disk) && tops[age.Disk.Image].ToList() is [var renamed] ? age with { Disk = renamed } : age);
            var hasBackup = report.Succeeded || report.Since is not null;
            var reported = (report.Disks ?? []).Select(disk =>
                new BackupAgeReply(disk, report.Since ?? clock.GetUtcNow()) { NeverSucceeded = hasBackup ? null : true });
            // Another directory may have an older backup than the one that this host knows.
            var newer = known.Where(age => age.NeverSucceeded != true && age.Since > report.Since && age.Since <= clock.GetUtcNow());
            // The first entry of each disk wins.
            return ages = Write(path, (hasBackup ? newer.Concat(reported).Concat(known) : known.Concat(reported))
                .IntersectBy(disks.Except(report.Excluded ? report.Disks ?? [] : []), age => age.Disk).ToList());
        }
    }

    public void Begin(BackupStart start)
    {
        lock (gate)
        {
            RecordAbandonedRuns();
            begun = [.. Begun.Prepend(BegunBackup.Of(start, clock.GetUtcNow())).Take(MaxRuns)];
            Write(begunFile, begun);
        }
    }

    public IReadOnlyList<BackupRunReply> Record(BackupRunReply run)
    {
        bool IsSameJob(BackupRunReply other) => other.Selection == run.Selection && other.Directory == run.Directory;

        lock (gate)
        {
            var before = EndedRuns.Find(IsSameJob);
            var kept = EndedRuns.Where(other => !IsSameJob(other));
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
                HasSucceeded = run.Error is null || before?.HasSucceeded == true,
                // A failure that the command did not report itself comes without its options.
                Excluded = run.Excluded ?? (run.Error is null ? null : before?.Excluded),
            };
            // A full state directory must not hide the failure.
            runs = [.. kept.Prepend(stored).Take(MaxRuns)];
            var hadBegun = Begun.RemoveAll(one => one.Selection == run.Selection && one.Directory == run.Directory) > 0;
            Write(runsFile, runs);
            if (hadBegun)
            {
                Write(begunFile, Begun);
            }
            return runs;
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

    void RecordAbandonedRuns()
    {
        foreach (var run in Begun.ToList())
        {
            if (run.Failure(clock.GetUtcNow()) is not { } failure)
            {
                continue;
            }
            try
            {
                Record(new BackupRunReply(run.Selection, run.Directory, Error: failure));
            }
            catch (Exception unsaved) when (unsaved is IOException or UnauthorizedAccessException)
            {
                // The failure is shown from memory, and a restarted node finds it again.
            }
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
