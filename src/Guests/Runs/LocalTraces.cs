namespace OvirtSpm.Guests.Runs;

/// <summary>Tells the periodic checks which guests have files on this host, so that the pool's other guests cost them no access.</summary>
sealed class LocalTraces(GuestFolder folder, Guid boot)
{
    readonly FolderReading<HashSet<string>> definitions = new(NamesIn), flags = new(NamesIn), notes = new(NamesIn);
    readonly FolderReading<HashSet<Guid>> runs = new(location => FindUnfinishedRuns(location, folder, boot));

    /// <summary>The guests whose run on this host is open, or has an end that the record may lack.</summary>
    public IReadOnlySet<Guid> UnfinishedRuns => runs.Of(folder.Location);

    /// <summary>Whether any guest or disk has one of the <see cref="DoubleMarks"/>.</summary>
    public bool HasDoubleMarks => notes.Of(folder.Location).Any(name => name.EndsWith(".double", StringComparison.Ordinal));

    /// <returns>A test of whether libvirt has a definition with a guest's name.</returns>
    public Predicate<RegisteredGuest> FindDefinitions()
    {
        var files = definitions.Of(LibvirtFiles.DefinitionFolder(folder.Root));
        return guest => files.Contains($"{guest.Name}.xml");
    }

    /// <returns>A test of whether libvirt's autostart flag is set for a guest, or the node has a note of it.</returns>
    public Predicate<RegisteredGuest> FindAutostarts()
    {
        var (flagged, noted) = (flags.Of(LibvirtFiles.AutostartFolder(folder.Root)), notes.Of(folder.Location));
        return guest => flagged.Contains($"{guest.Name}.xml") || noted.Contains($".{guest.Uuid}.autostart");
    }

    static HashSet<Guid> FindUnfinishedRuns(string location, GuestFolder folder, Guid boot)
    {
        var names = NamesIn(location);
        HashSet<Guid> found = [];
        foreach (var name in names)
        {
            if (name.Split('.') is not ["", var uuid, "run"] || !Guid.TryParse(uuid, out var guest))
            {
                continue;
            }
            if (names.Contains($".{guest}.end") || MayBeOpen(guest, folder, boot))
            {
                found.Add(guest);
            }
        }
        return found;
    }

    static bool MayBeOpen(Guid guest, GuestFolder folder, Guid boot)
    {
        try
        {
            return HostRun.Read(folder, guest, boot) is { Phase: not RunPhase.Ended } or { HasUnsavedStop: true };
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // The check of that guest reports the failure, and the other guests are not affected.
            return true;
        }
    }

    static HashSet<string> NamesIn(string folder)
    {
        try
        {
            return Directory.Exists(folder) ? [.. Directory.GetFileSystemEntries(folder).Select(path => Path.GetFileName(path))] : [];
        }
        catch (Exception hidden) when (hidden is DirectoryNotFoundException or UnauthorizedAccessException)
        {
            // A node that is not root has no use for libvirt's files.
            return [];
        }
    }
}
