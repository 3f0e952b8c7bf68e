namespace OvirtSpm.Workflows.Disks;

/// <summary>Moves a guest volume to another domain. H9: its record passes through this command, with an admin's rights.</summary>
/// <remarks>The source is frozen before the copy is written, so at most one of them can start the guest.</remarks>
static class DefinitionMove
{
    /// <returns>The new volume; null if the reference does not name a guest volume.</returns>
    public static async Task<VolumeReply?> TryRunAsync(ConnectNode connect, string from, string to, string reference)
    {
        await using var source = connect(from);
        if (await GuestOfAsync(source, reference) is not { } guest)
        {
            return null;
        }
        await using var target = connect(to);
        var domain = (await target.StatusAsync()).Domain;
        if ((await source.StatusAsync()).Domain == domain)
        {
            throw Refusal.Invalid($"'{reference}' is already in that domain.");
        }
        var (inSource, inTarget) = (source.Steps.Direct, target.Steps.Direct);
        // A repeated move may have another target than the interrupted one, whose copy may already be in use.
        var (own, best) = (await inSource.FindAsync($"{guest}"), await source.Steps.FindAsync($"{guest}"));
        var there = await inTarget.FindAsync($"{guest}");
        if (best?.Volume != own?.Volume && best?.Volume != there?.Volume)
        {
            await inSource.DropAsync(guest);
            throw Refusal.Conflict($"an earlier move has put '{reference}' into a third domain, and is now complete. Move it from there.");
        }
        if (own?.State != DefinitionReply.Moving && there is { State: not (DefinitionReply.Moving or DefinitionReply.Damaged) })
        {
            throw Guests.Runs.GuestDoubles.SeveralRecords(there.Name);
        }
        var record = await inSource.LeaveAsync(guest);
        try
        {
            there = await inTarget.ReceiveAsync(guest, record);
        }
        catch (Refusal refused) when (refused.TransportError is null)
        {
            if (await inTarget.FindAsync($"{guest}") is null)
            {
                await inSource.StayAsync(guest);
            }
            throw;
        }
        await inSource.DropAsync(guest);
        return await target.AskAsync(new GetVolumeRequest(there.Volume));
    }

    static async Task<Guid?> GuestOfAsync(NodeClient source, string reference)
    {
        try
        {
            return (await source.AskAsync(new GetVolumeRequest(reference))).Guest;
        }
        catch (Refusal)
        {
            // The move of a disk reports this, or completes an interrupted move.
            return null;
        }
    }
}
