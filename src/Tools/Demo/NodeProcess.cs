using System.Text.Json;
using OvirtSpm.Api.Client;

namespace OvirtSpm.Tools.Demo;

/// <summary>One host of the demo: a node process and its API client.</summary>
sealed class NodeProcess : IDisposable
{
    NodeProcess(int hostId, string name, ChildProcess process, NodeClient api) =>
        (HostId, Name, Process, Api) = (hostId, name, process, api);

    public int HostId { get; }
    public string Name { get; }
    public ChildProcess Process { get; }
    public NodeClient Api { get; }

    /// <summary>Starts the node and waits until it answers.</summary>
    /// <exception cref="Refusal">The node exited, or did not open its API in time; the message includes the end of its log.</exception>
    public static async Task<NodeProcess> StartAsync(ChildProcesses children, RunDirectory run, string lun, int hostId, CancellationToken stop, string? name = null, params string[] options)
    {
        var state = run.At(name ?? $"{hostId}");
        // Use a separate configuration file, so that the settings of an installed node are not read.
        var config = state + ".json";
        name ??= $"host{hostId}";
        await File.WriteAllTextAsync(config, JsonSerializer.Serialize(new { RunDirectory = state }), stop);
        var process = await children.StartAsync(
            name, ProgramPath,
            ["node", "--config", config, "--lun", lun, "--host-id", $"{hostId}", "--name", name, "--listen", "127.0.0.1:0", "--state", state, .. options]);
        var url = await WaitForUrlAsync(process, Path.Combine(state, "url"), run.Log(name), stop);
        return new(hostId, name, process, new NodeClient(url.EndsWith('/') ? url : url + "/", TimeSpan.FromMinutes(1)));
    }

    /// <summary>The running executable, so that the demo's nodes are of the same build.</summary>
    public static string ProgramPath => Environment.ProcessPath ?? throw new InvalidOperationException("this process has no executable");

    /// <summary>The <c>spm</c> that users type, whose start a benchmark must include: the native one, if there is one.</summary>
    public static string CommandPath =>
        Path.Combine(Path.GetDirectoryName(ProgramPath)!, "native/spm") is var native && File.Exists(native) ? native : ProgramPath;

    public Task<VolumeReply> CreateVolumeAsync(CreateVolumeRequest request, CancellationToken stop) =>
        Api.AskAsync(request).WaitAsync(stop);

    public void Dispose() => Api.Dispose();

    static async Task<string> WaitForUrlAsync(ChildProcess process, string file, string log, CancellationToken stop)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        timeout.CancelAfter(TimeSpan.FromSeconds(60));
        while (!File.Exists(file))
        {
            if (process.HasExited)
            {
                throw Refusal.Unavailable($"{process.Name} exited with code {process.ExitCode}: {LogTail.Of(log)}");
            }
            try
            {
                await Task.Delay(10, timeout.Token);
            }
            catch (OperationCanceledException) when (!stop.IsCancellationRequested)
            {
                throw Refusal.Unavailable($"{process.Name} did not open its API within 60 s: {LogTail.Of(log)}");
            }
        }
        return (await File.ReadAllTextAsync(file, stop)).Trim();
    }
}
