namespace OvirtSpm.Guests.Definitions;

/// <summary>Finds the definitions in this host's libvirt that have only the name, or only the UUID, of a registered guest.</summary>
/// <remarks>A start leaves a definition on its host, which stays when the guest is retired or renamed on another one.</remarks>
sealed class DefinitionClashes(GuestFolder folder)
{
    /// <summary>Each of hundreds of guests is checked every 30 s, so the files are read only after a change.</summary>
    readonly FolderReading<Index> reading = new(Read);

    /// <summary>Whether a definition is the current one of this guest, after <c>virsh domrename</c>.</summary>
    public static bool IsRename(DomainXml local, RegisteredGuest guest) => IsRename(EntryOf(local), guest);

    public static string LeftoverAdvice(Guid uuid) =>
        $"If this host's definition is left from an earlier guest or name, run {Advice.Undefine($"{uuid}")} there";

    /// <returns>What keeps this host from defining the guest, with the remedy; null if nothing does.</returns>
    public string? Describe(RegisteredGuest guest)
    {
        if (!folder.HasLibvirt)
        {
            return null;
        }
        var index = reading.Of(LibvirtFiles.DefinitionFolder(folder.Root));
        if (index.ByUuid[guest.Uuid].Concat(index.ByName[guest.Name]).FirstOrDefault(one => !Matches(one, guest)) is not { } clash)
        {
            return null;
        }
        if (IsRename(clash, guest))
        {
            return $"libvirt on this host has guest '{guest.Name}' under the name '{clash.Name}'. Complete the rename with "
                + $"'spm guest register {Shell.Name(clash.Name)}' there";
        }
        return $"libvirt on this host has another definition with the name or the UUID of guest '{guest.Name}': '{clash.Name}' with "
            + $"{clash.Uuid}. {LeftoverAdvice(clash.Uuid)}";
    }

    static bool Matches(Entry local, RegisteredGuest guest) => local.Name == guest.Name && local.Uuid == guest.Uuid;

    /// <remarks>The name is part of a revision's fingerprint, so a definition from before a rename has another revision.</remarks>
    static bool IsRename(Entry local, RegisteredGuest guest) =>
        local.Uuid == guest.Uuid && local.Name != guest.Name && guest.Record is { } record && local.Revision == record.Revision;

    static Entry EntryOf(DomainXml domain) => new(domain.Name, domain.Uuid, PortableXml.RevisionOf(domain));

    static Index Read(string definitions)
    {
        var entries = LibvirtFiles.In(definitions, "*.xml").ConvertAll(EntryOf);
        return new Index(entries.ToLookup(one => one.Name), entries.ToLookup(one => one.Uuid));
    }

    sealed record Entry(string Name, Guid Uuid, string? Revision);

    sealed record Index(ILookup<string, Entry> ByName, ILookup<Guid, Entry> ByUuid);
}
