namespace OvirtSpm.Node.Mesh;

/// <summary>Decides which members the SPM downs, so that the mesh can change again and they join afresh when they return.</summary>
/// <remarks>Downing takes nothing from a host: its requests use HTTP meanwhile, and only the storage decides who is dead.</remarks>
sealed class Downing
{
    /// <summary>Longer than an isolated SPM keeps its role (R32), so that it does not down the larger side.</summary>
    public static readonly TimeSpan CutOffTimeout = TimeSpan.FromSeconds(15);

    /// <summary>For a member whose API port answers. It may only be slow, and a restart of its messaging would slow it further.</summary>
    public static readonly TimeSpan SilentTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long a removal may take before such a member counts as its obstacle. Gossip may accuse healthy members only on the word of the
    /// member that is being removed, and Akka then removes it by itself.
    /// </summary>
    public static readonly TimeSpan RemovalTimeout = TimeSpan.FromSeconds(15);

    Dictionary<HostGeneration, TimeSpan> unreachableSince = [];
    TimeSpan? removingSince;

    /// <param name="awaitsRemoval">Some member waits for its removal, which every unreachable member blocks.</param>
    /// <param name="hasFailedProbe">By host id.</param>
    public List<HostGeneration> Next(
        TimeSpan now, IReadOnlySet<HostGeneration> unreachable, bool awaitsRemoval, Func<int, bool> hasFailedProbe)
    {
        unreachableSince = unreachable.ToDictionary(member => member, member => unreachableSince.GetValueOrDefault(member, now));
        removingSince = awaitsRemoval ? removingSince ?? now : null;
        var isBlocked = now - removingSince >= RemovalTimeout;
        return [.. unreachable.Where(IsDue)];

        bool IsDue(HostGeneration member)
        {
            var lasted = now - unreachableSince[member];
            return hasFailedProbe(member.Host) ? lasted >= CutOffTimeout : isBlocked && lasted >= SilentTimeout;
        }
    }
}
