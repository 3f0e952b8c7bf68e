namespace OvirtSpm.Node.Mesh;

/// <summary>Decides which members the SPM downs, so that the mesh can change again and they join afresh when they return.</summary>
/// <remarks>Downing takes nothing from a host: its requests use HTTP meanwhile, and only the storage decides who is dead.</remarks>
sealed class Downing
{
    /// <summary>Longer than an isolated SPM keeps its role (R32), so that it does not down the larger side.</summary>
    public static readonly TimeSpan CutOffTimeout = TimeSpan.FromSeconds(15);

    /// <summary>For a member whose API port answers. It may only be slow, and a restart of its messaging would slow it further.</summary>
    public static readonly TimeSpan SilentTimeout = TimeSpan.FromSeconds(30);

    Dictionary<HostGeneration, TimeSpan> unreachableSince = [];

    /// <param name="awaitsRemoval">Some member waits for its removal, which every unreachable member blocks.</param>
    /// <param name="hasFailedProbe">By host id.</param>
    public List<HostGeneration> Next(
        TimeSpan now, IReadOnlySet<HostGeneration> unreachable, bool awaitsRemoval, Func<int, bool> hasFailedProbe)
    {
        unreachableSince = unreachable.ToDictionary(member => member, member => unreachableSince.GetValueOrDefault(member, now));
        return [.. unreachable.Where(IsDue)];

        bool IsDue(HostGeneration member)
        {
            var lasted = now - unreachableSince[member];
            return hasFailedProbe(member.Host) ? lasted >= CutOffTimeout : awaitsRemoval && lasted >= SilentTimeout;
        }
    }
}
