using System.Collections.Concurrent;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Api.Channels;

/// <summary>A request names only the ranges and their place in the shared memory, so the data crosses no socket.</summary>
/// <param name="onOtherHost">Serves the transfers while another host is the SPM; null on local storage.</param>
/// <param name="openMemory">Maps a client's memory; it returns null if that is not possible.</param>
sealed class NodeChannels(
    INodeService node, TransferDelegate? onOtherHost, Func<ChannelRequest, ISharedMemory?> openMemory, TimeProvider clock) : IChannels
{
    const int MaxOpen = 64;

    readonly ConcurrentDictionary<string, Channel> open = [];

    public async Task<ChannelReply> OpenAsync(string transfer, ChannelRequest request)
    {
        if (open.Count >= MaxOpen || openMemory(request) is not { } memory)
        {
            throw Refusal.Conflict("this node cannot share memory with the client. Use the transfer's 'content' route.");
        }
        try
        {
            var channel = new Channel(await OpenDiskAsync(transfer), memory, new("a channel", TimeSpan.MaxValue, clock));
            var id = $"{Guid.NewGuid()}";
            open[id] = channel;
            channel.Running = RunAsync(id, channel);
            return new ChannelReply(id);
        }
        catch
        {
            memory.Dispose();
            throw;
        }
    }

    public Task TransferAsync(string id, string ranges, int offset)
    {
        var channel = Find(id);
        return channel.Session.UseAsync(disk =>
        {
            var (runs, memory) = (RangeList.Parse(ranges, disk.SizeBytes), channel.Memory.Memory);
            var bytes = DiskPiece.DataBytes(runs);
            if (offset < 0 || bytes > memory.Length - offset)
            {
                throw Refusal.Invalid($"{bytes} bytes at {offset} do not fit into the shared memory.");
            }
            return disk.TransferAsync(new DiskPiece(runs, memory.Slice(offset, (int)bytes)));
        });
    }

    public Task CompleteAsync(string id) => Find(id).Session.UseAsync(disk => disk.CompleteAsync());

    public async Task CloseAsync(string id)
    {
        if (open.TryGetValue(id, out var channel))
        {
            await channel.Closing.CancelAsync();
            await channel.Running;
        }
    }

    public Task AbandonAllAsync() => Task.WhenAll(open.Select(async one =>
    {
        await AbandonAsync(one.Value.Disk);
        await CloseAsync(one.Key);
    }));

    async Task<IChannelDisk> OpenDiskAsync(string transfer)
    {
        if (await node.RedirectToLeaderAsync() is not { } spm)
        {
            return new SpmDisk(node, node.Transfers.Get(transfer));
        }
        return await (onOtherHost ?? throw Refusal.Conflict("only the SPM can move this data.")).OpenAsync(spm, transfer);
    }

    async Task RunAsync(string id, Channel channel)
    {
        try
        {
            await channel.Session.RunAsync(channel.Disk, () => channel.Memory.IsInUse, channel.Closing.Token);
        }
        catch (OperationCanceledException)
        {
            // The client has closed the channel, and ends the transfer itself.
        }
        catch (Refusal)
        {
            await AbandonAsync(channel.Disk);
        }
        finally
        {
            await channel.Disk.DisposeAsync();
            channel.Memory.Dispose();
            open.TryRemove(id, out _);
        }
    }

    static async Task AbandonAsync(IChannelDisk disk)
    {
        try
        {
            await disk.AbandonAsync();
        }
        catch (Refusal)
        {
            // The transfer has ended already, or ends at the SPM's idle limit.
        }
    }

    Channel Find(string id) => open.GetValueOrDefault(id) ?? throw Refusal.Unavailable(
        "this host's node has lost the transfer, because it was stopped or restarted. Start again.");

    sealed record Channel(IChannelDisk Disk, ISharedMemory Memory, DiskSession<IChannelDisk> Session)
    {
        public CancellationTokenSource Closing { get; } = new();

        public Task Running { get; set; } = Task.CompletedTask;
    }
}
