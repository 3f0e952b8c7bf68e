namespace OvirtSpm.Guests.Migrations;

/// <summary>G13: tells from modification times whether another host has written to a guest's files.</summary>
static class FileTimes
{
    /// <summary>An NFS client asks the server only when a file is opened.</summary>
    public static Task<List<DateTime>> ReadAsync(IReadOnlyList<string> paths) => Task.Run(() => paths.Select(path =>
    {
        using var file = File.OpenHandle(path, share: FileShare.ReadWrite);
        return File.GetLastWriteTimeUtc(file);
    }).ToList());

    /// <summary>A file system that keeps only whole seconds cannot show that nothing was written.</summary>
    public static bool MayDiffer(IReadOnlyList<DateTime> before, IReadOnlyList<DateTime> now) =>
        !before.SequenceEqual(now) || before.Any(time => time.Ticks % TimeSpan.TicksPerSecond == 0);
}
