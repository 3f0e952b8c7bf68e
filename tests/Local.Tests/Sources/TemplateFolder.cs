using System.Net;
using System.Net.Sockets;
using OvirtSpm.Linux;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Kernel;
using OvirtSpm.Storage.Local.Sources;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests.Sources;

/// <summary>A folder with sources of templates and what was copied from them; what a test started ends with it.</summary>
sealed class TemplateFolder : IAsyncDisposable
{
    readonly List<Action> endings = [];
    readonly TaskCompletionSource silence = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TemplateFolder(TimeProvider? clock = null)
    {
        Directory.CreateDirectory(At("schemes"));
        Directory.CreateDirectory(At("scratch"));
        Sources = new TemplateSources(new UnixVolumeServer(), At("scratch"), ImageFile.Open, new LocalFiles(), clock ?? TimeProvider.System, Notes.Add, At("schemes"));
    }

    public string Path { get; } = Directory.CreateTempSubdirectory("spm-tpl-").FullName;

    public TemplateSources Sources { get; }

    public List<string> Notes { get; } = [];

    /// <summary>A relay has passed on all that it will.</summary>
    public Task Silence => silence.Task;

    public string At(string name) => $"{Path}/{name}";

    /// <summary>A disk with data at its beginning and in its middle, zeros that take space, and a hole; it does not end with a sector.</summary>
    public string MakeDisk(string name)
    {
        using var file = File.Create(At(name));
        var data = new byte[1 << 20];
        new Random(name.Length).NextBytes(data);
        file.Write(data);
        file.Write(new byte[2 << 20]);
        file.Position = 20 << 20;
        file.Write(data.AsSpan(0, 5000));
        file.SetLength((40 << 20) + 512);
        return At(name);
    }

    /// <summary>As it is added and fetched.</summary>
    /// <returns>The file or directory that it was copied to.</returns>
    public async Task<string> CopyAsync(string uri, string format, bool allowDevices = false, Action<double>? told = null, CancellationToken stop = default)
    {
        var origin = Sources.Check(new TemplateOrigin(uri, format, allowDevices));
        await using var source = await Sources.OpenAsync(origin, stop);
        var target = At($"copy-{Guid.NewGuid():n}");
        if (format == "tree")
        {
            Directory.CreateDirectory(target);
        }
        else
        {
            using var file = File.Create(target);
            file.SetLength(source.SizeBytes);
        }
        await source.FillAsync(target, new Told(told ?? (_ => { })), stop);
        return target;
    }

    /// <summary>An NBD server of QEMU's on a socket here.</summary>
    public string Serve(string file, string format, string export)
    {
        Tool.Needs("qemu-nbd");
        var socket = At($"{Guid.NewGuid():n}"[..8]);
        // It is there when the first process ends.
        Tool.Run("qemu-nbd", "--fork", "--persistent", "--read-only", "--pid-file", socket + ".pid", "--socket", socket, "--format", format, "--export-name", export, file);
        var pid = int.Parse(File.ReadAllText(socket + ".pid"));
        endings.Add(() => Tool.Try("kill", "-9", $"{pid}"));
        return socket;
    }

    /// <summary>Passes connections on from a port of this host.</summary>
    /// <param name="most">So many bytes come from the server, and then nothing more.</param>
    /// <param name="closes">Whether the connection ends then.</param>
    public int Relay(string socket, long most = long.MaxValue, bool closes = true)
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        endings.Add(listener.Stop);
        _ = RelayAsync(listener, socket, most, closes);
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    /// <summary>Programs that work here, or were told of something here.</summary>
    public IReadOnlyList<string> Programs() =>
    [
        .. Directory.EnumerateDirectories("/proc").Where(entry => int.TryParse(System.IO.Path.GetFileName(entry), out _)).Select(entry =>
        {
            try
            {
                var words = File.ReadAllText(entry + "/cmdline").Replace('\0', ' ');
                return words.Contains(Path, StringComparison.Ordinal) || new FileInfo(entry + "/cwd").LinkTarget?.StartsWith(Path, StringComparison.Ordinal) == true ? words : null;
            }
            catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
            {
                return null;
            }
        }).OfType<string>().Where(words => !words.StartsWith("qemu-nbd", StringComparison.Ordinal)),
    ];

    public ValueTask DisposeAsync()
    {
        endings.ForEach(end => end());
        Directory.Delete(Path, recursive: true);
        return ValueTask.CompletedTask;
    }

    async Task RelayAsync(TcpListener listener, string socket, long most, bool closes)
    {
        try
        {
            while (true)
            {
                using var client = await listener.AcceptSocketAsync();
                using var server = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await server.ConnectAsync(new UnixDomainSocketEndPoint(socket));
                await using var here = new NetworkStream(client);
                await using var there = new NetworkStream(server);
                var asking = here.CopyToAsync(there);
                var buffer = new byte[64 << 10];
                for (var sent = 0L; sent < most && await there.ReadAsync(buffer) is > 0 and var count; sent += count)
                {
                    await here.WriteAsync(buffer.AsMemory(0, count));
                }
                silence.TrySetResult();
                await (closes ? Task.CompletedTask : asking);
            }
        }
        catch (Exception ended) when (ended is IOException or SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }
}
