namespace OvirtSpm.Workflows.Disks;

/// <summary>Tells the user beforehand what a command does to the stopped guests of a disk.</summary>
/// <param name="url">A node of the disk's domain.</param>
sealed class StoppedGuestCheck(WorkflowContext context, string url)
{
    static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>G7: call this before a merge, a resize, a compaction or a rollback.</summary>
    /// <param name="goesBackInTime">The disk returns to earlier content.</param>
    /// <exception cref="Refusal">The user does not want to lose a guest's saved memory.</exception>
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
        Confirm(guests.FindAll(IsSaved), "this change of its disk");
    }

    /// <summary>G7: a start on another host opens the disks for writing.</summary>
    /// <param name="host">The host that is about to start the guest.</param>
    /// <inheritdoc cref="BeforeChangeAsync"/>
    public async Task BeforeStartAsync(DefinitionReply guest, string host)
    {
        if (guest is not { State: DefinitionReply.Stopped, Disks: [var disk, ..] } || guest.Host == host)
        {
            return;
        }
        var guests = await FindGuestsAsync(disk);
        Confirm(guests.FindAll(one => IsSaved(one) && one.Guest == guest.Name && one.Host != host), $"a start on '{host}'");
    }

    static bool IsSaved(DefinedGuestReply guest) => guest.State == GuestUserReply.Saved;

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

    void Confirm(List<DefinedGuestReply> saved, string cause)
    {
        foreach (var guest in saved)
        {
            context.Warn($"guest '{guest.Guest}' is saved on '{guest.Host}', and cannot resume after {cause}. Booting it instead is like a "
                + $"power cut. To avoid that, first run 'virsh start {Shell.Domain(guest.Guest)}' there");
        }
        if (saved is not [] && !context.Confirm())
        {
            throw Refusal.Conflict("nothing was changed.");
        }
    }
}
