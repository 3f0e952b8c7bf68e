using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Connections;

namespace OvirtSpm.SpmNode.Gateway;

/// <summary>
/// Forwards other hosts' TLS connections to a node without terminating them, so each domain still authenticates its own hosts.
/// </summary>
/// <remarks>
/// The server name is found by searching the ClientHello, not by parsing it. A false match is harmless, because the node authenticates the
/// connection itself.
/// </remarks>
sealed partial class Passthrough(NodeLinks nodes)
{
    /// <summary>The size of a TLS record header (RFC 8446, 5.1): type, version, and a 16-bit length.</summary>
    const int RecordHeaderBytes = 5;

    static readonly TimeSpan HelloTimeout = TimeSpan.FromSeconds(30);

    public ConnectionDelegate Divert(ConnectionDelegate next) => async connection =>
    {
        try
        {
            var name = ServerName().Match(await PeekHelloAsync(connection.Transport.Input));
            if (!name.Success)
            {
                await next(connection);
            }
            else if (nodes.Domains.Find(name.Groups[1].Success ? name.Groups[1].Value : DomainSet.First) is { } domain)
            {
                await using var node = await NodeLinks.ConnectAsync(domain.Options.State, connection.ConnectionClosed);
                await JoinAsync(connection.Transport, node);
            }
        }
        catch (Exception gone) when (gone is IOException or SocketException or OperationCanceledException or TimeoutException)
        {
            // The other host sees a closed connection, as it would without a gateway.
        }
    };

    static async Task<string> PeekHelloAsync(PipeReader input)
    {
        using var limit = new CancellationTokenSource(HelloTimeout);
        var header = await PeekAsync(RecordHeaderBytes);
        return Encoding.Latin1.GetString(await PeekAsync(RecordHeaderBytes + BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(3))));

        async Task<byte[]> PeekAsync(int count)
        {
            var read = (await input.ReadAtLeastAsync(count, limit.Token)).Buffer;
            var bytes = read.Length >= count ? read.Slice(0, count).ToArray() : throw new EndOfStreamException();
            input.AdvanceTo(read.Start);
            return bytes;
        }
    }

    static async Task JoinAsync(IDuplexPipe peer, Stream node)
    {
        using var ended = new CancellationTokenSource();
        Task[] copies = [peer.Input.CopyToAsync(node, ended.Token), node.CopyToAsync(peer.Output.AsStream(leaveOpen: true), ended.Token)];
        await Task.WhenAny(copies);
        await ended.CancelAsync();
        await Task.WhenAll(copies).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [GeneratedRegex(@"([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})\.(?:member|pool)\.spm\.invalid|member\.spm\.invalid")]
    private static partial Regex ServerName();
}
