using System.Text.Json;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Tests.Doubles;

/// <summary>A guest with disks behind a QMP double: one-shot thresholds, ENOSPC pauses, cont. Behaves as QEMU 7.2 was seen to.</summary>
/// <remarks>A device keeps the io-status of its first error. Only one defined with -drive has it reset by cont.</remarks>
internal sealed class GuestDouble
{
    private readonly List<Disk> disks = [];

    public GuestDouble() => Server.Answer = Answer;

    public QmpServerDouble Server { get; } = new();

    public string Status { get; set; } = "running";

    /// <summary>Commands that change something, in order: "threshold disk0-nbd 160", "cont".</summary>
    public List<string> Acts { get; } = [];

    /// <summary>What <c>query-jobs</c> lists.</summary>
    public string Jobs { get; set; } = "[]";

    /// <summary>False for a monitor that is connected only for each request, and so receives no events.</summary>
    public bool SendsEvents { get; set; } = true;

    /// <summary>Commands QEMU leaves unanswered for now.</summary>
    public HashSet<string> Silent { get; } = [];

    /// <summary>Told of each command before it is answered.</summary>
    public Action<string> OnCommand { get; set; } = _ => { };

    public Disk Add(string name, string socketPath, long allocated)
    {
        var disk = new Disk(name, socketPath) { AllocatedBytes = allocated };
        disks.Add(disk);
        return disk;
    }

    public void Remove(Disk disk) => disks.Remove(disk);

    /// <summary>The guest writes up to an offset; QEMU reports, fails and stops as it does.</summary>
    public void Write(Disk disk, long end)
    {
        disk.HighestBytes = Math.Max(disk.HighestBytes, end);
        if (disk.ThresholdBytes > 0 && end > disk.ThresholdBytes)
        {
            var threshold = disk.ThresholdBytes;
            disk.ThresholdBytes = 0;
            Emit("BLOCK_WRITE_THRESHOLD",
                $$"""{"node-name": "{{disk.Node}}", "write-threshold": {{threshold}}, "amount-exceeded": {{end - threshold}}}""");
        }
        disk.WaitingEnd = end;
        Settle(disk);
    }

    /// <summary>Resumes the guest, which retries its failed requests.</summary>
    public void Continue()
    {
        Status = "running";
        foreach (var disk in disks.Where(disk => disk.IsDrive))
            disk.IoStatus = "ok";
        Emit("RESUME", "{}");
        disks.ForEach(Settle);
    }

    /// <summary>A new process: thresholds and counters are gone, the volumes are not.</summary>
    public void Restart()
    {
        Server.Hangup();
        foreach (var disk in disks)
            (disk.ThresholdBytes, disk.HighestBytes, disk.IoStatus) = (0, 0, "ok");
        Status = "running";
    }

    public void IoError(Disk disk, bool nospace, string action = "stop")
    {
        if (action == "stop" && disk.IoStatus == "ok")
            disk.IoStatus = nospace ? "nospace" : "failed";
        Emit("BLOCK_IO_ERROR",
            $$"""{"device": "", "nospace": {{(nospace ? "true" : "false")}}, "node-name": "{{disk.Name}}", "reason": "x", "operation": "write", "action": "{{action}}"}""");
        if (action != "stop" || Status != "running")
            return;
        Status = "io-error";
        Emit("STOP", "{}");
    }

    /// <summary>Issues the disk's pending request, which pauses the guest if it fails.</summary>
    public void Settle(Disk disk)
    {
        if (disk.Fails)
            IoError(disk, nospace: false);
        else if (disk.IsOutOfSpace)
            IoError(disk, nospace: true);
    }

    private void Emit(string name, string data)
    {
        if (SendsEvents)
            Server.Event(name, data);
    }

    private string Links()
    {
        var links = disks.SelectMany(disk => disk.Images.Select((image, depth) => (image, IsWritten: depth == 0 && !disk.ReadOnly)))
            .ToList();
        return JsonSerializer.Serialize(new
        {
            nodes = links.SelectMany(link => new[] { link.image, $"{link.image}-nbd" })
                .Select((name, id) => new { id, name, type = "block-driver" }),
            edges = links.Select((link, at) => new
            {
                name = "file", parent = 2 * at, child = 2 * at + 1, perm = new[] { link.IsWritten ? "write" : "consistent-read" },
            }),
        });
    }

