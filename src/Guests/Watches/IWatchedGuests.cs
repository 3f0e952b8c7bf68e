namespace OvirtSpm.Guests.Watches;

/// <summary>
/// Port: persists the list of watched guests across node restarts within one boot. The guests keep writing in the meantime.
/// </summary>
/// <remarks>
/// Without it, guests would fill their volumes after a node upgrade and stay paused, unless a management layer registered them again.
/// </remarks>
interface IWatchedGuests
{
    /// <returns>An empty list after a reboot, or if nothing was saved.</returns>
    /// <exception cref="IOException">The list is unreadable or invalid.</exception>
    IReadOnlyList<WatchGuestRequest> Read();

    /// <exception cref="IOException">The write failed, and the previous list is unchanged.</exception>
    void Write(IReadOnlyList<WatchGuestRequest> guests);
}
