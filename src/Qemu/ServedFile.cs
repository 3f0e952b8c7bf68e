using System.Text.Json.Nodes;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Qemu;

/// <summary>Serves an image file from outside the pool on its own NBD socket, for the duration of one operation.</summary>
sealed class ServedFile : IAsyncDisposable
{
    const string ExportName = "source";

    public const string NodeName = "outside";

    readonly IServedVolume served;
    readonly DiskFormat format;

    readonly ScratchDirectory own;

    ServedFile(ScratchDirectory own, IServedVolume served, DiskFormat format) =>
        (this.own, this.served, this.format) = (own, served, format);

    /// <summary>The working directory for QEMU's tools.</summary>
    public string Directory => own.Path;

    public static ServedFile Serve(IVolumeServer server, string scratch, ImageSource source)
    {
        var directory = ScratchDirectory.Create(scratch, QemuImager.SocketPrefix);
        try
        {
            ToolUser.AdmitTo(directory.Path);
            var socket = Path.Combine(directory.Path, ExportName);
            var file = source.Format == DiskFormat.Vpc ? new SizedVhd(source.File) : source.File;
            var served = server.Serve(socket, new FileExport(ExportName, file));
            ToolUser.AdmitToSocket(socket);
            return new ServedFile(directory, served, source.Format);
        }
        catch
        {
            directory.Dispose();
            throw;
        }
    }

    /// <summary>
    /// The image's name on a tool's command line. It fixes the declared format and disables any backing file named in the header.
    /// </summary>
    public string Address => "json:" + Describe().ToJsonString();

    /// <summary>The same image as a <c>--blockdev</c> argument for qemu-storage-daemon.</summary>
    public string Node
    {
        get
        {
            var node = Describe();
            node["node-name"] = NodeName;
            return node.ToJsonString();
        }
    }

    JsonObject Describe()
    {
        var hasBacking = format is DiskFormat.Qcow2 or DiskFormat.Vmdk;
        var node = ServedImageNode.Of(QemuImageTool.Name(format), ExportName, ExportName, hasBacking);
        node["read-only"] = true;
        return node;
    }

    public async ValueTask DisposeAsync()
    {
        await served.DisposeAsync();
        own.Dispose();
    }
}
