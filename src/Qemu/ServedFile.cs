using System.Text.Json;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Qemu;

/// <summary>A disk image outside the pool, on a socket of its own and for as long as one piece of work lasts.</summary>
sealed class ServedFile : IAsyncDisposable
{
    const string ExportName = "source";

    public const string NodeName = "outside";

    readonly IServedVolume served;
    readonly DiskFormat format;

    /// <summary>Null when the directory is other work's.</summary>
    readonly ScratchDirectory? own;

    ServedFile(string directory, ScratchDirectory? own, IServedVolume served, DiskFormat format) => (Directory, this.own, this.served, this.format) = (directory, own, served, format);

    /// <summary>Where the tools work.</summary>
    public string Directory { get; }

    public static ServedFile Serve(IVolumeServer server, string scratch, ImageSource source)
    {
        var directory = ScratchDirectory.Create(scratch, QemuImager.SocketPrefix);
        try
        {
            ToolUser.AdmitTo(directory.Path);
            return Serve(server, directory.Path, directory, source);
        }
        catch
        {
            directory.Dispose();
            throw;
        }
    }

    /// <param name="directory">Of volumes that the same tool writes.</param>
    public static ServedFile ServeBeside(IVolumeServer server, string directory, ImageSource source) => Serve(server, directory, null, source);

    static ServedFile Serve(IVolumeServer server, string directory, ScratchDirectory? own, ImageSource source)
    {
        var socket = Path.Combine(directory, ExportName);
        var served = server.Serve(socket, new FileExport(ExportName, source.Format == DiskFormat.Vpc ? new SizedVhd(source.File) : source.File));
        ToolUser.AdmitToSocket(socket);
        return new ServedFile(directory, own, served, source.Format);
    }

    /// <summary>For a tool's command line: the declared format, and no backing file whatever a header says.</summary>
    public string Address => "json:" + JsonSerializer.Serialize(Describe());

    /// <summary>The same as a node of qemu-storage-daemon.</summary>
    public string Node
    {
        get
        {
            var node = Describe();
            node["node-name"] = NodeName;
            return JsonSerializer.Serialize(node);
        }
    }

    Dictionary<string, object?> Describe()
    {
        var node = new Dictionary<string, object?>
        {
            ["driver"] = QemuImageTool.Name(format),
            ["read-only"] = true,
            ["file"] = new Dictionary<string, object?>
            {
                ["driver"] = "nbd",
                ["server"] = new Dictionary<string, string> { ["type"] = "unix", ["path"] = ExportName },
                ["export"] = ExportName,
            },
        };
        if (format is DiskFormat.Qcow2 or DiskFormat.Vmdk)
        {
            node["backing"] = null;
        }
        return node;
    }

    public async ValueTask DisposeAsync()
    {
        await served.DisposeAsync();
        own?.Dispose();
    }
}
