using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Guests;

/// <summary>
/// Wraps a disk's pure <see cref="DiskWatch"/> with the mutable state of the guest's loop: flags, write rates and counters.
/// </summary>
internal sealed class GuestDisk(VolumeKey volume, string nodeName, GrowthRule policy, long implausibleBytes, TimeProvider clock)
{
    private readonly WriteRate rate = new(clock);
    private SustainedGrowth? sustained;
    private TimeSpan latency;

    public DiskWatch Watch { get; private set; } = new(volume, policy, implausibleBytes);

    public VolumeKey Volume => volume;

    public string NodeName { get; set; } = nodeName;

    /// <summary>The disk was found in the guest in this session. Its sizes may not be known yet.</summary>
    public bool Present { get; set; } = true;

    /// <summary>The volume's sizes were read in this session.</summary>
    public bool Attached { get; set; }

    /// <summary>A query for the volume's sizes is in flight.</summary>
    public bool Attaching { get; set; }

    /// <summary>Numbers the size queries, so that a reply from before a reconnect is ignored.</summary>
    public int Attachment { get; set; }

    /// <summary>Why the disk is present but not attached; empty otherwise.</summary>
    public string Trouble { get; set; } = "";

    /// <summary>The guest was found paused by this disk before its sizes were known.</summary>
    public bool FoundPaused { get; set; }

    /// <summary>The guest is paused because I/O on this disk failed.</summary>
    public bool Failed { get; set; }

    /// <summary>The threshold was set or has fired since the current poll began, so the polled threshold is stale.</summary>
    public bool ThresholdTouched { get; set; }

    /// <summary>The allocation when the guest last ran, or when the disk was attached. A write beyond it may have found no space.</summary>
    public long EndBeforePauseBytes { get; set; }

    /// <summary>A poll has found the disk removed or read-only. A lost connection alone does not set this.</summary>
    public bool HasLeft { get; set; }

    public long Extends { get; private set; }

    public TimeSpan? LastLatency { get; private set; }

    /// <summary>When the disk began to need more space; null while it has enough. Refusals and retries do not reset it.</summary>
    public long? NeededSince { get; set; }

    /// <summary>A request was refused since <see cref="NeededSince"/>.</summary>
    public bool WasRefused { get; set; }

    public DiskState Snapshot => new(volume, NodeName, Watch.Phase, Watch.Paused, Failed, Watch.AllocatedBytes, Watch.MaximumBytes,
        Watch.HighestBytes, Watch.ThresholdBytes, Extends, LastLatency, rate.BytesPerSecond, latency,
        Trouble.Length > 0 ? Trouble : Watch.Detail, Watch.SustainedBytesPerSecond);

    public IReadOnlyList<DiskEffect> Step(DiskInput input, long timestamp)
    {
        switch (input)
        {
            case DiskInput.Attached attached:
                sustained ??= new(attached.Sizes.AllocatedBytes, clock);
                break;
            case DiskInput.ThresholdPassed passed:
                Observe(passed.EndBytes, timestamp);
                break;
            case DiskInput.Polled { HighestBytes: { } highest }:
                Observe(highest, timestamp);
                break;
        }
        var step = (Watch with
        {
            BytesPerSecond = rate.BytesPerSecond, SustainedBytesPerSecond = sustained?.BytesPerSecond ?? 0, ExtendLatency = latency,
        }).Step(input);
        Watch = step.Next;
        ThresholdTouched |= input is DiskInput.ThresholdPassed or DiskInput.ThresholdSet
            || step.Effects.Any(effect => effect is DiskEffect.SetThreshold);
        return step.Effects;
    }

    public void CountExtend(TimeSpan took)
    {
        Extends++;
        LastLatency = took;
        // A wait for free space or for an SPM says nothing about the next extend. It would make this disk take the space of others.
        if (!WasRefused)
            latency = took > latency ? took : latency + (took - latency) / 8;
        WasRefused = false;
    }

    private void Observe(long highestBytes, long timestamp)
    {
        rate.Observe(Math.Max(Watch.HighestBytes, highestBytes), timestamp);
        sustained?.Observe(Math.Max(Watch.HighestBytes, highestBytes), timestamp);
    }
}
