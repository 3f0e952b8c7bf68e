namespace OvirtSpm.Guests.Store;

/// <param name="Own">The guest, if this domain has it.</param>
/// <param name="Node">Otherwise, the address of the node that has it.</param>
sealed record GuestLocation(DefinitionReply Guest, RegisteredGuest? Own, string? Node)
{
    /// <summary>An interrupted move leaves two volumes. A complete copy counts before its source, and that before an empty copy.</summary>
    public int Rank => Guest.State switch { DefinitionReply.Damaged => 0, DefinitionReply.Moving => 1, _ => 2 };

    public bool IsValid => Rank == 2;
}

/// <summary>Finds the domain in which a guest is registered.</summary>
sealed class GuestLocator(DefinitionStore store, OtherDomains others)
{
    public static Refusal NotRegistered(string guest, bool isDirect = false) => Refusal.NotFound(
        $"no guest '{guest}' is registered{(isDirect ? " in this domain" : "")}. 'spm guest list --all' shows the guests. "
        + "For one that only libvirt knows, use virsh, or run 'spm guest register' on its host.")
        .Because(GuestRequest.NotRegistered);

    /// <summary>Answers a request here if this domain has the guest, and otherwise has the node of its domain answer.</summary>
    public async Task<T> ServeAsync<T>(string guest, Func<RegisteredGuest, Task<T>> here, Func<NodeClient, Task<T>> there)
    {
        var found = await FindAsync(guest.Trim()) ?? throw NotRegistered(guest.Trim());
        if (found.Own is { } own)
        {
            return await here(own);
        }
        await using var node = new NodeClient(found.Node!);
        return await there(node);
    }

    /// <param name="isDirect">Search only this domain.</param>
    public async Task<GuestLocation?> FindAsync(string guest, bool isDirect = false)
    {
        var best = await store.FindAsync(guest) is { } own ? new GuestLocation(own.Describe(), own, null) : null;
        if (!isDirect && best is not { IsValid: true })
        {
            await others.QueryAsync(new DefinitionStep.Find(guest), (url, reply) =>
            {
                best = new[] { best, reply.Guest is { } found ? new(found, null, url) : null }.MaxBy(one => one?.Rank);
                return best is { IsValid: true };
            });
        }
        return best;
    }
}
