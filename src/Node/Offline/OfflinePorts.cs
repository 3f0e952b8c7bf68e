using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Node.Offline;

/// <summary>The host services that an offline command uses.</summary>
/// <param name="Identity">
/// The command's identity for a host id. It is constant on a machine, so the next command can reuse a crashed one's id without waiting.
/// </param>
/// <param name="Report">Prints a progress message for the user.</param>
sealed record OfflinePorts(
    TimeProvider BootClock, TimeProvider WallClock, IChoice Choice, Func<int, HostIdentity> Identity,
    Func<IExtentSpace, IVolumeImager> Imager, Action<string> Report)
{
    /// <summary>
    /// Kills a command that is suspended (Ctrl-Z) while it is SPM of a file domain, because its successor needs its locks. Null for no
    /// timer.
    /// </summary>
    public Func<IKillTimer>? KillTimer { get; init; }

    public LineLog Log => new((_, line) => Report(line));
}
