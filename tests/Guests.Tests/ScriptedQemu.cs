using System.Text.Json.Nodes;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Guests.Tests;

/// <summary>A QEMU with one disk, whose guest writes one sector after another. It reconnects to a node that has restarted.</summary>
/// <remarks>There is a crash point before each command that changes its state, and another before the reply.</remarks>
sealed class ScriptedQemu : IQmpTransport
{
    public const int DataOffset = 1 << 20, SectorBytes = 512;

    static readonly byte[] Sector = [.. Enumerable.Repeat((byte)1, SectorBytes)];

    readonly GuestWorld world;
    readonly GuestHost host;
    readonly List<QmpPipe> monitors = [];
    (INbdExport Export, Task<NbdError> Reply)? writing;
    CommitJob? job;
    bool startsOnArrival = true;

    public ScriptedQemu(GuestWorld world, GuestHost host, string status)
    {
        (this.world, this.host, Status) = (world, host, status);
        Images = new ScriptedImages(host.SocketOf(GuestWorld.Disk));
        WritePeriodically();
    }

    public string Name => GuestHost.Qmp;

    /// <summary>QEMU's run state, or "exited".</summary>
    public string Status { get; set; }

    public string Migration { get; set; } = "none";

    public bool HasExited => Status == "exited";

    public ScriptedImages Images { get; }

    /// <summary>The number of resizes that change only the size in QEMU's memory.</summary>
    public int FailingHeaderWrites { get; set; }

    /// <summary>The size that the last resize has stored in the image.</summary>
    public long? HeaderSizeBytes { get; private set; }

    public bool HasOpen(string socket) => !HasExited && Images.Sockets.ContainsValue(socket);

    public void Kill()
    {
        Status = "exited";
        monitors.ForEach(monitor => monitor.HangUp());
    }

    public ValueTask<Stream> ConnectAsync(CancellationToken stop)
    {
        var monitor = HasExited ? throw new IOException("connection refused") : new QmpPipe(Receive);
        monitor.Send(JsonNode.Parse("""{"QMP":{"version":{"qemu":{"major":7,"minor":2,"micro":0}},"capabilities":[]}}""")!);
        monitors.Add(monitor);
        return new(monitor);
    }

    /// <summary>Issues the next write, or collects the one that the node holds. An I/O error pauses the guest.</summary>
    public void Write()
    {
        if (Status != "running" || job?.Status == "pending" || host.ExportAt(Images.SocketAt(0)) is not { ReadOnly: false } export)
        {
            return;
        }
        if (writing?.Export != export)
        {
            writing = (export, WriteAsync(export, world.Written));
        }
        if (writing.Value.Reply is { IsCompleted: true } reply)
        {
            writing = null;
            if (reply.Result == NbdError.None)
            {
                world.Written++;
                return;
            }
            Pause(reply.Result == NbdError.NoSpace);
        }
    }

    void Pause(bool nospace)
    {
        Status = "io-error";
        if (Images.IoStatus == "ok")
        {
            Images.IoStatus = nospace ? "nospace" : "failed";
        }
        var error = new { Event = "BLOCK_IO_ERROR", Data = new { NodeName = Images.Chain[0], nospace, Action = "stop" } };
        monitors.ForEach(monitor => monitor.Send(error));
    }

    public void MigrateTo(ScriptedQemu target)
    {
        Migration = target.Migration = "active";
        world.After(200, () => world.Step("switchover", () =>
        {
            if (HasExited || target.HasExited || Migration != "active")
            {
                Migration = "failed";
                target.Kill();
                return;
            }
            Migration = target.Migration = "completed";
            (Status, target.Status) = ("postmigrate", target.startsOnArrival ? "running" : "paused");
            target.Write();
        }));
    }

    void WritePeriodically()
    {
        Write();
        world.After(250, IfAlive(WritePeriodically));
    }

    Task<NbdError> WriteAsync(INbdExport export, int sector)
    {
        var reply = Task.FromResult(NbdError.Io);
        // A cancellable wait would continue on the thread pool. So a held write outlives its QEMU, as with device-mapper.
        host.Process.Deliver(() => reply = export.WriteAsync(DataOffset + sector * SectorBytes, Sector, fua: false, default).AsTask());
        return reply;
    }

