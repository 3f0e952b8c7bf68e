using System.Net;
using System.Net.Sockets;
using OvirtSpm.Api.Client;

namespace OvirtSpm.Api.Tests;

/// <summary>A busy node as a client sees it: the kernel accepts the connection at once, and the TLS handshake starts late.</summary>
sealed class SlowListener : IDisposable
{
    readonly TcpListener listener = new(IPAddress.Loopback, 0);

    public SlowListener() => listener.Start();

    public int Port => ((IPEndPoint)listener.LocalEndpoint).Port;

    public string Url => $"http://{listener.LocalEndpoint}";

    /// <summary>Forwards the request's connection to a node, after more time than a kernel has to answer.</summary>
    public async Task<T> ForwardAsync<T>(Task<T> request, string nodeUrl)
    {
        using var near = await listener.AcceptTcpClientAsync();
        await Task.Delay(NodeSocket.AnswerLimit * 1.5);
        using var far = new TcpClient();
        await far.ConnectAsync(IPAddress.Loopback, new Uri(nodeUrl).Port);
        await Task.WhenAny(request, near.GetStream().CopyToAsync(far.GetStream()), far.GetStream().CopyToAsync(near.GetStream()));
        return await request;
    }

    public void Dispose() => listener.Dispose();
}
