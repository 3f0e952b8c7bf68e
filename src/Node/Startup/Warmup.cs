using System.Text.Json;

namespace OvirtSpm.Node.Startup;

/// <summary>Walks the way of an extend once before a guest needs it.</summary>
/// <remarks>
/// The first request of its kind compiles client, endpoint and formats: measured 120 to 300 ms, in which a guest at device speed writes past
/// the end of its volume. The request names a volume that no pool has, so it is refused wherever it arrives and changes nothing.
/// Ahead-of-time compilation would make this needless, and <see cref="TakeoverWarmup"/>, too.
/// </remarks>
static class Warmup
{
    /// <param name="url">This node's own interface.</param>
    public static async Task RunAsync(string url)
    {
        var reply = new ExtendVolumeReply($"{Guid.Empty}", AllocatedBytes: 0, MaximumBytes: 0, Epoch: 0, Seqno: 0,
            [new SegmentReply("", 0, 0)]);
        _ = JsonSerializer.Deserialize<ExtendVolumeReply>(JsonSerializer.Serialize(reply, WireJson.Options), WireJson.Options);
        // Nobody waits for it. A node that finds the asker gone refuses it as a stranger, and says so in the pool's history.
        await using var self = new NodeClient(url, TimeSpan.FromMinutes(2));
        try
        {
            // As a host asks for its guest.
            await self.AskAsync(new ExtendVolumeRequest(SizeBytes: 1, HostId: 1, Generation: 1, Epoch: null) { Volume = $"{Guid.Empty}" });
        }
        catch (Refusal)
        {
            // As it must be: there is no such volume, or no SPM yet.
        }
    }
}
