using System.Text.Json;

namespace OvirtSpm.Node.Startup;

/// <summary>Runs the code path of an extend once, before a guest needs it.</summary>
/// <remarks>
/// The first extend JIT-compiles the client, the endpoint and the serializers. That takes 120 to 300 ms (measured), in which a fast guest
/// writes past the end of its volume. The request names a nonexistent volume, so it is always rejected and changes nothing. Ahead-of-time
/// compilation would make this and <see cref="TakeoverWarmup"/> unnecessary.
/// </remarks>
static class Warmup
{
    /// <param name="url">The address of this node's API.</param>
    public static async Task RunAsync(string url)
    {
        var reply = new ExtendVolumeReply($"{Guid.Empty}", AllocatedBytes: 0, MaximumBytes: 0, Epoch: 0, Seqno: 0,
            [new SegmentReply("", 0, 0)]);
        _ = JsonSerializer.Deserialize<ExtendVolumeReply>(JsonSerializer.Serialize(reply, WireJson.Options), WireJson.Options);
        // Use a long timeout. If the client disconnected early, the node could not identify it, and would log a denial in the event log.
        await using var self = new NodeClient(url, TimeSpan.FromMinutes(2));
        // Use the form of request that a host sends for its guest. It is refused: the volume does not exist, or there is no SPM yet.
        var extend = new ExtendVolumeRequest(SizeBytes: 1, HostId: 1, Generation: 1, Epoch: null) { Volume = $"{Guid.Empty}" };
        await Refusal.OrNullAsync(() => self.AskAsync(extend));
    }
}
