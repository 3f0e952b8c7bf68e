using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Node.Offline;

/// <summary>What an offline verb needs of the machine.</summary>
/// <param name="Identity">Who the verb is under a host id; the same on this machine every time, so that a crashed one is followed at once.</param>
/// <param name="Say">A line for the person who waits.</param>
sealed record OfflinePorts(
    TimeProvider BootClock, TimeProvider WallClock, IChoice Choice, Func<int, HostIdentity> Identity, Func<IExtentSpace, IVolumeImager> Imager, Action<string> Say)
{
    /// <summary>Ends a verb that was stopped (Ctrl-Z) while it led a pool on files: its successor waits for its locks. Null: nothing does.</summary>
    public Func<IKillTimer>? KillTimer { get; init; }

    public LineLog Log => new((_, line) => Say(line));
}
