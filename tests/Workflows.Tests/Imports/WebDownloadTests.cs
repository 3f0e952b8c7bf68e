using System.Net;
using System.Net.Sockets;
using System.Text;
using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.Workflows.Tests.Imports;

public sealed class WebDownloadTests
{
    [Fact]
    public async Task A_file_that_has_become_shorter_is_not_resumed()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var serving = ServeAsync(server, "Content-Length: 4\r\n\r\nab", "Content-Length: 3\r\n\r\nabc");
        await using var download = new WebDownload(new($"http://{server.LocalEndpoint}/disk"));

        var refusal = await Assert.ThrowsAsync<Refusal>(() => download.CopyToAsync(Stream.Null));

        Assert.Contains("changed on the server", refusal.Message);
        await serving;
    }

    static async Task ServeAsync(TcpListener server, params string[] replies)
    {
        foreach (var reply in replies)
        {
            using var client = await server.AcceptTcpClientAsync();
            using var request = new StreamReader(client.GetStream());
            while (await request.ReadLineAsync() is [_, ..])
            {
                // The headers end with an empty line.
            }
            await request.BaseStream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\n{reply}"));
        }
    }
}
