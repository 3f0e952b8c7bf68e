using System.Globalization;
using System.Text;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Ovirt;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Node.Offline;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>Gives the disks and snapshots of imported VMs their names from oVirt, made unique in the pool.</summary>
/// <remarks>The names do not depend on which VMs have been imported, so a repeated import chooses the same ones.</remarks>
sealed class DiskNames
{
    /// <summary>Both must fit into a snapshot's slot, and leave room for the marks of a merge.</summary>
    const int LongestDiskBytes = 56, LongestSnapshotBytes = 32;

    readonly Dictionary<Guid, string> names = [];

    public DiskNames(IEnumerable<OvirtVm> vms, IReadOnlyList<OvirtInventory> domains)
    {
        var disks = vms.SelectMany(vm => vm.Disks.Select(disk => (Vm: vm.Name, Alias: Clean(disk.Alias, LongestDiskBytes), disk.Image)))
            .DistinctBy(disk => disk.Image).ToList();
        var (images, uses) = (disks.Select(disk => disk.Image).ToHashSet(), disks.ToLookup(disk => disk.Alias));
        var taken = domains.SelectMany(domain => domain.Volumes).Where(volume => volume.Slot is { } slot && !images.Contains(slot.Image))
            .Select(volume => volume.Alias).OfType<string>().ToHashSet();
        foreach (var (vm, alias, image) in disks.OrderBy(disk => uses[disk.Alias].Count()))
        {
            var isUnique = alias != "" && uses[alias].Count() == 1 && !taken.Contains(alias);
            names[image] = Numbered(isUnique ? alias : Clean($"{vm}-{alias}", LongestDiskBytes), taken);
        }
    }

    public string Of(OvirtDisk disk) => names[disk.Image];

    /// <summary>The changes that store the names, top first, so that the disk's name always means its current content.</summary>
    public IEnumerable<VolumeChange.Set> ChangesOf(OvirtVm vm, LocatedDisk located)
    {
        var (name, top, taken) = (Of(located.Disk), located.Chain[0], new HashSet<string>());
        var renamed = DiskAlias.Rename(top.ImpliedDescription ?? top.Slot!.Description, name);
        yield return new(
            ImageLabels.Fits(top.Slot! with { Description = renamed }) ? renamed : DiskAlias.Describe(name)) { Volume = top.Name };
        foreach (var (upper, layer) in located.Chain.Zip(located.Chain.Skip(1)).Reverse())
        {
            var id = located.Disk.SnapshotIds.GetValueOrDefault(layer.Uuid);
            var snapshot = vm.Snapshots.FirstOrDefault(one => one.Field("id") == id && one.Field("Type") != "ACTIVE");
            var label = Clean(snapshot.Field("Description"), LongestSnapshotBytes) is not "" and var described ? described
                : layer.Alias?.Contains('@') == true ? Clean(SnapshotLabel.NameOf(layer), LongestSnapshotBytes) : layer.Name[..8];
            yield return new(DiskAlias.Describe($"{name}@{Numbered(label, taken)}"))
            {
                Volume = layer.Name,
                SnapshotTime = OvirtVm.TimeOf(snapshot, "CreationDate")?.ToUnixTimeSeconds() is > 0 and var time ? time
                    : upper.Slot!.CreatedUnixSeconds,
            };
        }
    }

    static string Numbered(string name, HashSet<string> taken) =>
        Enumerable.Range(1, taken.Count + 1).Select(number => number == 1 ? name : $"{name}-{number}").First(taken.Add);

    /// <summary>Replaces the characters that separate names or that the slot's JSON would escape, and shortens the text.</summary>
    static string Clean(string text, int longestBytes)
    {
        static bool IsPlain(Rune rune) => rune.IsAscii ? rune.Value is >= ' ' and <= '~' and not ('/' or '@' or '"' or '\\')
            : rune.IsBmp && !Rune.IsWhiteSpace(rune) && Rune.GetUnicodeCategory(rune) is not
                (>= UnicodeCategory.Control and <= UnicodeCategory.PrivateUse);
        var bytes = 0;
        return string.Concat(text.EnumerateRunes().Select(rune => IsPlain(rune) ? rune : new Rune('_'))
            .TakeWhile(rune => (bytes += rune.Utf8SequenceLength) <= longestBytes)).TrimStart(' ', '.', '-').TrimEnd();
    }
}
