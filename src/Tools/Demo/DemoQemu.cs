using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text.Json;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Tools.Demo;

/// <summary>A real QEMU that opens the guest's volume as qcow2, and exports the disk over NBD or gives it to a device.</summary>
/// <remarks>
/// There are two monitors, because a QMP socket serves one client at a time: one for the node and one for this object. Counted writes go
/// through the NBD export, because a qemu-io that waits for its write would block every monitor while the volume is extended.
/// </remarks>
sealed class DemoQemu : IAsyncDisposable
{
    /// <summary>QEMU limits node names to 31 characters.</summary>
    const string DiskNode = "disk", Export = "disk";

    /// <summary>Any emulator works with <c>-machine none</c>; the native one is the most likely to be installed.</summary>
    static readonly (string Program, string Package) emulator = RuntimeInformation.ProcessArchitecture == Architecture.Arm64
        ? ("qemu-system-aarch64", "qemu-system-arm") : ("qemu-system-x86_64", "qemu-system-x86");

    readonly QmpSession monitor;
    readonly string exportSocket;
    readonly ChildProcess process;

    DemoQemu(ChildProcess process, QmpSession monitor, string watchSocket, string exportSocket) =>
        (this.process, this.monitor, WatchSocket, this.exportSocket) = (process, monitor, watchSocket, exportSocket);

    /// <summary>The QMP socket that is free for the node.</summary>
    public string WatchSocket { get; }

    /// <exception cref="Refusal">A program that the demo cannot do without is missing.</exception>
    public static void RequireInstalled()
    {
        string[] missing = [.. new[] { emulator.Program, "qemu-img" }.Where(program => ProcessRunner.Find(program) is null)];
        if (missing is not [])
        {
            throw Refusal.Unavailable($"the demo needs QEMU, and finds no {string.Join(" and no ", missing)}. On Debian or Ubuntu, run: "
                + $"sudo apt install {emulator.Package} qemu-utils");
        }
    }

    /// <param name="name">Must be short, because it is part of socket paths.</param>
    /// <param name="blockDevice">The <c>-blockdev</c> options from the volume's activation.</param>
    /// <exception cref="Refusal">QEMU is missing or cannot open the volume; the message includes its output.</exception>
    public static async Task<DemoQemu> StartAsync(
        ChildProcesses children, RunDirectory run, string name, string blockDevice, CancellationToken stop)
    {
        var qemu = await StartAsync(children, run, name, blockDevice, ["-machine", "none"], stop);
        await qemu.OpenExportAsync(stop);
        return qemu;
    }

    /// <summary>Gives the disk to a device instead of an export, because QEMU cannot resize an exported disk. Nothing boots.</summary>
    /// <inheritdoc cref="StartAsync(ChildProcesses, RunDirectory, string, string, CancellationToken)"/>
    public static Task<DemoQemu> StartWithDeviceAsync(
        ChildProcesses children, RunDirectory run, string name, string blockDevice, CancellationToken stop)
    {
        var machine = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? "virt" : "q35";
        var device = $"virtio-blk-pci,drive={DiskNode},id={DiskNode},werror=stop,rerror=stop";
        string[] hardware = ["-machine", machine, "-accel", "tcg", "-cpu", "max,start-powered-off=on", "-m", "16", "-device", device];
        return StartAsync(children, run, name, blockDevice, hardware, stop);
    }

    /// <summary>Starts a write through the device, and does not wait for it.</summary>
    public Task WriteAsync(long offsetBytes, int lengthBytes, CancellationToken stop) => ExecuteAsync("human-monitor-command", json =>
        json.WriteString("command-line",
            $"qemu-io -d /machine/peripheral/{DiskNode}/virtio-backend \"aio_write -q -P 1 {offsetBytes} {lengthBytes}\""), stop);

