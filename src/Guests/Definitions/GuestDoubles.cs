namespace OvirtSpm.Guests.Definitions;

/// <summary>A guest or disk that is restored while its domain is detached keeps its id, so it exists twice once that returns.</summary>
static class GuestDoubles
{
    /// <summary>A domain that hangs must not prevent the start of a guest that does not need it.</summary>
    static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    const string Cause = "as after a restore while a domain was detached";

    /// <param name="own">The guest's disks in the domain that has its record.</param>
    /// <exception cref="Refusal">A start, rollback or backup could take the outdated disk or record.</exception>
    public static async Task RefuseAsync(RegisteredGuest guest, List<DiskSourceReply> own, OtherDomains others)
    {
        var replies = await Task.WhenAll(
            others.AskAllAsync(new(DefinitionAction.Sources, "", $"{guest.Definition.Root}"), QueryTimeout),
            others.AskAllAsync(new(DefinitionAction.Find, $"{guest.Uuid}"), QueryTimeout));
        Refuse(guest.Definition, [new(Disks: own), .. replies.SelectMany(all => all).OfType<DefinitionStepReply>()]);
    }

    public static void Refuse(DomainXml portable, List<DefinitionStepReply> replies)
    {
        var found = replies.SelectMany(reply => reply.Disks ?? []).ToLookup(disk => disk.Target);
        if (PortableXml.WritableDisks(portable).FirstOrDefault(disk => found[disk.Target].Count() > 1) is { } twice)
        {
            throw Refusal.Conflict($"{twice.Target} of guest '{portable.Name}' is in several domains, {Cause}. Delete the outdated disk "
                + $"with 'spm disk delete {Shell.Word(PortableXml.AliasOf(twice) ?? $"{PortableXml.IdOf(twice)}")} --domain DOMAIN'.");
        }
        if (replies.Exists(reply => reply.Guest is { State: not (DefinitionReply.Moving or DefinitionReply.Damaged) }))
        {
            throw Refusal.Conflict($"guest '{portable.Name}' is registered in several domains, {Cause}. Remove the outdated record with "
                + $"'spm guest unregister {Shell.Word(portable.Name)} --domain DOMAIN'.");
        }
    }
}
