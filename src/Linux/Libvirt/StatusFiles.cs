namespace OvirtSpm.Linux.Libvirt;

/// <summary>Notices the changes for which libvirt has no event, such as an external snapshot or the start of a block job.</summary>
/// <remarks>libvirt rewrites a running domain's status file for each. One timer checks all files, and only while there are any.</remarks>
sealed class StatusFiles(string folder, TimeProvider clock)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>A file that this process cannot see counts as changed in every fifth check.</summary>
    const int BlindChecks = 5;

    readonly Lock gate = new();
    readonly List<Entry> entries = [];
    ITimer? timer;

    /// <param name="onChange">It must not block.</param>
    public IDisposable Watch(string domain, Action onChange)
    {
        var entry = new Entry(this, Path.Combine(folder, $"{domain}.xml"), onChange);
        lock (gate)
        {
            entries.Add(entry);
            timer ??= clock.CreateTimer(_ => CheckAll(), null, Interval, Interval);
        }
        return entry;
    }

    public void CheckAll()
    {
        lock (gate)
        {
            entries.ForEach(entry => entry.Check());
        }
    }

    void Remove(Entry entry)
    {
        lock (gate)
        {
            entries.Remove(entry);
            if (entries is [])
            {
                timer?.Dispose();
                timer = null;
            }
        }
    }

    sealed class Entry(StatusFiles owner, string path, Action onChange) : IDisposable
    {
        DateTime? written = WrittenAt(path);
        int checks;

        public void Check()
        {
            var now = WrittenAt(path);
            if (now != written || now is null && ++checks % BlindChecks == 0)
            {
                written = now;
                onChange();
            }
        }

        public void Dispose() => owner.Remove(this);

        static DateTime? WrittenAt(string path) => new FileInfo(path) is { Exists: true } file ? file.LastWriteTimeUtc : null;
    }
}
