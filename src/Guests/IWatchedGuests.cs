namespace OvirtSpm.Guests;

/// <summary>Port: the guests that are watched, kept for the node's next life in the same boot of the machine. They go on writing meanwhile.</summary>
/// <remarks>Without it an update of the node would let its guests run into the ends of their disks and stay paused. A management layer that tells
/// each new node what to watch would make it needless.</remarks>
interface IWatchedGuests
{
    /// <returns>Nobody after a boot, and where nothing was kept.</returns>
    /// <exception cref="IOException">It cannot be read or believed.</exception>
    IReadOnlyList<WatchGuestRequest> Read();

    /// <exception cref="IOException">What was kept before stays.</exception>
    void Write(IReadOnlyList<WatchGuestRequest> guests);
}
