namespace OvirtSpm.Guests.Host;

/// <summary>What was read from a local directory. It is read again once an entry has been created, replaced or removed.</summary>
sealed class FolderReading<T>(Func<string, T> read)
{
    Reading? last;

    public T Of(string folder)
    {
        var modified = Directory.GetLastWriteTimeUtc(folder);
        // A second change within the resolution of the file system's clock would leave the time as it is.
        if (last is { } known && (known.Folder, known.Modified) == (folder, modified) && known.ReadAt - modified > TimeSpan.FromSeconds(1))
        {
            return known.Value;
        }
        var reading = new Reading(folder, modified, DateTime.UtcNow, read(folder));
        last = reading;
        return reading.Value;
    }

    sealed record Reading(string Folder, DateTime Modified, DateTime ReadAt, T Value);
}
