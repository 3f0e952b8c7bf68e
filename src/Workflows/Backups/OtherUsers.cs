using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>H15: tells whether a stopped guest has its disks of one domain to itself.</summary>
/// <param name="url">A node of that domain.</param>
sealed class OtherUsers(WorkflowContext context, string url, IReadOnlyList<VolumeReply> volumes, string guest, Guid uuid)
{
    IReadOnlyList<GuestUserReply>? here;

    /// <returns>The name of another guest that uses the disk; null if there is none.</returns>
    /// <exception cref="Refusal">The guest itself is saved on some host.</exception>
    public async Task<string?> FindAsync(VolumeReply disk)
    {
        await using var node = context.Connect(url);
        // This host also knows a namesake of the guest, which the other hosts report only by name.
        here ??= await GuestLookup.ReadAsync(context, node, DiskSummary.Of(volumes));
        var (everywhere, silent) = await DependentGuests.InPoolAsync(context.Connect, node, disk.Volume);
        if (everywhere.Find(one => one.State == GuestUserReply.Saved && one.Guest == guest) is { } saved)
        {
            throw Refusal.Conflict($"guest '{guest}' is saved on '{saved.Host}'. Start it there and shut it down, or discard its memory "
                + $"with {DependentGuests.DiscardAdvice(saved)}.");
        }
        if (silent is not [])
        {
            context.WarnOnce($"it is unknown whether a guest on {string.Join(", ", silent)} uses '{disk.Alias ?? disk.Volume}' too");
        }
        return here.FirstOrDefault(one => one.Uuid != uuid && one.Disks.Any(used => used.Volume == disk.Volume))?.Name
            ?? everywhere.Find(one => one.Guest != guest)?.Guest;
    }
}
