using OvirtSpm.Contracts;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Machines;

/// <summary>Writes just beyond the end of a thin volume, so that each write needs an extend, and remembers what was acknowledged.</summary>
sealed class GrowingWriter(LargePool.Host host, Guid volume) : IAsyncDisposable
{
    const uint NoSpace = 28;

    readonly List<long> acknowledged = [];
    GuestData? data;

    public LargePool.Host Host => host;

    public int Acknowledged => acknowledged.Count;

    public int Refused { get; private set; }

    public static async Task<GrowingWriter> CreateAsync(LargePool.Host host)
    {
        var writer = new GrowingWriter(host, Guid.NewGuid());
        await host.Client.AskAsync(new CreateVolumeRequest(writer.Name, null, 2L << 40, "cow", $"disk{host.Id}"));
        await writer.ConnectAsync();
        return writer;
    }

    string Name => $"{volume}";

    /// <summary>Also after a restart of the node.</summary>
    public async Task ConnectAsync()
    {
        await DisposeAsync();
        var active = await host.Client.ActivateAsync(Name, readOnly: false);
        data = new GuestData(volume, await NbdClient.ConnectAsync(active.Socket, Name, TestContext.Current.CancellationToken));
    }

    /// <returns>False if the volume got no space in time, which pauses a guest.</returns>
    public async Task<bool> GrowAsync()
    {
        var block = (await host.Client.StatusAsync()).Active.Single().AllocatedBytes / GuestData.BlockBytes;
        var error = await data!.WriteAsync(block);
        if (error != 0)
        {
            Assert.Equal(NoSpace, error);
            Refused++;
            return false;
        }
        acknowledged.Add(block);
        return true;
    }

    public async Task ReadBackAsync()
    {
        foreach (var block in acknowledged)
        {
            await data!.ReadBackAsync(block, 1);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (data?.Disk.DisposeAsync() ?? default);
        data = null;
    }
}
