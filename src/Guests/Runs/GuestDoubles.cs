namespace OvirtSpm.Guests.Runs;

/// <summary>A guest or disk that is restored while its domain is detached keeps its id, so it exists twice once that returns.</summary>
sealed class GuestDoubles(DefinitionStore store, DiskSources sources, OtherDomains others, DoubleMarks marks)
{
    const string Cause = "as after a restore while a domain was detached";

    /// <summary>A domain that hangs must not prevent the start of a guest that does not need it.</summary>
    static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    /// <exception cref="Refusal">A start, rollback or backup could take the outdated disk or record.</exception>
    public async Task RefuseAsync(RegisteredGuest guest)
    {
        var (askingForDisks, askingForRecords) = (FindDisksAsync($"{guest.Definition.Root}"), FindRecordsAsync($"{guest.Uuid}"));
        var (disks, records) = (await askingForDisks, await askingForRecords);
        var own = disks.Found is [] ? [] : await sources.OwnAsync(guest.Definition, withWriters: false);
        Refuse(guest.Definition, [.. own, .. disks.Found], records.Found, disks.HasSilence || records.HasSilence, marks);
    }

    /// <summary>Removes a guest's marks once its doubles are gone, so that a later outage does not keep it from starting here.</summary>
    /// <inheritdoc cref="RefuseAsync"/>
    public Task RecheckAsync(RegisteredGuest guest) =>
        guest.Record is { IsMoving: false, IsRollingBack: false } && IdsOf(guest.Definition).Any(marks.Has)
            ? RefuseAsync(guest) : Task.CompletedTask;

    /// <summary>The check for any libvirt guest, whose path may lead to the outdated disk. Without a mark, it asks no domain.</summary>
    /// <exception cref="Refusal">Another domain has the disk too, or may have it.</exception>
    public async Task RefuseMarkedAsync(Guid disk, string? alias)
    {
        if (!marks.Has(disk))
        {
            return;
        }
        var (found, hasSilence) = await FindDisksAsync(RegisteredSource.QueryFor(disk));
        var name = alias ?? $"{disk}";
        if (found is not [])
        {
            throw SeveralDisks($"disk '{name}'", [name, .. found.Select(NameOf)]);
        }
        if (hasSilence)
        {
            throw Undecided($"disk '{name}'");
        }
        marks.Remove(disk);
    }

    /// <summary>Removes the marks of this domain's disks whose doubles are gone.</summary>
    public async Task RecheckAsync(DiskMap disks)
    {
        try
        {
            await Task.WhenAll(disks.Tops.Select(top => RefuseMarkedAsync(disks.AddressOf(top), top.Alias)));
        }
        catch (Refusal)
        {
            // A mark stays, and the next start reports it.
        }
    }

    /// <param name="guest">A name or a UUID.</param>
    /// <exception cref="Refusal">Several domains have a record, so a request that names no domain could reach the wrong one.</exception>
    public async Task RequireOneRecordAsync(string guest)
    {
        var elsewhere = (await FindRecordsAsync(guest)).Found.Count(IsRecord);
        if (elsewhere > 1 || elsewhere == 1 && IsRecord((await store.FindAsync(guest))?.Describe()))
        {
            throw SeveralRecords(guest);
        }
    }

    /// <exception cref="Refusal">The other record may be in a domain that does not respond.</exception>
    public async Task<bool> HasOtherRecordAsync(RegisteredGuest guest)
    {
        var (records, hasSilence) = await FindRecordsAsync($"{guest.Uuid}");
        if (records.Exists(IsRecord))
        {
            return true;
        }
        return hasSilence && marks.Has(guest.Uuid) ? throw Undecided($"guest '{guest.Name}'") : false;
    }

    /// <param name="sources">The guest's disks in all domains.</param>
    /// <param name="records">What the other domains have of the guest.</param>
    /// <param name="hasSilence">A domain has not responded.</param>
    public static void Refuse(
        DomainXml portable, List<DiskSourceReply> sources, List<DefinitionReply?> records, bool hasSilence, DoubleMarks marks)
    {
        var found = sources.ToLookup(disk => disk.Target);
        var disks = PortableXml.WritableReferences(portable).Where(disk => found[disk.Target].Count() > 1).ToList();
        var hasOtherRecord = records.Exists(IsRecord);
        // A host that has never detached the lost domain learns of the doubles only here.
        disks.ForEach(disk => marks.Add(disk.Id));
        if (hasOtherRecord)
        {
            marks.Add(portable.Uuid);
        }
        if (disks is [var twice, ..])
        {
            throw SeveralDisks($"{twice.Target} of guest '{portable.Name}'", found[twice.Target].Select(NameOf));
        }
        if (hasOtherRecord)
        {
            throw SeveralRecords(portable.Name);
        }
        var marked = IdsOf(portable).Where(marks.Has).ToList();
        if (marked is not [] && hasSilence)
        {
            throw Undecided($"guest '{portable.Name}' or one of its disks");
        }
        marked.ForEach(marks.Remove);
    }

    static IEnumerable<Guid> IdsOf(DomainXml portable) => RunDisks.Of(portable).Append(portable.Uuid);

    public static Refusal SeveralRecords(string guest) => Refusal.Conflict($"guest '{guest}' is registered in several domains, {Cause}. "
        + $"Remove the outdated record with 'spm guest unregister {Shell.Name(guest, "--domain DOMAIN")}'.");

    /// <param name="names">The disk's name in each domain. Only the user knows which one is outdated.</param>
    static Refusal SeveralDisks(string subject, IEnumerable<string> names)
    {
        var commands = string.Join(" or ", names.Distinct().Select(name => $"'spm disk delete {Shell.Name(name, "--domain DOMAIN")}'"));
        return Refusal.Conflict($"{subject} is in several domains, {Cause}. Delete the outdated disk with {commands}.");
    }

    static string NameOf(DiskSourceReply found)
    {
        var disk = ImageReference.Of(found);
        return disk.Alias ?? found.Volume ?? $"{disk.Id}";
    }

    static Refusal Undecided(string subject) => Refusal.Unavailable($"{subject} was in several domains, and a domain that may have the "
        + "current one does not respond. Try again when it does, or detach it if it is lost.");

    static bool IsRecord(DefinitionReply? guest) => guest is not null && new GuestLocation(guest, null, null).IsValid;

    async Task<(List<DefinitionReply?> Found, bool HasSilence)> FindRecordsAsync(string guest)
    {
        var (replies, hasSilence) = await others.AskAllAsync(new DefinitionStep.Find(guest), QueryTimeout);
        return (replies.ConvertAll(reply => reply.Guest), hasSilence);
    }

    async Task<(List<DiskSourceReply> Found, bool HasSilence)> FindDisksAsync(string xml)
    {
        var (replies, hasSilence) = await others.AskAllAsync(new DefinitionStep.Sources("", xml), QueryTimeout);
        return ([.. replies.SelectMany(reply => reply.Disks ?? [])], hasSilence);
    }
}
