using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Tools.Bench;

/// <summary>An NBD client that writes only beyond the end of its volume, so that each write waits for a whole extend.</summary>
sealed class GrowingDisk(NbdClient client, long offsetBytes) : IAsyncDisposable
{
    /// <summary>What the extend for a held write adds.</summary>
    const long StrideBytes = 2 * DomainLimits.ExtentBytes;

    static readonly byte[] block = new byte[4096];

    public int Writes { get; private set; }

    public static async Task<GrowingDisk> OpenAsync(NodeProcess node, string volume, CancellationToken stop)
    {
        var active = await node.Api.ActivateAsync(volume, readOnly: false).WaitAsync(stop);
        return new GrowingDisk(await NbdClient.ConnectAsync(active.Socket, volume, stop), active.AllocatedBytes);
    }

    public async Task GrowAsync(CancellationToken stop)
    {
        var error = await client.WriteAsync(offsetBytes + Writes * StrideBytes, block, stop);
        if (error != 0)
        {
            throw Refusal.Unavailable($"a write beyond the end of a volume failed with NBD error {error}.");
        }
        Writes++;
    }

    public ValueTask DisposeAsync() => client.DisposeAsync();
}
