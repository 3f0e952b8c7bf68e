using System.Diagnostics;
using System.Text.Json;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Qemu;

/// <summary>A qemu-storage-daemon with one chain open as explicit block nodes, controlled by QMP over stdin and stdout.</summary>
/// <remarks>
/// Over NBD, qemu-img cannot open a layer with a relative backing file name, as oVirt uses, even if the parent is specified ("Cannot
/// generate a base directory for NBD nodes", QEMU 7.2). With explicit nodes, the names in the headers are ignored.
/// </remarks>
sealed class StorageDaemon : IAsyncDisposable
{
    public const string ExportName = "chain";

    const string SocketName = "chain.sock";

    static readonly TimeSpan QuitLimit = TimeSpan.FromSeconds(10);
    static readonly TimeSpan OpenLimit = TimeSpan.FromSeconds(1);
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    readonly Process process;
    readonly QmpSession session;
    readonly string root, name;
    readonly IReadOnlyList<ImageLayer> chain;
    readonly TimeProvider clock;

    /// <param name="root">The block node to export.</param>
    /// <param name="name">The image's name, for error messages.</param>
    StorageDaemon(Process process, QmpSession session, string directory, string root, string name, IReadOnlyList<ImageLayer> chain, TimeProvider clock) =>
        (this.process, this.session, Directory, this.root, this.name, this.chain, this.clock) = (process, session, directory, root, name, chain, clock);

    /// <param name="chain">The layers from the leaf down. Nothing below the last one is opened.</param>
    /// <param name="writable">Layers that are opened for writing.</param>
    public static Task<StorageDaemon> OpenAsync(
        ServedLayers layers, IReadOnlyList<ImageLayer> chain, Func<ImageLayer, bool> writable, TimeProvider clock, CancellationToken stop) => OpenAsync(
        chain.Reverse().SelectMany(layer => Nodes(layers, chain, layer, writable(layer))), layers.Directory, NodeName(chain, chain[0]), $"volume {chain[0].Volume}", chain, clock, stop);

    /// <summary>Opens an image from outside the pool, read-only.</summary>
    public static Task<StorageDaemon> OpenAsync(ServedFile file, string name, TimeProvider clock, CancellationToken stop) =>
        OpenAsync(["--blockdev", file.Node], file.Directory, ServedFile.NodeName, name, [], clock, stop);

    static async Task<StorageDaemon> OpenAsync(
        IEnumerable<string> nodes, string directory, string root, string name, IReadOnlyList<ImageLayer> chain, TimeProvider clock, CancellationToken stop)
    {
        var process = QemuProcess.Start(
            "qemu-storage-daemon", [.. nodes, "--chardev", "stdio,id=qmp", "--monitor", "chardev=qmp"], directory,
            "qemu-storage-daemon is not installed; it is needed to open image chains. Install qemu-system-common.", keepInputOpen: true);
        var complaint = process.StandardError.ReadToEndAsync(CancellationToken.None);
        // The daemon greets only after it has opened every layer.
        var limits = QmpLimits.Default with { GreetingTimeout = QmpLimits.Default.GreetingTimeout + chain.Count * OpenLimit };
        try
        {
            var session = await QmpSession.OpenAsync(
                new PipeStream(process.StandardOutput.BaseStream, process.StandardInput.BaseStream), limits, clock, stop);
            return new StorageDaemon(process, session, directory, root, name, chain, clock);
        }
        catch (Exception failed)
        {
            await process.KillAsync();
            process.Dispose();
            throw failed is QmpSessionException
                ? Refusal.Unavailable($"the image of {name} cannot be opened: {Last(await complaint) ?? failed.Message}")
                : failed;
        }
    }

    /// <summary>Exports the chain's guest-visible contents over NBD.</summary>
    /// <returns>The export's URI, with a socket path relative to <see cref="Directory"/>.</returns>
    public async Task<string> ExportAsync(CancellationToken stop, bool writable = false)
    {
        try
        {
            return await StartExportAsync(writable, stop);
        }
        catch (QmpCommandException failed)
        {
            throw Refusal.Unavailable($"{name} cannot be read: {failed.Message}");
        }
    }

    /// <summary>The working directory of the daemon and of the tools that use its export.</summary>
    public string Directory { get; }

    /// <summary>The full path of the export's socket.</summary>
    public string Socket => Path.Combine(Directory, SocketName);

