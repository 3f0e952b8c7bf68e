using System.Diagnostics;
using System.Net.Sockets;

namespace OvirtSpm.Walk.Hosts;

/// <summary>A node, a gateway or libvirtd, which is restarted as systemd would.</summary>
sealed class Service(Host host, string name, string[] line)
{
    readonly Lock gate = new();
    readonly HttpClient api = new(new SocketsHttpHandler
    {
        UseProxy = false,
        AllowAutoRedirect = false,
        ConnectCallback = async (_, stop) =>
        {
            var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(host.ApiSocketOf(name)), stop);
            return new NetworkStream(socket, ownsSocket: true);
        },
    }) { Timeout = TimeSpan.FromSeconds(30) };
    int holds;

    public Process? Process { get; private set; }

    public void Supervise()
    {
        for (; ; Thread.Sleep(500))
        {
            lock (gate)
            {
                if (holds > 0 || Retry.Try(() => Process = host.StartLogged(name, line)) is not null)
                {
                    continue;
                }
            }
            Process!.WaitForExit();
            Transcript.Add($"# {this} exited with {Process.ExitCode}");
            Fault.Unless(Process.ExitCode - 128 is < 0 or Libc.Sigkill or Libc.Sigterm, $"{this} crashed with {Process.ExitCode}");
        }
    }

    /// <summary>Stops the process, and keeps it down during an action.</summary>
    public void WhileDown(int signal, Action action)
    {
        lock (gate)
        {
            holds++;
            Process.Signal(signal);
        }
        Transcript.Add($"# kill -{signal} {this}");
        Fault.Unless(Process?.WaitForExit(Hang.Limit) != false, $"{this} does not exit");
        action();
        lock (gate)
        {
            holds--;
        }
    }

    public JsonNode Get(string route)
    {
        try
        {
            using var reply = api.GetAsync($"http://localhost/v1/{route}").GetAwaiter().GetResult();
            var body = reply.Content.ReadAsStringAsync().Result;
            return reply.IsSuccessStatusCode ? JsonNode.Parse(body)! : throw new Retry($"{this}, {route}: {reply.StatusCode} {body}");
        }
        catch (Exception failed) when (failed is HttpRequestException or OperationCanceledException)
        {
            throw new Retry($"{this}, {route}: {failed.Message}");
        }
    }

    public override string ToString() => $"{host}-{name}";
}
