using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using OvirtSpm.Interop.Availability;

namespace OvirtSpm.Interop.Web;

/// <summary>A port on this machine that leads to the API of a rack's first host, which sees another machine.</summary>
sealed class RackPort : IDisposable
{
    readonly TcpListener listener = new(IPAddress.Loopback, 0);

    public RackPort(Rack rack)
    {
        listener.Start();
        _ = AcceptAsync(rack);
    }

    public string Url => $"https://{listener.LocalEndpoint}/";

    public void Dispose() => listener.Dispose();

    async Task AcceptAsync(Rack rack)
    {
        while (true)
        {
            _ = RelayAsync(await listener.AcceptTcpClientAsync(), rack.Start("relay", "hosta"));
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