    private string? Answer(string command, JsonElement arguments)
    {
        OnCommand(command);
        if (Silent.Contains(command))
            return null;
        switch (command)
        {
            case "query-jobs":
                return Jobs;
            case "query-named-block-nodes" when Jobs.Contains("stream"): // a segmentation fault
                Server.Listening = false;
                Server.Hangup();
                return null;
            case "query-named-block-nodes":
                return "[" + string.Join(',', disks.Select(disk => disk.Describe())) + "]";
            case "x-debug-query-block-graph":
                return Links();
            case "query-block-jobs" or "query-block-exports":
                return "[]";
            case "query-blockstats" when arguments.ValueKind is JsonValueKind.Undefined:
                return "[" + string.Join(',', disks.Select(disk => disk.DeviceStatistics())) + "]";
            case "query-blockstats":
                return "[" + string.Join(',', disks.Select(disk => disk.Statistics())) + "]";
            case "query-block":
                return "[" + string.Join(',', disks.Select(disk => disk.Device())) + "]";
            case "query-status":
                return $$"""{"status": "{{Status}}", "singlestep": false, "running": {{(Status == "running" ? "true" : "false")}}}""";
            case "block-set-write-threshold":
                var node = arguments.GetProperty("node-name").GetString()!;
                var offset = arguments.GetProperty("write-threshold").GetInt64();
                if (disks.Find(disk => disk.Node == node) is not { RefusesThresholds: false } found)
                    throw new QmpCommandException(command, "GenericError", $"Device '{node}' not found");
                found.ThresholdBytes = offset;
                Acts.Add($"threshold {node} {offset}");
                return "{}";
            case "cont":
                Acts.Add("cont");
                Continue();
                return "{}";
            case "quit":
                Acts.Add("quit");
                Server.Listening = false;
                Server.Hangup();
                return "{}";
            default:
                throw new QmpCommandException(command, "CommandNotFound", $"The command {command} has not been found");
        }
    }

    internal sealed class Disk(string name, string socketPath)
    {
        public string Name => name;

        public string Node => $"{name}-nbd";

        public long AllocatedBytes { get; set; }

        public long ThresholdBytes { get; set; }

        public long HighestBytes { get; set; }

        public long WaitingEnd { get; set; }

        public string IoStatus { get; set; } = "ok";

        public bool RefusesThresholds { get; set; }

        public bool ReadOnly { get; set; }

        /// <summary>The device was defined with -drive, not -blockdev.</summary>
        public bool IsDrive { get; set; }

        /// <summary>The pending request fails with EIO.</summary>
        public bool Fails { get; set; }

        /// <summary>The pending write fails with ENOSPC wherever it goes, as on a full file system or storage array.</summary>
        public bool IsFullBelow { get; set; }

        public bool IsOutOfSpace => IsFullBelow || WaitingEnd > AllocatedBytes;

        public int Layers { get; set; } = 1;

        /// <summary>The format nodes, top first.</summary>
        public IEnumerable<string> Images => Enumerable.Range(1, Layers - 1).Select(depth => $"{name}.{depth}").Prepend(name);

        private string Identity => $$""" "device": "{{(IsDrive ? name : "")}}", "qdev": "/machine/{{name}}" """;

        public string Describe() => string.Join(',', Images.Select(image =>
            $$"""{"node-name": "{{image}}", "drv": "qcow2", "write_threshold": 0, {{Access(image)}} },"""
            + $$"""{"node-name": "{{image}}-nbd", "drv": "nbd", "write_threshold": {{ThresholdBytes}}, {{Access(image)}} }"""));

        public string Statistics() => string.Join(',', Images.Select(image =>
            $$"""{"node-name": "{{image}}-nbd", "stats": {"wr_highest_offset": {{HighestBytes}}} },"""
            + $$"""{"node-name": "{{image}}", "stats": {"wr_highest_offset": 0}, "parent": {"node-name": "{{image}}-nbd"} }"""));

        public string DeviceStatistics() => $"{{{Identity}, "
            + string.Join(""", "backing": {""", Images.Select(image => $"\"node-name\": \"{image}\"")) + new string('}', Layers);

        public string Device() =>
            $$"""{ {{Identity}}, "io-status": "{{IoStatus}}", "inserted": {"node-name": "{{name}}", {{Access(name)}} } }""";

        private string Access(string image) => image == name
            ? $$""" "ro": {{(ReadOnly ? "true" : "false")}}, "file": "nbd+unix:///v?socket={{socketPath}}" """
            : $$""" "ro": true, "file": "nbd+unix:///v?socket=/layers/{{image}}" """;
    }
}
