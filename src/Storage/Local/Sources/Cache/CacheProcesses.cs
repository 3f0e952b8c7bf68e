using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>
/// Starts and finds one cache process per template in use. It is a separate process because guests outlive nodes and commands.
/// </summary>
/// <param name="program">The path of the spm executable.</param>
/// <param name="kept">
/// The directory of the cache files. It must not be in memory, or on the thin pool whose volumes read from it, which would block changes to
/// that pool.
/// </param>
/// <param name="sockets">The directory of the sockets, which must not survive a reboot.</param>
sealed class CacheProcesses(string program, string kept, string sockets) : ITemplateServers
{
    public const string DefaultCaches = "/var/lib/spm/templates", DefaultSockets = "/run/spm/templates";

    const UnixFileMode OwnersOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>
    /// The supervisor script. It restarts a process that was killed by a signal other than SIGTERM, as by the OOM killer, because guests
    /// are waiting for it.
    /// </summary>
    const string Keeper = "while :; do \"$0\" template serve \"$1\"; code=$?; [ $code -gt 128 ] && [ $code -ne 143 ] || exit $code; sleep 0.2; done";

    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    public string Sockets => sockets;

    public IReadOnlyList<string> Running() => Directory.Exists(sockets) ? Directory.GetFiles(sockets, "*.sock") : [];

    public async Task<string> ServeAsync(VolumeNotes template, CancellationToken stop)
    {
        var order = new CacheOrder(template.Uuid, template.From ?? throw new InvalidOperationException(
            "a locally created template has no source to serve from"),
            CacheOf(template.Uuid), SocketOf(template.Uuid));
        while (!await AnswersAsync(order, stop))
        {
            if (IsHeld(KeeperOf(template.Uuid)))
            {
                // The process is starting or restarting.
                await Task.Delay(PollInterval, stop);
                continue;
            }
            Directory.CreateDirectory(kept, OwnersOnly);
            Directory.CreateDirectory(sockets, OwnersOnly);
            order.Write(OrderOf(template.Uuid));
            if (await StartAsync(template.Uuid, stop) is { } problem && !IsHeld(KeeperOf(template.Uuid)))
            {
                throw Refusal.Unavailable(problem);
            }
        }
        return order.Socket;
    }

    public string? EditionOf(Guid template)
    {
        using var file = PieceFile.TryOpen(CacheOf(template), _ => { });
        return file?.Edition;
    }

    public async Task StopAsync(Guid template)
    {
        var (held, owner) = (KeeperOf(template), CacheServer.OwnerOf(CacheOf(template)));
        ProcessIdentity? signaled = null;
        // Signal only while the supervisor or the signaled process is alive, because a pid from an earlier boot may have been reused.
        // Reread the pid each time, in case the process has restarted.
        while (IsHeld(held) || signaled?.IsAlive == true)
        {
            signaled = File.Exists(owner) && ProcessIdentity.TryParse(await File.ReadAllTextAsync(owner)) is { } process
                && process.Signal(Native.SIGTERM) ? process : signaled;
            await Task.Delay(PollInterval);
        }
        if (File.Exists(SocketOf(template)))
        {
            // A killed process leaves its socket behind.
            File.Delete(SocketOf(template));
        }
    }

    public async Task ForgetAsync(Guid template)
    {
        await StopAsync(template);
        foreach (var path in Directory.Exists(kept) ? Directory.GetFiles(kept, $"{template}.*") : [])
        {
            File.Delete(path);
        }
    }

    string SocketOf(Guid template) => $"{sockets}/{template}.sock";

    string CacheOf(Guid template) => $"{kept}/{template}.cache";

    /// <summary>The lock file that is held while the supervisor runs.</summary>
    string KeeperOf(Guid template) => $"{kept}/{template}.keeper";

    string OrderOf(Guid template) => $"{kept}/{template}.json";

    static bool IsHeld(string path)
    {
        if (!File.Exists(path))
        {
            return false;
        }
        try
        {
            LockFile.Take(path).Dispose();
            return false;
        }
        catch (IOException)
        {
            return true;
        }
    }

    static async Task<bool> AnswersAsync(CacheOrder order, CancellationToken stop)
    {
        try
        {
            await using var client = await NbdClient.ConnectAsync(order.Socket, $"{order.Template}", stop);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <returns>Why the process failed to start; null once it is ready.</returns>
    async Task<string?> StartAsync(Guid template, CancellationToken stop)
    {
        // Use a new session, so that the process survives the caller and its terminal.
        using var process = ProcessRunner.Start(
            ["setsid", "flock", "-o", "-w", "2", KeeperOf(template), "sh", "-c", Keeper, program, OrderOf(template)],
            why => $"setsid cannot be started ({why}): install util-linux.", "/");
        var complaint = process.StandardError.ReadToEndAsync(stop);
        return await process.StandardOutput.ReadLineAsync(stop) is not null ? null : (await complaint).Trim() is { Length: > 0 } output
            ? output
            : "the process that serves the template exited without any output.";
    }
}
