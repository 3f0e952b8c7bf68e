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
        DefinitionStep Step(DefinitionAction action) => new(action, $"{guest}", Direct: true);
        // A repeated move may have another target than the interrupted one, whose copy may already be in use.
        var (own, best) = ((await source.StepAsync(Step(DefinitionAction.Find))).Guest,
            (await source.StepAsync(Step(DefinitionAction.Find) with { Direct = false })).Guest);
        var there = (await target.StepAsync(Step(DefinitionAction.Find))).Guest;
        if (best?.Volume != own?.Volume && best?.Volume != there?.Volume)
        {
            await source.StepAsync(Step(DefinitionAction.Drop));
            throw Refusal.Conflict($"an earlier move has put '{reference}' into a third domain, and is now complete. Move it from there.");
        }
        if (own?.State != DefinitionReply.Moving && there is { State: DefinitionReply.Running or DefinitionReply.Stopped })
        {
            throw Refusal.Conflict($"the target domain already has the guest '{there.Name}'. Unregister one of the two.");
        }
        var record = (await source.StepAsync(Step(DefinitionAction.Leave))).Data;
        try
        {
            there = (await target.StepAsync(Step(DefinitionAction.Receive) with { Data = record })).Guest!;
        }
        catch (Refusal refused) when (refused.TransportError is null)
        {
            if ((await target.StepAsync(Step(DefinitionAction.Find))).Guest is null)
            {
                await source.StepAsync(Step(DefinitionAction.Stay));
            }
            throw;
        }
        await source.StepAsync(Step(DefinitionAction.Drop));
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
