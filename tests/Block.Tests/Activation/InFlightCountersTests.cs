using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Block.Tests.Activation;

/// <summary>Ordinary files stand in for sysfs.</summary>
public sealed class InFlightCountersTests : IDisposable
{
    readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("spm-counters-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public void A_counter_stays_open_and_is_reopened_when_it_becomes_unreadable()
    {
        var path = Path.Combine(folder.CreateSubdirectory("253:4").FullName, "inflight");
        using var counters = new InFlightCounters(folder.FullName);
        File.WriteAllText(path, "       1       20\n");
        Assert.Equal(new InFlight(1, 20), counters.Read("253:4"));

        File.Move(path, $"{path}.removed");
        File.WriteAllText(path, "       0        3\n");
        Assert.Equal(new InFlight(1, 20), counters.Read("253:4"));

        using (var removed = new FileStream($"{path}.removed", FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            removed.SetLength(0);
        }
        Assert.Equal(new InFlight(0, 3), counters.Read("253:4"));
        Assert.ThrowsAny<IOException>(() => counters.Read("253:5"));
    }
}
