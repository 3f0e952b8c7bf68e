using OvirtSpm.Linux.Libvirt;

namespace OvirtSpm.Linux.Tests;

public sealed class StatusFilesTests : IDisposable
{
    readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("spm-status-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public void A_guest_is_polled_once_for_a_change_of_its_file_and_regularly_if_it_has_none()
    {
        var (files, path) = (new StatusFiles(folder.FullName, new StoppedClock()), Path.Combine(folder.FullName, "seen.xml"));
        File.WriteAllText(path, "");
        var (seen, hidden) = (0, 0);
        using var first = files.Watch("seen", () => seen++);
        using var second = files.Watch("hidden", () => hidden++);

        for (var check = 0; check < 10; check++)
        {
            files.CheckAll();
        }
        Assert.Equal((0, 2), (seen, hidden));

        File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch);
        files.CheckAll();
        files.CheckAll();
        Assert.Equal(1, seen);
    }

    sealed class StoppedClock : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
