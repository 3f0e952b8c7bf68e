namespace OvirtSpm.Workflows.Disks;

/// <summary>Finds beforehand what a change of a disk does to its stopped guests.</summary>
/// <param name="url">A node of the disk's domain.</param>
sealed class StoppedGuestCheck(WorkflowContext context, string url)
{
    static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>G7: call this before a merge, a resize, a compaction or a rollback.</summary>
    /// <param name="goesBackInTime">The disk returns to earlier content.</param>
    /// <exception cref="Refusal">A guest is saved, and the user has not agreed to discard its memory.</exception>
    public async Task BeforeChangeAsync(string disk, bool goesBackInTime = false)
    {
        if (await FindGuestsAsync(disk) is not [_, ..] guests)
        {
            return;
        }
        foreach (var guest in guests.Where(one => goesBackInTime && one.HasGenerationId == true).DistinctBy(one => one.Guest))
        {
            context.Warn($"guest '{guest.Guest}' learns of a rollback only by a new generation id. Before its next start, run "
                + $"{Advice.SetGenerationId(guest.Guest, Guid.NewGuid())} on '{guest.Host}'. Register a registered guest again");
        }
        foreach (var guest in guests.Where(one => one.State == GuestUserReply.Saved))
        {
            await DiscardAsync(guest);
        }
    }

    /// <summary>The disk of a running guest, which is the usual case, costs no query to the other hosts.</summary>
    async Task<List<DefinedGuestReply>> FindGuestsAsync(string disk)
    {
        try
        {
            await using var node = context.Connect(url, Timeout);
            if ((await node.AskAsync(new ListSnapshotsRequest(disk))).Host is not null)
            {
                return [];
            }
        }
        catch (Refusal)
        {
            // The command itself reports an unknown disk or a silent node. Local storage has no such check of saved guests.
            return [];
        }
        return await DependentGuests.FindOrWarnAsync(context, url, disk, "is saved with this disk", Timeout);
    }

    async Task DiscardAsync(DefinedGuestReply guest)
    {
        var refusal = DependentGuests.RefusalOfSaved(guest, "this change of its disk");
        if (!context.ConfirmDiscard(refusal))
        {
            throw refusal;
        }
        await using var node = context.Connect(url);
        var reply = await (await node.OnAsync(DependentGuests.HostToAsk(guest))).DiscardMemoryAsync(guest.Guest);
        foreach (var warning in reply.Warnings ?? [])
        {
            context.Warn(warning);
        }
    }
}
