using OvirtSpm.Formats.Volume;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Guests.Tests;

/// <summary>Runs random operations that pass volumes and names from one disk to another, in one or two domains.</summary>
sealed class DiskHistory(IReadOnlyList<HistoryDomain> domains, Random random)
{
    const int MostVolumes = 9;

    readonly List<BackupManifest> backups = [];
    RestoreTarget[] lists = [];
    List<VolumeReply> volumes = [];
    int count;

    /// <summary>The operations so far, each with the volumes that it left.</summary>
    public List<(string Kind, string Result)> Steps { get; } = [];

    public async Task StepAsync()
    {
        var top = Pick(volumes.Where(VolumePart.IsTop));
        var (before, disks) = (volumes.ConvertAll(Describe), await WriteToDisksAsync());
        var (kind, run) = top is null ? ("create", () => domains[0].Pool.AskAsync(NewVolume(FreeName()))) : Choose(top);
        try
        {
            await run();
        }
        catch (Refusal)
        {
            kind = "refused " + kind;
        }
        lists = await Task.WhenAll(domains.Select(domain => domain.ListAsync()));
        volumes = [.. lists.SelectMany(list => list.Volumes)];
        backups.AddRange(volumes.Where(VolumePart.IsTop).Select(BackupOf).Except(backups).ToList());
        Steps.Add((kind, $"{top?.Alias}: {string.Join(" | ", lists.Select(list => string.Join("; ", list.Volumes.Select(Describe))))}"));
        if (kind.EndsWith("move", StringComparison.Ordinal))
        {
            Assert.Superset(disks, await ReadDisksAsync());
        }
        else if (kind == "cancel" || kind.StartsWith("refused", StringComparison.Ordinal))
        {
            Assert.Equal(before, volumes.Select(Describe));
        }
    }

    static string Describe(VolumeReply one) =>
        $"{one.Alias}{(one.Role == "template" ? " (template)" : "")} {one.Volume[..8]} on {one.Parent?[..8]} of {one.Disk?[..8]}";

    static BackupManifest BackupOf(VolumeReply top) =>
        new(BackupManifest.Current, "", "", null, null, top.Image, top.Alias, 0, default, "") { Disk = top.Disk, Volume = top.Volume };

    (string Kind, Func<Task> Run) Choose(VolumeReply top)
    {
        var (home, other) = (HomeOf(top), domains.FirstOrDefault(domain => domain != HomeOf(top))!);
        var (pool, term) = (home.Pool, home.Term);
        var chain = term.Work.Chain(term.Work.Find(top.Volume));
        var (layer, snapshot) = (Pick(chain)!, Pick(chain.Skip(1))?.Name ?? "none");
        Task ChangeAsync(VolumeChange change) => pool.AskAsync(change with { Volume = top.Volume });
        Task MoveLiveAsync(bool isCompleted) =>
            home.MoveLiveAsync(chain[0], other, [.. chain.Skip(random.Next(chain.Count) + 1)], isCompleted);

        return random.Next(volumes.Count > MostVolumes ? 13 : 0, domains.Count == 1 ? 18 : 25) switch
        {
            0 or 1 => ("snapshot", () => ChangeAsync(new VolumeChange.CreateSnapshot($"s{++count}"))),
            2 or 3 => ("branch", () => CreateAsync(Pick(volumes.Where(one => !VolumePart.IsTop(one))))),
            4 or 5 => ("overlay", () => CreateAsync(top)),
            6 => ("rename", () => ChangeAsync(new VolumeChange.Rename(FreeName()))),
            7 or 8 => ("pull", () => home.PullAsync(layer, isCompleted: true)),
            9 => ("cancel", () => home.PullAsync(layer, isCompleted: false)),
            10 => ("replace", () => new DiskReplacement(term.Work).RunAsync(
                NewVolume(null) with { Replaces = top.Volume }, request => term.Creation.CreateAsync(request))),
            11 or 18 => ("restore", RestoreAsync),
            12 => ("revert", () => ChangeAsync(new VolumeChange.Revert(snapshot))),
            13 => ("merge", () => pool.AskAsync(new VolumeChange.Merge { Volume = layer.Name })),
            14 => ("delete snapshot", () => ChangeAsync(new VolumeChange.DeleteSnapshot(snapshot))),
            15 => ("delete volume", () => DeleteAsync(Pick(volumes)!)),
            19 or 20 => ("move", () => home.MoveAsync(chain[0], other)),
            21 or 22 => ("live move", () => MoveLiveAsync(isCompleted: true)),
            23 => ("cancelled move", () => MoveLiveAsync(isCompleted: false)),
            24 => ("template", () => MakeTemplateAsync(Pick(volumes)!)),
            _ => ("delete disk", () => pool.AskAsync(new DeleteVolumeRequest(top.Volume, WithSnapshots: true) { KeepParents = true })),
        };
    }

