using System.IO.Enumeration;
using System.Xml.Linq;
using OvirtSpm.Guests.Libvirt;

namespace OvirtSpm.Workflows.Backups;

/// <summary>A disk that <c>--all</c> does not back up on this host.</summary>
/// <param name="OverdueSince">The time of the disk's last backup, if another host should have taken a newer one.</param>
sealed record SkippedDisk(VolumeReply Top, string Reason, DateTimeOffset? OverdueSince = null)
{
    public const string Excluded = "--exclude";
}

/// <summary>Chooses the disks of an automatic backup, and groups those of one guest, which are saved at the same instant.</summary>
/// <param name="fail">Reports a problem that does not prevent the other backups.</param>
sealed class BackupSelection(
    WorkflowContext context, NodeClient node, StatusReply status, string directory, IReadOnlyList<string> excluded,
    Action<string, Exception> fail)
{
    /// <summary>A stopped disk is left to another host if that host backed it up within this time.</summary>
    static readonly TimeSpan OtherHostsTurn = TimeSpan.FromHours(30);

    static readonly TimeSpan ClockSkew = TimeSpan.FromHours(1);

    public List<SkippedDisk> Skipped { get; } = [];

    /// <param name="work">The disks or the guest to back up. If it names neither, all guests of the host are chosen.</param>
    public async Task<List<VolumeReply[]>> GroupsAsync(GuestWork work)
    {
        var (all, guests) = (DiskSummary.Of(await node.AskAsync(new ListVolumesRequest())), await node.GuestsAsync());
        // For a moment after a snapshot, a guest is still listed with the volume below its top.
        string? GuestOf(VolumeReply top) => guests.FirstOrDefault(guest =>
            guest.Disks.Any(disk => disk.Volume == top.Volume || disk.Volume == top.Parent && IsWrittenHere(top)))?.Name;
        var tops = all.Select(disk => disk.Top).Where(top => top is { Role: not "template", Format: not "tree" }).ToList();
        var chosen = work switch
        {
            { Disks: [_, ..] named } => await NamedAsync(named),
            { Guest: { } name } => tops.FindAll(top => GuestOf(top) == name) is [_, ..] found ? found : throw Refusal.NotFound(
                $"host '{status.Name}' has no running guest '{name}' with disks in this pool. Specify the disks, or use --all."),
            _ => await OfHostAsync(all, GuestOf),
        };
        foreach (var twins in tops.Where(top => top.State == "ready").GroupBy(BackedUpDisk.Of).Where(same => same.Count() > 1))
        {
            if (chosen.RemoveAll(top => BackedUpDisk.Of(top) == twins.Key) > 0)
            {
                fail($"'{twins.Key}' was not backed up", Refusal.Conflict(
                    "several clones have that name, so their backups would be mixed up. Rename one with 'spm volume rename'."));
            }
        }
        return [.. chosen.DistinctBy(top => top.Volume).GroupBy(top => GuestOf(top) ?? top.Volume).Select(group => group.ToArray())];
    }

    bool IsWrittenHere(VolumeReply top) => status.Active.Any(active => active.Volume == top.Volume && !active.ReadOnly);

    async Task<List<VolumeReply>> NamedAsync(IEnumerable<string> names)
    {
        List<VolumeReply> found = [];
        foreach (var name in names)
        {
            try
            {
                found.Add(await node.AskAsync(new GetVolumeRequest(name)));
            }
            catch (Refusal unknown)
            {
                fail($"'{name}' was not backed up", unknown);
            }
        }
        return found;
    }

    async Task<List<VolumeReply>> OfHostAsync(IReadOnlyList<DiskSummary> disks, Func<VolumeReply, string?> watchedAs)
    {
        var tops = disks.Select(disk => disk.Top).ToList();
        var (catalog, defined) = (new BackupCatalog(directory, PlainFile.OpenImage), await LibvirtSourcesAsync());
        var hosts = (await node.HostsAsync()).Where(host => host.State is "live" or "unknown").Select(host => host.Name).ToHashSet();
        // After a rename and a snapshot, only the id connects a disk with its backups.
        var orphans = catalog.All.Where(one => one.IsAutomatic).ExceptBy(tops.Select(catalog.DiskOf), one => one.Disk).ToList();
        var (chosen, unmatched) = (new List<VolumeReply>(), excluded.ToHashSet());
        foreach (var (top, snapshots) in disks)
        {
            var id = VolumePart.IsTop(top) ? top.Disk ?? top.Image : null;
            // A path that an earlier release made may have the UUID of a former top.
            var formerTops = snapshots.Where(one => id is not null && one.Disk == id).Select(one => one.Volume);
            var uuids = formerTops.Append(top.Volume).Append(id).OfType<string>().ToList();
            var guests = defined.Where(guest => uuids.Exists(guest.Sources.Contains))
                .Select(guest => guest.Name).Append(watchedAs(top)).OfType<string>().ToList();
            // A guest that an earlier release registered lists a branch by its image. A needless backup is the smaller harm.
            var mayHaveGuest = guests is not [] || id is not null && defined.Exists(guest => guest.Sources.Contains(top.Image));
            var orphan = orphans.Find(one => id is not null && one.Manifest.IsOf(top));
            var last = (catalog.SeriesOf(catalog.DiskOf(top)).FirstOrDefault() ?? orphan)?.Manifest;
            var isOverdue = context.Clock.GetUtcNow() - last?.Taken is { } age && (age > OtherHostsTurn || age < -ClockSkew);
            var matching = excluded.Where(pattern => Matches(pattern, top, guests)).ToList();
            unmatched.ExceptWith(matching);
            SkippedDisk? skipped =
                matching is not [] ? new(top, SkippedDisk.Excluded)
                : top is { Role: "template" } or { Format: "tree" } ? new(top, top.Role == "template" ? "template" : "container tree")
                : IsWrittenHere(top) ? null
                : top.ActiveOn is not []
                    ? new(top, $"active on {string.Join(", ", DiskSummary.HostsOf(top))}", isOverdue ? last!.Taken : null)
                : last is null ? (mayHaveGuest ? null : new(top, "no guest on this host, and no earlier backup"))
                : last.Host == status.Name || isOverdue || !hosts.Contains(last.Host ?? "") ? null
                : new(top, $"backed up by {last.Host}");
            if (skipped is null)
            {
                chosen.Add(top);
            }
            else
            {
                Skipped.Add(skipped);
            }
        }
        // With several domains, a pattern may be meant for another one.
        foreach (var pattern in context.Domains.All is [] ? unmatched : [])
        {
            context.Warn($"--exclude '{pattern}' matches no disk or guest.");
        }
        return chosen;
    }

    static bool Matches(string pattern, VolumeReply top, List<string> guests) =>
        BackupCatalog.IsImage(pattern, top.Disk ?? top.Image) || BackupCatalog.IsImage(pattern, top.Volume)
        || guests.Append(top.Alias).Any(name => FileSystemName.MatchesSimpleExpression(pattern, name, ignoreCase: false));

    /// <summary>This host's libvirt domains, with the source elements of their writable disks.</summary>
    async Task<List<(string? Name, string Sources)>> LibvirtSourcesAsync()
    {
        List<(string?, string)> sources = [];
        try
        {
            // Under Pacemaker, libvirt forgets a guest when it stops.
            sources.AddRange((await node.DefinitionsAsync()).Where(guest => (guest.Host ?? status.Name) == status.Name)
                .Select(guest => ((string?)guest.Name, string.Concat(guest.Disks))));
            var domains = context.HasLibvirt ? await Virsh.ListPersistentAsync() : "";
            foreach (var domain in domains.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            {
                var xml = XElement.Parse(await Virsh.RunAsync("dumpxml", domain, "--inactive"));
                var disks = xml.Descendants("disk").Where(disk => disk.Element("readonly") is null);
                sources.Add((xml.Element("name")?.Value, string.Concat(disks.Elements("source"))));
            }
        }
        catch (Refusal failed)
        {
            fail("libvirt's stopped guests could not be listed", failed);
        }
        return sources;
    }
}
