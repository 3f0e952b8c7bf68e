using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Host;

/// <summary>R47: the start of a guest at boot. The hook defers it if a node is late, and <c>DeferredStarts</c> repeats it.</summary>
/// <remarks>The records are in libvirt's runtime directory, so they last as long as its own record that autostart has run.</remarks>
sealed class BootStart(DomainXml domain, string folder = BootStart.Folder)
{
    public const string Folder = "/run/libvirt/spm", Deferred = ".deferred";

    /// <summary>Lists the guests that libvirt-guests stopped at shutdown, until it has tried to start them all.</summary>
    const string GuestList = "/var/lib/libvirt/libvirt-guests";

    public DomainXml Domain => domain;

    /// <summary>Changes whenever the hook defers the start; null if it is not deferred.</summary>
    public DateTime? DeferredAt => new FileInfo(PathOf(Deferred)) is { Exists: true } file ? file.LastWriteTimeUtc : null;

    /// <summary>Whether the guest should start at boot: it has autostart enabled, or libvirt-guests stopped it at shutdown.</summary>
    public bool IsWanted => File.Exists(LibvirtFiles.AutostartLink("", domain.Name)) || File.Exists(PathOf(".listed"));

    public static List<BootStart> AllDeferred() => !Directory.Exists(Folder) ? [] :
        [.. Directory.GetFiles(Folder, $"*{Deferred}").OrderBy(File.GetLastWriteTimeUtc)
            .Select(file => new BootStart(DomainXml.Parse(File.ReadAllText(file))))];

    /// <summary>Records a hook call. libvirt does not tell the hook why a guest starts, but a start at boot is its first call.</summary>
    /// <returns>
    /// Whether this start may be deferred. Starts after boot, such as by <c>virsh restore</c>, must not be replayed as a plain start.
    /// </returns>
    public bool RecordCall()
    {
        if (File.Exists(PathOf(".seen")))
        {
            return DeferredAt is not null && IsWanted;
        }
        try
        {
            MarkAsSeen();
            if (File.Exists(GuestList) && File.ReadAllText(GuestList).Contains($"{domain.Uuid}", StringComparison.Ordinal))
            {
                File.WriteAllText(PathOf(".listed"), "");
            }
            return IsWanted;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // A full /run must not keep a guest from starting or stopping.
            return false;
        }
    }

    /// <summary>Keeps the hook from taking the next start for the one at boot.</summary>
    public void Cancel()
    {
        MarkAsSeen();
        Clear();
    }

    public void Defer(string xml) => FileReplacement.WriteUnflushed(PathOf(Deferred), xml);

    public void Clear()
    {
        if (DeferredAt is not null)
        {
            File.Delete(PathOf(Deferred));
        }
    }

    void MarkAsSeen()
    {
        Directory.CreateDirectory(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        File.WriteAllText(PathOf(".seen"), "");
    }

    string PathOf(string suffix) => $"{folder}/{domain.Uuid}{suffix}";
}
