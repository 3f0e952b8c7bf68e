using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;

namespace OvirtSpm.EndToEnd.Images;

/// <summary>Serves a folder on loopback as <c>/BEHAVIOR/FILE</c>, also as a proxy. Each path's first response is cut off.</summary>
/// <remarks>
/// <c>moved</c> redirects to <c>ranges</c>; <c>plain</c> ignores ranges; <c>changed</c> has other content at the second request;
/// <c>html</c> labels the file as a web page; <c>endless</c> sends no length; <c>gzip</c> and <c>br</c> declare that encoding;
/// <c>login</c> redirects to <c>private</c>, which needs credentials.
/// </remarks>
sealed partial class ImageServer : IDisposable
{
    readonly TcpListener listener;
    readonly HashSet<string> seen = [];

    public ImageServer(string folder, TcpListener? listening = null)
    {
        listener = listening ?? Listen();
        _ = Task.Run(async () =>
        {
            while (true)
            {
                using var client = await listener.AcceptTcpClientAsync();
                // A client that refuses a response hangs up.
                await Task.WhenAny(RespondAsync(client.GetStream(), folder));
            }
        });
    }

    public string Url => $"http://{listener.LocalEndpoint}";

    /// <summary>The server that <c>login</c> redirects to; this one by default.</summary>
    public string Login { get; init; } = "";

    /// <summary>The files of which only the rest was sent.</summary>
    public ConcurrentQueue<string> Resumed { get; } = [];

    public static TcpListener Listen()
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return listener;
    }

    public void Dispose() => listener.Dispose();

    async Task RespondAsync(Stream stream, string folder)
    {
        var (reader, head) = (new StreamReader(stream), "");
        while (await reader.ReadLineAsync() is { Length: > 0 } line)
        {
            head += line + "\n";
        }
        var path = head.Split(' ')[1];
        var (behavior, file, isFirst) = (path.Split('/')[^2], path.Split('/')[^1], seen.Add(path));
        var bytes = behavior != "moved" && File.Exists($"{folder}/{file}") ? await File.ReadAllBytesAsync($"{folder}/{file}") : [];
        var from = behavior != "plain" && Range().Match(head) is { Success: true } range ? int.Parse(range.Groups[1].Value) : 0;
        var version = behavior == "changed" && !isFirst ? ++bytes[0] + 1 : 0;
        var status = behavior == "moved" ? $"302 Found\nLocation: /ranges/{file}"
            : behavior == "login" ? $"302 Found\nLocation: {Login}/private/{file}"
            : behavior == "private" && !head.Contains("Authorization: Basic") ? "401 Unauthorized"
            : bytes is [] ? "404 Not Found"
            : from > 0 ? $"206 Partial Content\nContent-Range: bytes {from}-{bytes.Length - 1}/{bytes.Length}" : "200 OK";
        if (from > 0 && bytes is not [])
        {
            Resumed.Enqueue(file);
        }
        var more = behavior == "html" ? "Content-Type: text/html\n"
            : behavior == "endless" ? "" : $"Content-Length: {Math.Max(0, bytes.Length - from)}\n";
        more += behavior is "gzip" or "br" ? $"Content-Encoding: {behavior}\n" : "";
        await stream.WriteAsync(
            Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\nETag: \"{version}\"\nConnection: close\n{more}\n".ReplaceLineEndings("\r\n")));
        await stream.WriteAsync(isFirst ? bytes.AsMemory(0, bytes.Length / 2) : bytes.AsMemory(Math.Min(from, bytes.Length)));
    }

    [GeneratedRegex(@"\nRange: bytes=(\d+)-")]
    private static partial Regex Range();
}
