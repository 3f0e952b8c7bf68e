using System.Net;
using System.Net.Sockets;
using OvirtSpm.Api.Client;

namespace OvirtSpm.Api.Tests;

public sealed class NodeSocketTests
{
    [Fact]
    public async Task A_connection_that_the_kernel_has_established_does_not_time_out_because_this_process_notices_it_late()
    {
        var stop = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        var noticed = new TaskCompletionSource();
        await Assert.ThrowsAsync<TimeoutException>(() => NodeSocket.WaitForAnswerAsync(socket, noticed.Task, TimeSpan.Zero, stop));

        await socket.ConnectAsync(listener.LocalEndpoint, stop);
        var waiting = NodeSocket.WaitForAnswerAsync(socket, noticed.Task, TimeSpan.Zero, stop);
        Assert.False(waiting.IsCompleted);
        noticed.SetResult();
        await waiting;
    }
}
