using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using OvirtSpm.EndToEnd.Availability;

namespace OvirtSpm.EndToEnd.Web;

/// <summary>A port on this machine that leads to the API of a rack's host, which sees another machine.</summary>
sealed class RackPort : IDisposable
{
    readonly TcpListener listener = new(IPAddress.Loopback, 0);

    public RackPort(Rack rack, RackHost host)
    {
        listener.Start();
        _ = AcceptAsync(rack, host);
    }

    public string Address => $"{listener.LocalEndpoint}";

    public string Url => $"https://{Address}/";

    public void Dispose() => listener.Dispose();

    async Task AcceptAsync(Rack rack, RackHost host)
    {
        while (true)
        {
            _ = RelayAsync(await listener.AcceptTcpClientAsync(), rack.Start("relay", host.Name));
        }
    }

    static async Task RelayAsync(TcpClient browser, Process relay)
    {
        using (browser)
        using (relay)
        {
            var stream = browser.GetStream();
            await Task.WhenAny(stream.CopyToAsync(relay.StandardInput.BaseStream), relay.StandardOutput.BaseStream.CopyToAsync(stream));
            relay.StandardInput.Close();
        }
    }
}
