using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>Stands between a node and QEMU, so that something can happen at exactly one command.</summary>
sealed class QmpRelay : IDisposable
{
    readonly Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    volatile Trap? trap;

    public QmpRelay(string path, string qemu)
    {
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen();
        _ = AcceptAsync(qemu);
    }

    /// <param name="isRun">QEMU gets the command, and the node not its answer. Otherwise QEMU does not get it.</param>
    /// <returns>Completes when <paramref name="act"/> has; the connection ends then.</returns>
    public Task At(string command, bool isRun, Func<Task> act) => (trap = new Trap(command, isRun, act)).Sprung.Task.WaitAsync(Hang.Limit);

    public void Dispose() => listener.Dispose();

    async Task AcceptAsync(string qemu)
    {
        while (true)
        {
            _ = RelayAsync(new NetworkStream(await listener.AcceptAsync(), ownsSocket: true), qemu);
        }
    }

    async Task RelayAsync(Stream node, string path)
    {
        await using var closed = node;
        await using var qemu = await new QemuMonitorSocket(path).ConnectAsync(default);
        string? awaited = null;
        await Task.WhenAny(
            PassAsync(node, qemu, line =>
            {
                if (trap is not { } set || awaited is not null || !line.Contains($"\"execute\":\"{set.Command}\"", StringComparison.Ordinal))
                {
                    return false;
                }
                awaited = $"{JsonNode.Parse(line)!["id"]}";
                return !set.IsRun;
            }),
            PassAsync(qemu, node, line => awaited is not null && $"{JsonNode.Parse(line)!["id"]}" == awaited));
    }

    async Task PassAsync(Stream from, Stream to, Func<string, bool> springs)
    {
        using var lines = new StreamReader(from, leaveOpen: true);
        while (await lines.ReadLineAsync() is { } line)
        {
            if (springs(line) && Interlocked.Exchange(ref trap, null) is { } set)
            {
                await set.Act();
                set.Sprung.SetResult();
                return;
            }
            await to.WriteAsync(Encoding.UTF8.GetBytes(line + "\n"));
        }
    }

    sealed record Trap(string Command, bool IsRun, Func<Task> Act)
    {
        public TaskCompletionSource Sprung { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