    void Receive(QmpPipe monitor, JsonNode message)
    {
        var (command, id) = ((string)message["execute"]!, (long)message["id"]!);
        if (command.Contains("query") || command is "qmp_capabilities" or "block-set-write-threshold")
        {
            world.After(0, IfAlive(() => monitor.Send(new { id, Return = Query(command, message["arguments"]) })));
            return;
        }
        world.Step($"QEMU on {host.Address} receives {command}", IfAlive(() =>
        {
            var error = Execute(command, message["arguments"] ?? new JsonObject());
            world.Step($"QEMU replies {error}", IfAlive(() => monitor.Send(
                error is null ? new { id, Return = "" } : new { id, Error = new { Class = "GenericError", Desc = error } })));
        }));
    }

    Action IfAlive(Action act) => () => (HasExited ? null : act)?.Invoke();

    object Query(string command, JsonNode? arguments) => command switch
    {
        "qmp_capabilities" or "block-set-write-threshold" => new { },
        "query-status" => new { Status },
        "query-migrate" => new { Status = Migration },
        "query-jobs" or "query-block-jobs" => job is null ? [] : new[] { job },
        _ => Images.Query(command, arguments),
    };

    /// <returns>The error, if the command is rejected.</returns>
    string? Execute(string command, JsonNode arguments)
    {
        var node = (string?)arguments["node-name"] ?? "";
        switch (command)
        {
            case "blockdev-add":
                return Images.Sockets.TryAdd(node, (string?)arguments["file"]?["server"]?["path"]) ? null : "duplicate node name";
            case "blockdev-del":
                return !Images.Chain.Contains(node) && Images.Sockets.Remove(node) ? null : "the node is in use or missing";
            case "transaction":
                Images.Chain.InsertRange(0, arguments["actions"]!.AsArray().Select(action => (string)action!["data"]!["overlay"]!));
                break;
            case "block-dirty-bitmap-remove":
                return Images.InconsistentBitmaps.Remove((string)arguments["name"]!) ? null : "no such bitmap";
            case "block_resize" when Images.InconsistentBitmaps is not []:
                return "a bitmap is inconsistent";
            case "block_resize":
                Images.SizeBytes = (long)arguments["size"]!;
                if (FailingHeaderWrites-- > 0)
                {
                    return "Failed to update the image size: Input/output error";
                }
                HeaderSizeBytes = Images.SizeBytes;
                break;
            case "block-commit":
                job = new CommitJob((string)arguments["job-id"]!, "ready");
                break;
            case "job-complete":
                job = job! with { Status = "waiting" };
                CopyTopToBase();
                break;
            case "job-finalize" or "job-cancel":
                Images.Chain.RemoveRange(0, command == "job-finalize" ? 1 : 0);
                job = job! with { Status = "concluded" };
                break;
            case "job-dismiss":
                job = null;
                break;
            case "stop" or "cont" when Status == "inmigrate":
                startsOnArrival = command == "cont";
                break;
            case "stop" or "cont":
                if (command == "cont" && Status == "io-error")
                {
                    monitors.ForEach(monitor => monitor.Send(new { Event = "RESUME" }));
                }
                Status = command == "cont" ? "running" : "paused";
                Assert.False(world.Hosts.All(one => one.Qemu?.Status == "running"), "the guest runs on both hosts");
                break;
            case "migrate":
                MigrateTo(world.Spm.Qemu!);
                break;
            case "migrate_cancel":
                Migration = Migration == "active" ? "cancelled" : Migration;
                break;
            case "quit":
                Kill();
                break;
            case not ("migrate-set-capabilities" or "migrate-incoming" or "block-job-set-speed" or "human-monitor-command"):
                throw new NotSupportedException($"the scripted QEMU does not know '{command}'");
        }
        return null;
    }

    /// <summary>The base is complete only in the state "pending", in which the guest's writes wait.</summary>
    void CopyTopToBase()
    {
        if (host.ExportAt(Images.SocketAt(1)) is not { } target)
        {
            world.After(100, IfAlive(CopyTopToBase));
            return;
        }
        for (var sector = 0; sector < world.Written; sector++)
        {
            Assert.True(WriteAsync(target, sector) is { IsCompleted: true, Result: NbdError.None }, "the base is not writable");
        }
        job = job! with { Status = "pending" };
    }

    sealed record CommitJob(string Device, string Status, string Type = "commit");
}
