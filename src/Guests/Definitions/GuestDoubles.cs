namespace OvirtSpm.Guests.Definitions;

/// <summary>A guest or disk that is restored while its domain is detached keeps its id, so it exists twice once that returns.</summary>
sealed class GuestDoubles(DiskSources sources, OtherDomains others, DoubleMarks marks)
{
    const string Cause = "as after a restore while a domain was detached";

    /// <summary>A domain that hangs must not prevent the start of a guest that does not need it.</summary>
    static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    /// <exception cref="Refusal">A start, rollback or backup could take the outdated disk or record.</exception>
    public async Task RefuseAsync(RegisteredGuest guest)
    {
        var own = new DefinitionStepReply(Disks: await sources.OwnAsync(guest.Definition, withWriters: false));
        var replies = await Task.WhenAll(
            others.AskAllAsync(new(DefinitionAction.Sources, "", $"{guest.Definition.Root}"), QueryTimeout), FindRecordsAsync(guest));
        Refuse(guest.Definition, [own, .. replies.SelectMany(all => all)], marks);
    }

    public async Task<bool> HasOtherRecordAsync(RegisteredGuest guest) =>
        (await FindRecordsAsync(guest)).Exists(reply => reply is null ? marks.Has(guest.Uuid) : IsRecord(reply));

    /// <param name="replies">Null stands for a domain that has not responded.</param>
    public static void Refuse(DomainXml portable, List<DefinitionStepReply?> replies, DoubleMarks marks)
    {
        var found = replies.SelectMany(reply => reply?.Disks ?? []).ToLookup(disk => disk.Target);
        if (PortableXml.WritableDisks(portable).FirstOrDefault(disk => found[disk.Target].Count() > 1) is { } twice)
        {
            throw Refusal.Conflict($"{twice.Target} of guest '{portable.Name}' is in several domains, {Cause}. Delete the outdated disk "
                + $"with 'spm disk delete {Shell.Word(PortableXml.AliasOf(twice) ?? $"{PortableXml.IdOf(twice)}")} --domain DOMAIN'.");
        }
        if (replies.Exists(IsRecord))
        {
            throw Refusal.Conflict($"guest '{portable.Name}' is registered in several domains, {Cause}. Remove the outdated record with "
                + $"'spm guest unregister {Shell.Word(portable.Name)} --domain DOMAIN'.");
        }
        var marked = RunDisks.Of(portable).Append(portable.Uuid).Where(marks.Has).ToList();
        if (marked is not [] && replies.Contains(null))
        {
            throw Refusal.Unavailable($"guest '{portable.Name}' or one of its disks was in several domains, and a domain that may have "
                + "the current one does not respond. Try again when it does, or detach it if it is lost.");
        }
        marked.ForEach(marks.Remove);
    }

    static bool IsRecord(DefinitionStepReply? reply) => reply?.Guest is { State: not (DefinitionReply.Moving or DefinitionReply.Damaged) };

    Task<List<DefinitionStepReply?>> FindRecordsAsync(RegisteredGuest guest) =>
        others.AskAllAsync(new(DefinitionAction.Find, $"{guest.Uuid}"), QueryTimeout);
}
