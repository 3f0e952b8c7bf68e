namespace OvirtSpm.Workflows.Disks;

/// <summary>Moves a guest volume to another domain. H9: its record passes through this command, with an admin's rights.</summary>
/// <remarks>The source is frozen before the copy is written, so at most one of them can start the guest.</remarks>
static class DefinitionMove
{
    /// <returns>The new volume; null if the reference does not name a guest volume.</returns>
    public static async Task<VolumeReply?> TryRunAsync(ConnectNode connect, string from, string to, string reference)
    {
        await using var source = connect(from);
        // The move of a disk reports a refusal, or completes an interrupted move.
        if (await Refusal.OrNullAsync(() => source.AskAsync(new GetVolumeRequest(reference))) is not { Guest: { } guest })
        {
            return null;
        }
        await using var target = connect(to);
        var domain = (await target.StatusAsync()).Domain;
        if ((await source.StatusAsync()).Domain == domain)
        {
            throw Refusal.Invalid($"'{reference}' is already in that domain.");
        }
        var uuid = $"{guest}";
        var drop = new DefinitionStep.Drop(uuid) { Direct = true };
        // A repeated move may have another target than the interrupted one, whose copy may already be in use.
        var (own, best) = (await source.FindGuestAsync(uuid, isDirect: true), await source.FindGuestAsync(uuid));
        var there = await target.FindGuestAsync(uuid, isDirect: true);
        if (best?.Volume != own?.Volume && best?.Volume != there?.Volume)
        {
            await source.StepAsync(drop);
            throw Refusal.Conflict($"an earlier move has put '{reference}' into a third domain, and is now complete. Move it from there.");
        }
        if (own?.State != DefinitionReply.Moving && there is { State: not (DefinitionReply.Moving or DefinitionReply.Damaged) })
        {
            throw Guests.Runs.GuestDoubles.SeveralRecords(there.Name);
        }
        var record = (await source.StepAsync(new DefinitionStep.Leave(uuid) { Direct = true })).Data!;
        try
        {
            there = (await target.StepAsync(new DefinitionStep.Receive(uuid, record) { Direct = true })).Guest!;
        }
        catch (Refusal refused) when (refused.TransportError is null)
        {
            if (await target.FindGuestAsync(uuid, isDirect: true) is null)
            {
                await source.StepAsync(new DefinitionStep.Stay(uuid) { Direct = true });
            }
            throw;
        }
        await source.StepAsync(drop);
        return await target.AskAsync(new GetVolumeRequest(there.Volume));
    }
}
