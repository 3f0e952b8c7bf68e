using System.Xml.Linq;
using OvirtSpm.Guests.Backups;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Chooses the disks of an automatic backup, and groups those of one guest, which are saved at the same instant.</summary>
/// <param name="fail">Reports a problem that does not prevent the other backups.</param>
sealed class BackupSelection(NodeClient node, StatusReply status, string directory, Action<string, Exception> fail)
{
    /// <summary>A stopped guest that is defined on several hosts is left to the host that saved it within this time.</summary>
    static readonly TimeSpan OtherHostsTurn = TimeSpan.FromHours(30);

    /// <param name="work">With neither disks nor a guest: all guests of the host.</param>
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
            _ => await OfHostAsync(tops, top => GuestOf(top) is not null),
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

    async Task<List<VolumeReply>> OfHostAsync(List<VolumeReply> tops, Func<VolumeReply, bool> isWatched)
    {
        var (catalog, sources) = (new BackupCatalog(directory, ImageFile.Open), await LibvirtSourcesAsync());
        bool IsStoppedHere(VolumeReply top)
        {
            var last = catalog.SeriesOf(BackedUpDisk.Of(top)).FirstOrDefault()?.Manifest;
            var isDefined = isWatched(top)
                || sources.Contains(top.Image, StringComparison.Ordinal) || sources.Contains(top.Volume, StringComparison.Ordinal);
            return last?.Host == status.Name || isDefined && (last is null || DateTimeOffset.UtcNow - last.Taken > OtherHostsTurn);
        }
        return tops.FindAll(top => IsWrittenHere(top) || top.ActiveOn is [] && IsStoppedHere(top));
    }

    /// <summary>The source elements of the writable disks of this host's libvirt domains.</summary>
    async Task<string> LibvirtSourcesAsync()
    {
        List<XElement> sources = [];
        try
        {
            var domains = LibvirtSetup.HasHook ? await Virsh.ListPersistentAsync() : "";
            foreach (var domain in domains.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            {
                var disks = XElement.Parse(await Virsh.RunAsync("dumpxml", domain, "--inactive")).Descendants("disk");
                sources.AddRange(disks.Where(disk => disk.Element("readonly") is null).Elements("source"));
            }
        }
        catch (Refusal failed)
        {
            fail("libvirt's stopped guests could not be listed", failed);
        }
        return string.Concat(sources);
    }
}
