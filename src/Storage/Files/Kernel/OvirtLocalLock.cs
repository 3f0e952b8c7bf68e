namespace OvirtSpm.Storage.Files.Kernel;

/// <summary>oVirt keeps no leases in a domain on a local disk: its SPM holds the file <c>ids</c> with flock, alone. Whoever leads the domain here shares that lock.</summary>
/// <remarks>Not on a share: there the client turns flock into a lock on all bytes of the file, those of host ids included.</remarks>
static class OvirtLocalLock
{
    /// <returns>Null where oVirt has leases.</returns>
    /// <exception cref="Refusal">oVirt leads the domain.</exception>
    public static IDisposable? Share(string domain)
    {
        var ids = Path.Combine(domain, DomainFiles.Ids);
        if (!File.Exists(ids) || new DriveInfo(domain).DriveType == DriveType.Network)
        {
            return null;
        }
        try
        {
            // .NET takes a shared flock for this, an exclusive one for None.
            return new FileStream(ids, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0);
        }
        catch (IOException held) when (held is not (FileNotFoundException or DirectoryNotFoundException))
        {
            throw Refusal.Conflict($"{domain}: oVirt manages this domain on this host: it holds a lock on {DomainFiles.Ids}. "
                + "Put the host into maintenance in oVirt first.");
        }
    }

    /// <summary>After a domain was given back: removes the folder of ours, which is empty, and empties the files that were.</summary>
    /// <param name="empty">Below the domain's directory.</param>
    public static void Restore(string domain, IReadOnlyList<string> empty)
    {
        try
        {
            Directory.Delete(Path.Combine(domain, DomainFiles.Workshops));
            // Nobody leads the domain while this is held. Where oVirt has leases the file is not empty, and stays.
            using var alone = new FileStream(Path.Combine(domain, DomainFiles.Ids), FileMode.Open, FileAccess.ReadWrite, FileShare.None);
            foreach (var file in empty.Where(file => file != DomainFiles.Ids))
            {
                using var other = new FileStream(Path.Combine(domain, file), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
                other.SetLength(0);
            }
            if (empty.Contains(DomainFiles.Ids))
            {
                alone.SetLength(0);
            }
        }
        catch (IOException)
        {
            // Somebody adopts or leads the domain by now: it is theirs as it is.
        }
    }
}
