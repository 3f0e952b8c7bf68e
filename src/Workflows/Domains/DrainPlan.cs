namespace OvirtSpm.Workflows.Domains;

/// <summary>A disk with its snapshots, or a template, and where it goes.</summary>
sealed record DrainStep(VolumeReply Volume, DomainNode To);

/// <summary>Assigns each disk of a domain to another one, before anything is changed.</summary>
static class DrainPlan
{
    /// <param name="targets">The destination domains, each with the UUIDs of the volumes that it already has.</param>
    /// <returns>The disks, the largest first, and then the templates.</returns>
    /// <exception cref="Refusal">No destination has room for one of the disks or templates.</exception>
    public static List<DrainStep> Build(IReadOnlyList<VolumeReply> volumes, IEnumerable<(Placement Domain, HashSet<string> Has)> targets)
    {
        var left = targets.ToDictionary(target => target.Domain.Node);
        var byUuid = volumes.DistinctBy(volume => volume.Volume).ToDictionary(volume => volume.Volume);
        var parents = volumes.Select(volume => volume.Parent).ToHashSet();
        var chains = volumes.Where(volume => IsTemplate(volume) || !parents.Contains(volume.Volume)).Select(top => ChainOf(top, byUuid))
            .OrderBy(chain => IsTemplate(chain[0])).ThenByDescending(chain => chain.Sum(volume => volume.AllocatedBytes));
        return [.. chains.Select(chain =>
        {
            var after = left.Values.Select(target => After(target.Domain, chain.FindAll(layer => !target.Has.Contains(layer.Volume))));
            var fitting = after.Where(domain => domain.RoomBytes >= domain.MarginBytes);
            var withTemplate = left.Values.Where(target => target.Has.Contains(chain[^1].Volume)).Select(target => target.Domain.Node);
            var chosen = Placement.Choose(fitting, [.. withTemplate], bytes: 0, slots: 0) ?? throw Refusal.NoSpace(
                $"there is no room for {chain[0].Alias ?? chain[0].Volume} ({SizeText.Format(chain.Sum(layer => layer.AllocatedBytes))}). "
                + $"The domain has {volumes.Count} volumes with {SizeText.Format(volumes.Sum(volume => volume.AllocatedBytes))} in all. "
                + "Nothing was changed. Attach another domain, or free some space.");
            left[chosen.Node].Has.UnionWith(chain.Select(layer => layer.Volume));
            left[chosen.Node] = left[chosen.Node] with { Domain = chosen };
            return new DrainStep(chain[0], chosen.Node);
        })];
    }

    public static bool IsTemplate(VolumeReply volume) => volume.Role == "template";

    /// <summary>
    /// Returns a domain's capacity after it has received the layers. On a LUN, a volume takes whole extents, and a raw one its full size.
    /// </summary>
    static Placement After(Placement domain, List<VolumeReply> layers) => domain with
    {
        FreeSlots = domain.FreeSlots - layers.Count,
        RoomBytes = domain.RoomBytes - layers.Sum(layer => domain.ExtentBytes is not { } extent ? layer.AllocatedBytes
            : CowSizes.RoundUp(layer.Format == "raw" ? layer.VirtualSizeBytes : Math.Max(1, layer.AllocatedBytes), extent)),
    };

    static List<VolumeReply> ChainOf(VolumeReply top, Dictionary<string, VolumeReply> all)
    {
        List<VolumeReply> chain = [top];
        while (chain[^1].Parent is { } parent && all.TryGetValue(parent, out var below) && !chain.Contains(below))
        {
            chain.Add(below);
        }
        return chain;
    }
}
