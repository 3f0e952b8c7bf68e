using System.Diagnostics;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Lab.Hosts;

/// <summary>The host records of a pool with one node, as another host would see them on the LUN.</summary>
internal sealed class LabLockspace
{
    private const int Alignment = 1 << 20;

    private readonly LabLun _lun;
    private readonly long _offset;

    public LabLockspace(LabLun lun)
    {
        _lun = lun;
        while (LeaderRecord.TryParse(LeaderKind.HostId, Read(lun.SectorSize), out _) != RecordError.None)
        {
            _offset += Alignment;
        }
    }

    /// <returns>Whether the node renewed its record within this time.</returns>
    public async Task<bool> RenewsAsync(TimeSpan within)
    {
        var before = Read(Alignment);
        for (var waited = Stopwatch.StartNew(); waited.Elapsed < within;)
        {
            await Task.Delay(100, TestContext.Current.CancellationToken);
            if (!Read(Alignment).AsSpan().SequenceEqual(before))
            {
                return true;
            }
        }
        return false;
    }

    /// <summary>Call it right after a renewal. It returns when the record has been unchanged for <paramref name="silence"/>.</summary>
    /// <returns>A stopwatch that has been running since the last renewal.</returns>
    public async Task<Stopwatch> LastRenewalAsync(TimeSpan silence)
    {
        var renewed = Stopwatch.StartNew();
        while (await RenewsAsync(silence))
        {
            renewed.Restart();
        }
        return renewed;
    }

    private byte[] Read(int length)
    {
        using var file = File.OpenHandle(_lun.File, share: FileShare.ReadWrite);
        var bytes = new byte[length];
        Assert.True(RandomAccess.Read(file, bytes, _offset) == length, $"the LUN '{_lun.Name}' has no lockspace");
        return bytes;
    }
}
