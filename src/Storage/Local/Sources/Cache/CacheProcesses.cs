using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>Starts a process for each template in use, and finds it again: guests read from it for longer than a node or a command lives.</summary>
/// <param name="program">This program.</param>
/// <param name="kept">Where what was read is kept: not in memory, and not in a pool whose volumes read from it, which could not be changed then.</param>
/// <param name="sockets">Gone with a reboot, as the processes are.</param>
sealed class CacheProcesses(string program, string kept, string sockets) : ITemplateServers
{
    public const string UsualKept = "/var/lib/spm/templates", UsualSockets = "/run/spm/templates";

    const UnixFileMode OwnersOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>One that was killed, or ran out of memory, comes back: guests wait for it. One that was told to end does not.</summary>
    const string Keeper = "while :; do \"$0\" template serve \"$1\"; code=$?; [ $code -gt 128 ] && [ $code -ne 143 ] || exit $code; sleep 0.2; done";

    static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(20);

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
                // It has just been started, or is coming back.
                await Task.Delay(LookInterval, stop);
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
        ProcessIdentity? told = null;
        // Only while one is kept alive: a pid of an earlier boot may be anybody's by now. One that is just coming back says so at once.
        while (IsHeld(held) || told?.IsAlive == true)
        {
            told = File.Exists(owner) && ProcessIdentity.TryParse(await File.ReadAllTextAsync(owner)) is { } process && process.Signal(Native.SIGTERM) ? process : told;
            await Task.Delay(LookInterval);
        }
        if (File.Exists(SocketOf(template)))
        {
            // One that was killed leaves it.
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

    /// <summary>Held by who starts it again, for as long as it is to be there.</summary>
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

    /// <returns>Why it did not come up; null when it answers.</returns>
    async Task<string?> StartAsync(Guid template, CancellationToken stop)
    {
        // A session of its own: what ends the caller, or its terminal, does not end it.
        using var process = ProcessRunner.Start(
            ["setsid", "flock", "-o", "-w", "2", KeeperOf(template), "sh", "-c", Keeper, program, OrderOf(template)],
            why => $"setsid cannot be started ({why}): install util-linux.", "/");
        var complaint = process.StandardError.ReadToEndAsync(stop);
        return await process.StandardOutput.ReadLineAsync(stop) is not null ? null : (await complaint).Trim() is { Length: > 0 } said
            ? said
            : "the process that serves the template exited without any output.";
    }
}