    static async Task<DemoQemu> StartAsync(
        ChildProcesses children, RunDirectory run, string name, string blockDevice, string[] machine, CancellationToken stop)
    {
        var file = BlockDeviceOptions.Parse(blockDevice);
        var fileNode = file["node-name"] ?? "file";
        var (control, watch) = (run.At(name + ".ctl"), run.At(name + ".qmp"));
        var process = await children.StartAsync(name, emulator.Program,
        [
            .. machine, "-nodefaults", "-display", "none",
            "-qmp", $"unix:{control},server=on,wait=off", "-qmp", $"unix:{watch},server=on,wait=off",
            "-blockdev", $"{file.With("node-name", fileNode)}",
            "-blockdev", $"driver=qcow2,node-name={DiskNode},file={fileNode},discard=ignore,detect-zeroes=off",
        ]);
        return new DemoQemu(process, await ConnectAsync(process, control, run.Log(name), stop), watch, run.At(name + ".nbd"));
    }

    /// <summary>The guest's disk as the guest sees it.</summary>
    public Task<NbdClient> OpenDiskAsync(CancellationToken stop) => NbdClient.ConnectAsync(exportSocket, Export, stop);

    /// <summary>Closes the image cleanly and quits QEMU.</summary>
    /// <exception cref="Refusal">QEMU failed, or did not exit in time.</exception>
    public async Task QuitAsync(CancellationToken stop)
    {
        await ExecuteAsync("block-export-del", json => json.WriteString("id", Export), stop);
        await ExecuteAsync("nbd-server-stop", null, stop);
        await ExecuteAsync("quit", null, stop);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        timeout.CancelAfter(TimeSpan.FromSeconds(30));
        try
        {
            await process.WaitForExitAsync(timeout.Token);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw Refusal.Unavailable($"{process.Name} (QEMU, process {process.Pid}) did not exit within 30 s of the request to quit.");
        }
        if (process.ExitCode != 0)
        {
            throw Refusal.Unavailable($"{process.Name} (QEMU) exited with code {process.ExitCode}.");
        }
    }

    public async ValueTask DisposeAsync()
    {
        process.Kill();
        await monitor.DisposeAsync();
    }

    async Task OpenExportAsync(CancellationToken stop)
    {
        await ExecuteAsync("nbd-server-start", json =>
        {
            json.WriteStartObject("addr");
            json.WriteString("type", "unix");
            json.WriteStartObject("data");
            json.WriteString("path", exportSocket);
            json.WriteEndObject();
            json.WriteEndObject();
        }, stop);
        await ExecuteAsync("block-export-add", json =>
        {
            json.WriteString("type", "nbd");
            json.WriteString("id", Export);
            json.WriteString("node-name", DiskNode);
            json.WriteString("name", Export);
            json.WriteBoolean("writable", true);
        }, stop);
    }

    async Task ExecuteAsync(string command, Action<Utf8JsonWriter>? arguments, CancellationToken stop)
    {
        try
        {
            await monitor.ExecuteAsync(command, arguments, stop);
        }
        catch (QmpCommandException refused)
        {
            throw Refusal.Unavailable($"{process.Name}: {refused.Message}");
        }
    }

    static async Task<QmpSession> ConnectAsync(ChildProcess process, string path, string log, CancellationToken stop)
    {
        for (var waited = Stopwatch.StartNew(); ;)
        {
            var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            try
            {
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), stop);
                return await QmpSession.OpenAsync(new NetworkStream(socket, ownsSocket: true), QmpLimits.Default, TimeProvider.System, stop);
            }
            // A QEMU that is still starting can accept a connection, and then not answer on it.
            catch (Exception failed) when (failed is SocketException or QmpSessionException)
            {
                socket.Dispose();
                if (process.HasExited)
                {
                    throw Refusal.Unavailable(process.ExitCode == ToolOutcome.Missing
                        ? $"{emulator.Program} is not installed: install {emulator.Package}."
                        : $"QEMU exited with code {process.ExitCode}: {LogTail.Of(log)}");
                }
                if (waited.Elapsed > TimeSpan.FromMinutes(1))
                {
                    throw Refusal.Unavailable($"QEMU did not open its monitor {path}: {failed.Message}");
                }
                await Task.Delay(10, stop);
            }
        }
    }
}
