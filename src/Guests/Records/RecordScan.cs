using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Records;

/// <summary>Reads the records of many guests, several at a time.</summary>
static class RecordScan
{
    /// <summary>The threads of a LUN's data lane. With more, the guests' own requests would queue behind the scan.</summary>
    const int Readers = 8;

    /// <returns>The valid records by volume. A volume is left out if its read has failed, or was not tried after a failure.</returns>
    public static async Task<ConcurrentDictionary<Guid, GuestRecord>> ReadAsync(
        IEnumerable<VolumeInfo> volumes, Func<VolumeInfo, Task<GuestRecord?>> read)
    {
        ConcurrentQueue<VolumeInfo> waiting = new(volumes);
        ConcurrentDictionary<Guid, GuestRecord> records = [];
        await Task.WhenAll(Enumerable.Range(0, Readers).Select(_ => RunReaderAsync()));
        return records;

        async Task RunReaderAsync()
        {
            try
            {
                while (waiting.TryDequeue(out var volume))
                {
                    if (await read(volume) is { } record)
                    {
                        records[volume.Uuid] = record;
                    }
                }
            }
            catch (Exception failed) when (Defects.IsExpected(failed))
            {
                // The caller reads the missing volumes one by one, and reports the failure.
            }
        }
    }
}
