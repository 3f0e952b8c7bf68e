using System.Collections.Immutable;

namespace OvirtSpm.Formats.Volume;

/// <summary>A volume's backing chain: the volume itself first, the base last.</summary>
public abstract record ImageChain
{
    /// <summary>
    /// QEMU opens a chain recursively, with a file descriptor, a cache and a stack frame per layer. oVirt's chains have dozens at most.
    /// </summary>
    public const int LongestChain = 200;

    private ImageChain()
    {
    }

    public sealed record Whole(EquatableList<VolumeInfo> Volumes) : ImageChain;

    /// <param name="Kind">The problem to report for the volume.</param>
    /// <param name="Text">A message that names the problem and the affected volume.</param>
    public sealed record Broken(VolumeProblemKind Kind, string Text) : ImageChain;

    /// <param name="volume">The top of the chain.</param>
    /// <param name="find">Looks up a volume in the domain; returns null if there is none.</param>
    public static ImageChain Of(VolumeInfo volume, Func<Guid, VolumeInfo?> find)
    {
        var chain = ImmutableArray.CreateBuilder<VolumeInfo>();
        var seen = new HashSet<Guid>();
        for (var at = volume; ;)
        {
            if (!seen.Add(at.Uuid))
            {
                return new Broken(VolumeProblemKind.ChainLoop,
                    $"its parent chain loops back to {at.Name}, so it cannot be opened. Correct the PUUID of one of {List(chain)}");
            }

            chain.Add(at);
            if (at.Parent == Guid.Empty)
            {
                return new Whole(new(chain.ToImmutable()));
            }

            if (chain.Count == LongestChain)
            {
                return new Broken(VolumeProblemKind.ChainTooLong, $"its chain has more than {LongestChain} volumes; merge some of them");
            }

            if (find(at.Parent) is not { } parent)
            {
                return new Broken(VolumeProblemKind.MissingParent, $"{(at == volume ? "its" : at.Name + "'s")} parent {at.Parent} is not in this domain; the chain cannot be opened");
            }

            if (at.Slot is { Format: VolumeFormat.Raw })
            {
                return new Broken(VolumeProblemKind.ChainBroken, $"{at.Name} is raw but has a parent; a raw volume cannot have one");
            }

            at = parent;
        }
    }

    /// <summary>The volumes whose parent is this one, according to their slot or, without a valid slot, their tag.</summary>
    /// <remarks>A volume that has children is read-only. VOLTYPE in its own slot does not decide that: a crash may leave it wrong.</remarks>
    public static ImmutableArray<VolumeInfo> ChildrenOf(Guid volume, IEnumerable<VolumeInfo> volumes) =>
        [.. volumes.Where(other => volume != Guid.Empty && other.Parent == volume)];

    private static string List(IEnumerable<VolumeInfo> volumes) => string.Join(", ", volumes.Take(5).Select(volume => volume.Name));
}
