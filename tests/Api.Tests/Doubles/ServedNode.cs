using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using OvirtSpm.Api.Http;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.Api.Tests;

/// <summary>The real API server on a loopback port of its own.</summary>
sealed class ServedNode : IAsyncDisposable
{
    readonly Socket listener;
    readonly WebApplication app;

    ServedNode(INodeService node, ApiServerOptions? doors, Socket listener)
    {
        this.listener = listener;
        Url = $"http://{listener.LocalEndPoint}";
        (doors ??= new()).Disks = new Workflows.Disks.DiskService(node, Url, () => new([]), new GuestOperations());
        doors.Guests = new WholeGuestService(node, Url, () => new([]));
        app = ApiServer.Build(listener, node, settings: doors);
    }

    public string Url { get; }

    /// <summary>What its settings come from.</summary>
    public IEnumerable<IConfigurationProvider> Settings => ((IConfigurationRoot)app.Configuration).Providers;

    public static async Task<ServedNode> StartAsync(INodeService node, ApiServerOptions? doors = null, Socket? listener = null)
    {
        var served = new ServedNode(node, doors, listener ?? NodeHost.Listen("127.0.0.1:0"));
        await served.app.StartAsync();
        return served;
    }

    public async ValueTask DisposeAsync()
    {
        await app.StopAsync();
        await app.DisposeAsync();
        listener.Dispose();
    }
}
