namespace OvirtSpm.Storage.Files.Kernel;

/// <summary>
/// In a local domain, oVirt's SPM uses an exclusive flock on <c>ids</c> instead of leases. ovirt-spm takes a shared flock on that file, so
/// the two exclude each other.
/// </summary>
/// <remarks>
/// Not used on network file systems, where flock becomes a lock on the whole file and would conflict with the host id locks.
/// </remarks>
static class OvirtLocalLock
{
    /// <returns>The lock; null on a network file system, or if the file does not exist.</returns>
    /// <exception cref="Refusal">oVirt's SPM holds the lock.</exception>
    public static IDisposable? Share(string domain)
    {
        var ids = Path.Combine(domain, DomainFiles.Ids);
        if (!File.Exists(ids) || new DriveInfo(domain).DriveType == DriveType.Network)
        {
            return null;
        }
        try
        {
            // .NET takes a shared flock for FileShare.Read, and an exclusive one for FileShare.None.
            return new FileStream(ids, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0);
        }
        catch (IOException held) when (held is not (FileNotFoundException or DirectoryNotFoundException))
        {
            throw Refusal.Conflict($"{domain}: oVirt manages this domain on this host: it holds a lock on {DomainFiles.Ids}. "
                + "Put the host into maintenance in oVirt first.");
        }
    }

    /// <summary>
    /// Completes a release: removes the empty <c>spm.d</c>, and truncates the lease files that were empty before the adoption.
    /// </summary>
    /// <param name="empty">The files to truncate, relative to the domain's directory.</param>
    public static void Restore(string domain, IReadOnlyList<string> empty)
    {
        try
        {
            Directory.Delete(Path.Combine(domain, DomainFiles.StagingRoot));
            // The exclusive flock keeps any SPM out meanwhile. Files in which oVirt keeps leases are not in the list.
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
            // Another process is adopting or using the domain, so leave it as it is.
        }
    }
}