    HistoryDomain HomeOf(VolumeReply? volume) => lists[0].Volumes.Any(one => ReferenceEquals(one, volume)) ? domains[0] : domains[^1];

    Task<VolumeReply> CreateAsync(VolumeReply? parent) =>
        HomeOf(parent).Pool.AskAsync(NewVolume(FreeName()) with { Parent = parent?.Volume ?? "none" });

    Task<DeleteVolumeReply> DeleteAsync(VolumeReply volume) => HomeOf(volume).Pool.AskAsync(new DeleteVolumeRequest(volume.Volume));

    Task<VolumeReply> MakeTemplateAsync(VolumeReply volume) =>
        HomeOf(volume).Pool.AskAsync(new VolumeChange.MakeTemplate { Volume = volume.Volume });

    async Task RestoreAsync()
    {
        var backup = Pick(backups.Where(one => RestorePlan.ObstacleToId(one, volumes, null) is null)) ?? throw Refusal.NotFound("none");
        var at = domains.Count == 1 ? 0 : random.Next(domains.Count);
        var plan = RestorePlan.For(backup, FreeName(), inPlace: false, lists[at], [.. lists.Except([lists[at]])], silent: null)
            as RestorePlan.Recreate ?? throw Refusal.Conflict("it would be a new disk");
        var request = NewVolume(plan.Alias) with { Image = backup.Disk };
        await domains[at].Pool.AskAsync(request with { Volume = plan.FormerUuid(backup, isLocal: false) ?? request.Volume });
    }

    IEnumerable<(HistoryDomain Home, VolumeReply Top)> Disks() => volumes.Where(VolumePart.IsTop).Select(top => (HomeOf(top), top));

    /// <summary>Makes each disk's content differ from that of all others.</summary>
    async Task<HashSet<string>> WriteToDisksAsync()
    {
        foreach (var (index, (home, top)) in Disks().Index())
        {
            var layer = home.Term.Work.Layer(home.Term.Work.Find(top.Volume));
            await home.Term.Cells.WriteAsync(layer, Steps.Count % 16, (byte)(1 + index + Steps.Count / 16 * 32));
        }
        return await ReadDisksAsync();
    }

    async Task<HashSet<string>> ReadDisksAsync() => [.. await Task.WhenAll(Disks().Select(async disk =>
        $"{disk.Top.Alias} {disk.Top.Disk} {Convert.ToHexString(await disk.Home.ReadAsync(disk.Home.Term.Work.Find(disk.Top.Volume)))}"))];

    CreateVolumeRequest NewVolume(string? alias) => new($"{new Guid(++count, 0, 0, new byte[8])}", null, 1 << 20, "cow", alias);

    /// <summary>Often the name of a deleted disk.</summary>
    string FreeName() => Enumerable.Range(1, 99).Select(number => $"d{number}").First(name => volumes.TrueForAll(one => one.Alias != name));

    T? Pick<T>(IEnumerable<T> choices) where T : class => choices.ToList() is [_, ..] all ? all[random.Next(all.Count)] : null;
}