    async Task<string> StartExportAsync(bool writable, CancellationToken stop)
    {
        await session.ExecuteAsync("nbd-server-start", json =>
        {
            json.WriteStartObject("addr");
            json.WriteString("type", "unix");
            json.WriteStartObject("data");
            json.WriteString("path", SocketName);
            json.WriteEndObject();
            json.WriteEndObject();
        }, stop);
        await session.ExecuteAsync("block-export-add", json =>
        {
            json.WriteString("type", "nbd");
            json.WriteString("id", ExportName);
            json.WriteString("node-name", root);
            json.WriteString("name", ExportName);
            json.WriteBoolean("writable", writable);
        }, stop);
        return $"nbd+unix:///{ExportName}?socket={SocketName}";
    }

    /// <summary>Writes what the leaf holds into the layer below, and flushes it.</summary>
    /// <exception cref="Refusal">QEMU refused the job or it failed; the leaf is unchanged.</exception>
    public async Task CommitAsync(IProgress<double> progress, CancellationToken stop)
    {
        var what = $"the content of volume {chain[0].Volume} could not be written into {chain[1].Volume}";
        try
        {
            await session.ExecuteAsync("block-commit", json =>
            {
                json.WriteString("job-id", "copy");
                json.WriteString("device", NodeName(chain, chain[0]));
                json.WriteBoolean("auto-dismiss", false);
                json.WriteString("base-node", NodeName(chain, chain[1]));
            }, stop);
            await FollowJobAsync(what, progress, stop);
        }
        catch (Exception failed) when (failed is QmpCommandException or QmpSessionException)
        {
            throw Refusal.Unavailable($"{what}: {failed.Message}");
        }
    }

    async Task FollowJobAsync(string what, IProgress<double> progress, CancellationToken stop)
    {
        var completing = false;
        while (true)
        {
            var job = (await session.ExecuteAsync("query-jobs", null, stop))[0];
            switch (job.GetProperty("status").GetString())
            {
                // Send job-complete only once: the job may leave "ready" just after a poll, and its next state rejects the command.
                case "ready" when !completing:
                    completing = true;
                    await session.ExecuteAsync("job-complete", json => json.WriteString("id", "copy"), stop);
                    break;
                case "concluded" when job.TryGetProperty("error", out var error):
                    throw Refusal.Unavailable($"{what}: {error.GetString()}");
                case "concluded":
                    return;
                default:
                    progress.Report(Share(job));
                    await Task.Delay(PollInterval, clock, stop);
                    break;
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            // Quitting writes back QEMU's caches, so it must precede closing the sockets.
            await session.ExecuteAsync("quit", null, CancellationToken.None);
            await process.WaitForExitAsync(CancellationToken.None).WaitAsync(QuitLimit, clock);
        }
        catch (Exception failed) when (failed is QmpSessionException or QmpCommandException or TimeoutException)
        {
            await process.KillAsync();
        }
        await session.DisposeAsync();
        process.Dispose();
    }

    static double Share(JsonElement job) =>
        job.GetProperty("total-progress").GetDouble() is > 0 and var total ? job.GetProperty("current-progress").GetDouble() / total : 0;

    static IEnumerable<string> Nodes(ServedLayers layers, IReadOnlyList<ImageLayer> chain, ImageLayer layer, bool writable)
    {
        var below = chain.SkipWhile(other => other != layer).Skip(1).FirstOrDefault();
        var access = (writable ? "" : ",read-only=on") + (writable && layer.PunchesHoles ? ",discard=unmap" : "");
        yield return "--blockdev";
        yield return $"driver=nbd,node-name={NodeName(chain, layer)}f,server.type=unix,server.path={layers.SocketOf(layer)},export={layer.Volume}{access}";
        yield return "--blockdev";
        yield return layer.Format == VolumeFormat.Raw
            ? $"driver=raw,node-name={NodeName(chain, layer)},file={NodeName(chain, layer)}f{access}"
            : below is null
                ? "{\"driver\":\"qcow2\",\"node-name\":\"" + NodeName(chain, layer) + "\",\"file\":\"" + NodeName(chain, layer) + "f\",\"backing\":null,\"read-only\":" + (writable ? "false" : "true") + "}"
                : $"driver=qcow2,node-name={NodeName(chain, layer)},file={NodeName(chain, layer)}f,backing={NodeName(chain, below)}{access}";
    }

    /// <summary>
    /// Names a node by its position in the chain. QEMU allows only 31 characters, and user-chosen UUIDs may differ only at the end.
    /// </summary>
    static string NodeName(IReadOnlyList<ImageLayer> chain, ImageLayer layer) => $"layer{chain.TakeWhile(other => other != layer).Count()}";

    static string? Last(string complaint) => complaint.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).LastOrDefault();
}
