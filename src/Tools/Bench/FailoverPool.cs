using System.Diagnostics;
using OvirtSpm.Api.Client;

namespace OvirtSpm.Tools.Bench;

/// <summary>Two nodes with default timeouts. The one that is not SPM has a thin volume active, and extends it on request.</summary>
sealed class FailoverPool(RunDirectory run, ChildProcesses children, string takeover, CancellationToken stop) : IDisposable
{
    const long ExtentBytes = 16L << 20;

    static readonly TimeSpan RecoveryTimeout = TimeSpan.FromMinutes(10), Poll = TimeSpan.FromMilliseconds(50);

    /// <summary>Time for the other node to notice a new term, and for a new node to finish JIT compilation.</summary>
    static readonly TimeSpan Settling = TimeSpan.FromSeconds(8);

    readonly NodeProcess?[] nodes = new NodeProcess?[2];
    string lun = "", volume = "";
    long sizeBytes;
    int spm;
    NodeClient? follower;

    public string Takeover => takeover;

    NodeProcess Spm => nodes[spm]!;

    public async Task StartAsync()
    {
        lun = run.At($"lun-{takeover}");
        await using (var file = File.Create(lun))
        {
            file.SetLength(64L << 30);
        }
        await BenchDomain.SpmAsync(children, ["domain", "create", "--lun", lun, "--extent-size", "16M", "--takeover", takeover], stop);
        await Task.WhenAll(StartNodeAsync(0), StartNodeAsync(1));
        await SettleAsync();
    }

    public Task ExtendAsync() =>
        follower!.AskAsync(
            new ExtendVolumeRequest(sizeBytes += ExtentBytes, HostId: null, Generation: null, Epoch: null) { Volume = volume });

    /// <returns>The time from the kill to the next extend.</returns>
    public async Task<TimeSpan> CrashAsync()
    {
        Spm.Process.Kill();
        var gap = GapAsync();
        await Task.Delay(TimeSpan.FromSeconds(1), stop);
        await StartNodeAsync(spm);
        return await gap;
    }

    /// <summary>Freezes the SPM's process, so that like a dead host it neither renews its lease nor refuses connections.</summary>
    /// <inheritdoc cref="CrashAsync"/>
    public async Task<TimeSpan> SilenceAsync(bool comesBack)
    {
        Spm.Process.Freeze();
        var gap = await GapAsync();
        Spm.Process.Kill();
        if (comesBack)
        {
            await StartNodeAsync(spm);
            await SettleAsync();
        }
        return gap;
    }

    /// <summary>Waits until both nodes have joined and one is a full SPM, and activates a new volume on the other.</summary>
    public async Task SettleAsync()
    {
        await UntilAsync(async () =>
        {
            var states = await Task.WhenAll(nodes.Select(node => node!.Api.StatusAsync().WaitAsync(stop)));
            spm = Array.FindIndex(states, state => ClusterWatch.IsLeading(state) && state.DeposedHostId is null);
            return spm >= 0 && states.All(state => state.LeaderId == spm + 1);
        });
        await Task.Delay(Settling, stop);
        await (follower?.DisposeAsync() ?? default);
        follower = new NodeClient(nodes[1 - spm]!.Api.Address, TimeSpan.FromMinutes(1));
        var created = await Spm.CreateVolumeAsync(new($"{Guid.NewGuid()}", null, 1L << 40, "cow", null), stop);
        (volume, sizeBytes) = (created.Volume, created.AllocatedBytes);
        await follower.ActivateAsync(volume, readOnly: false);
        await ExtendAsync();
    }

    public void Dispose() => Array.ForEach(nodes, node => node?.Dispose());

    async Task StartNodeAsync(int index)
    {
        var name = $"{takeover[0]}{index + 1}";
        if (nodes[index] is { } former)
        {
            await former.Process.WaitForExitAsync(stop);
            File.Delete(Path.Combine(run.At(name), "url"));
            former.Dispose();
        }
        nodes[index] = await NodeProcess.StartAsync(children, run, lun, index + 1, stop, name);
    }

    Task<TimeSpan> GapAsync()
    {
        var request = new ExtendVolumeRequest(sizeBytes += ExtentBytes, HostId: null, Generation: null, Epoch: null) { Volume = volume };
        return UntilAsync(async () => (await follower!.AskAsync(request)).AllocatedBytes >= sizeBytes);
    }

    async Task<TimeSpan> UntilAsync(Func<Task<bool>> holds)
    {
        var (began, why) = (Stopwatch.GetTimestamp(), "no SPM");
        for (; Stopwatch.GetElapsedTime(began) < RecoveryTimeout; await Task.Delay(Poll, stop))
        {
            try
            {
                if (await holds())
                {
                    return Stopwatch.GetElapsedTime(began);
                }
            }
            catch (Refusal refused)
            {
                why = refused.Message;
            }
        }
        throw Refusal.Unavailable(
            $"the pool with --takeover {takeover} did not recover within {RecoveryTimeout.TotalMinutes:0} minutes: {why}");
    }
}
