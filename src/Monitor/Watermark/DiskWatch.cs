namespace OvirtSpm.Monitor.Watermark;

/// <param name="Next">The state after the input.</param>
/// <param name="Effects">The actions to start, in order.</param>
public readonly record struct DiskStep(DiskWatch Next, IReadOnlyList<DiskEffect> Effects);

/// <summary>The pure state machine of one guest disk: decides when to set its threshold, request an extend, and resume the guest.</summary>
/// <remarks>
/// <code>
///  New ──attached──▶ Quiet ──threshold passed, nospace──▶ Asked ──extended──▶ Extended ──threshold set──▶ Quiet
///                      ▲ │                                 │  ▲                   └─▶ Asked, when that was not enough
///                      │ └── at the maximum ──▶ Full       ▼  └── retry due ──┐
///                      └───── threshold set ── Unarmed   Refused ─────────────┘      any ──detached──▶ Lost
/// </code>
/// Sizes only grow, requests name absolute sizes, and at most one request is open: duplicate and late inputs change nothing.
/// </remarks>
public sealed record DiskWatch
{
    private enum Ask { None, Open, Waiting }

    private const string FullBelow =
        "a write failed for lack of space although the volume has room; if this persists, free up space on the storage array";

    private readonly GrowthRule policy;
    private readonly long implausibleBytes;

    /// <param name="implausibleBytes">
    /// How far beyond the next target size a write may end before the disk is <see cref="DiskPhase.Implausible"/>.
    /// </param>
    public DiskWatch(VolumeKey volume, GrowthRule policy, long implausibleBytes) =>
        (Volume, this.policy, this.implausibleBytes) = (volume, policy, implausibleBytes);

    public VolumeKey Volume { get; }

    public string NodeName { get; private init; } = "";

    public long AllocatedBytes { get; private init; }

    public long MaximumBytes { get; private init; }

    public long HighestBytes { get; private init; }

    /// <summary>The last known threshold in QEMU; null for none.</summary>
    public long? ThresholdBytes { get; private init; }

    /// <summary>
    /// The guest is paused because this disk ran out of space. This reflects only QEMU's I/O errors: held writes are detected from the
    /// device, never through QMP (R16).
    /// </summary>
    public bool Paused { get; private init; }

    /// <summary>Measured by the caller, and passed on to the growth policy.</summary>
    public double BytesPerSecond { get; init; }

    /// <summary>Measured by the caller, and passed on to the growth policy.</summary>
    public double SustainedBytesPerSecond { get; init; }

    /// <summary>Measured by the caller, and passed on to the growth policy.</summary>
    public TimeSpan ExtendLatency { get; init; }

    /// <summary>The guest is not paused on this disk, or the volume has grown since the pause.</summary>
    public bool HasSpace => !Paused || AllocatedBytes > PausedAtBytes;

    /// <summary>Events alone do not cover this disk, so it needs the short poll interval.</summary>
    public bool NeedsPolling => Attached && (Paused || Phase is DiskPhase.Unarmed or DiskPhase.Extended);

    public DiskPhase Phase =>
        !Attached ? NodeName.Length == 0 ? DiskPhase.New : DiskPhase.Lost
        : Request is Ask.Open ? DiskPhase.Asked
        : Request is Ask.Waiting && !IsFull ? DiskPhase.Refused
        : IsImplausible ? DiskPhase.Implausible
        : IsFull ? DiskPhase.Full
        : Trouble.Length > 0 ? DiskPhase.Unarmed
        : ThresholdBytes == WantedBytes ? DiskPhase.Quiet
        : DiskPhase.Extended;

    /// <summary>A readable explanation of the phase; may be empty.</summary>
    public string Detail => Phase switch
    {
        DiskPhase.Refused or DiskPhase.Unarmed or DiskPhase.Lost => Trouble,
        DiskPhase.Implausible => $"a write ends at byte {HighestBytes}, far beyond the volume's {AllocatedBytes} bytes and its next size; "
            + "the volume was not extended. The image may be corrupt: check it with 'qemu-img check'",
        DiskPhase.Full when !HasSpace => $"the guest is paused and the volume is at its maximum of {MaximumBytes} bytes; "
            + $"if the disk is thin, run 'spm volume compact {Volume.Volume}'; if it is raw, free up space on the storage array",
        _ => "",
    };

    /// <summary>The number of the pending extend request; null if there is none.</summary>
    public long? OpenRequest => Request is Ask.Open ? LastRequest : null;

    private long? NominalBytes { get; init; }

    private bool Attached { get; init; }

    private Ask Request { get; init; }

    private long LastRequest { get; init; }

    private long AllocatedAtAskBytes { get; init; }

    private int Failures { get; init; }

    private string Trouble { get; init; } = "";

    private bool IsFull { get; init; }

    private bool IsImplausible { get; init; }

    private long? WantedBytes { get; init; }

    private long? SettingBytes { get; init; }

    private long PausedAtBytes { get; init; }

    private long TriedFullAtBytes { get; init; } = -1;

    private bool ResumeAsked { get; init; }

    /// <summary>A backoff delay has elapsed since the guest was paused.</summary>
    private bool HasWaited { get; init; }

    public DiskStep Step(DiskInput input) => input switch
    {
        DiskInput.Attached attached => Attach(attached).Decide(),
        DiskInput.Detached detached when Attached => new(
            this with { Attached = false, Trouble = detached.Reason, ThresholdBytes = null, SettingBytes = null }, []),
        DiskInput.ThresholdPassed passed when Attached =>
            (this with { HighestBytes = Math.Max(HighestBytes, passed.EndBytes), ThresholdBytes = null }).Decide(),
        DiskInput.NoSpace when Attached && !Paused => Pause().Decide(),
        DiskInput.Resumed when Paused => (this with { Paused = false, ResumeAsked = false }).Decide(),
        DiskInput.Extended answer when IsOpen(answer.Request) => answer.AllocatedBytes > AllocatedAtAskBytes
            ? (this with { Request = Ask.None }).Grow(answer.AllocatedBytes).Decide()
            : Refuse($"the SPM reported {answer.AllocatedBytes} bytes, but the volume already had {AllocatedAtAskBytes}"),
        DiskInput.Refused refused when IsOpen(refused.Request) => Refuse(refused.Reason),
        DiskInput.RetryDue due when due.Request == LastRequest && Request is Ask.Waiting =>
            (this with { Request = Ask.None, Trouble = "", HasWaited = true }).Decide(),
        DiskInput.Grew grew when grew.AllocatedBytes > AllocatedBytes => Grow(grew.AllocatedBytes).Decide(),
        DiskInput.ThresholdSet set when SettingBytes == set.OffsetBytes => (this with
        {
            SettingBytes = null, ThresholdBytes = set.OffsetBytes > 0 ? set.OffsetBytes : null,
        }).Decide(),
        DiskInput.ThresholdFailed failed when SettingBytes is not null =>
            (this with { SettingBytes = null, ThresholdBytes = null, Trouble = failed.Reason }).Decide(),
        DiskInput.Polled polled when Attached => ApplyPoll(polled).Decide(),
        _ => new(this, []), // late, duplicate, or about a node that is gone
    };

    // R12: accept only the reply to the pending request.
    private bool IsOpen(long request) => Request is Ask.Open && request == LastRequest;

    private DiskWatch Attach(DiskInput.Attached attached) => this with
    {
        Attached = true,
        NodeName = attached.NodeName,
        Trouble = Request is Ask.Waiting ? Trouble : "",
        Paused = false, // the pause state is polled again after attaching
        ResumeAsked = false,
        // R12: the allocation never shrinks, even if the reported size is stale.
        AllocatedBytes = Math.Max(AllocatedBytes, attached.Sizes.AllocatedBytes),
        MaximumBytes = Math.Max(attached.Sizes.MaximumBytes, attached.Sizes.AllocatedBytes),
        NominalBytes = attached.Sizes.NominalBytes,
        HighestBytes = Math.Max(HighestBytes, attached.Sizes.HighestWrittenBytes),
        ThresholdBytes = attached.ArmedBytes > 0 ? attached.ArmedBytes : null,
        SettingBytes = null,
    };

    private DiskWatch Pause() => this with
    {
        Paused = true,
        ResumeAsked = false,
        HasWaited = false,
        // At the maximum size, no extend will end the pause, but the failed write may predate the last extend. Allow one resume without
        // growth per size, so that such a guest does not stay paused forever.
        PausedAtBytes = IsFull && TriedFullAtBytes != AllocatedBytes ? AllocatedBytes - 1 : AllocatedBytes,
        TriedFullAtBytes = IsFull ? AllocatedBytes : TriedFullAtBytes,
    };

    private DiskStep Refuse(string reason)
    {
        var next = this with { Request = Ask.Waiting, Failures = Failures + 1, Trouble = Attached ? reason : Trouble };
        return new(next, [new DiskEffect.RetryLater(LastRequest, next.Failures)]);
    }

    private DiskWatch Grow(long allocatedBytes) => this with
    {
        AllocatedBytes = Math.Max(AllocatedBytes, allocatedBytes),
        MaximumBytes = Math.Max(MaximumBytes, allocatedBytes),
        Request = Request is Ask.Waiting ? Ask.None : Request, // the volume grew despite the refusal
        Failures = 0,
        Trouble = Attached ? "" : Trouble,
    };

    private DiskWatch ApplyPoll(DiskInput.Polled polled) => this with
    {
        HighestBytes = Math.Max(HighestBytes, polled.HighestBytes ?? 0),
        ThresholdBytes = polled.ArmedBytes is { } armed && SettingBytes is null ? armed > 0 ? armed : null : ThresholdBytes,
        Trouble = Request is Ask.Waiting ? Trouble : "", // retry a threshold that QEMU refused
        ResumeAsked = false, // retry a resume that was not possible earlier
    };

    /// <summary>Applies the growth policy, and decides whether to request an extend, set the threshold or resume the guest.</summary>
    private DiskStep Decide()
    {
        if (!Attached)
            return new(this, []);
        var decision = policy(
            new(AllocatedBytes, MaximumBytes, HighestBytes, BytesPerSecond, ExtendLatency, SustainedBytesPerSecond, NominalBytes));
        var wanted = decision.ThresholdBytes;
        var implausible = wanted is not null
            && HighestBytes - implausibleBytes > Math.Max(decision.TargetBytes, AllocatedBytes);
        var next = this with { IsFull = wanted is null, IsImplausible = implausible, WantedBytes = wanted };
        List<DiskEffect> effects = [];

        var mayGrow = wanted is not null && !implausible;
        var shouldGrow = mayGrow && (HighestBytes > wanted || !HasSpace && decision.GrowsAlone);
        // G9: no write came near the end, so an extend would not help. The volume has grown since the error, or the storage under it is
        // full. Let the guest retry after a delay.
        var hasRoom = next.IsFull ? HighestBytes <= AllocatedBytes : mayGrow && !shouldGrow;
        if (hasRoom && !HasSpace && Request is Ask.None)
        {
            if (!HasWaited)
                return (next with { LastRequest = LastRequest + 1 }).Refuse(FullBelow);
            next = next with { PausedAtBytes = AllocatedBytes - 1 };
        }
        if (shouldGrow && Request is Ask.None && decision.TargetBytes > AllocatedBytes)
        {
            next = next with { Request = Ask.Open, LastRequest = LastRequest + 1, AllocatedAtAskBytes = AllocatedBytes };
            effects.Add(new DiskEffect.AskExtend(next.LastRequest, decision.TargetBytes));
        }

        // Set no threshold while the disk needs to grow or is implausible: it would fire on every write.
        var mayArm = !shouldGrow && !implausible && Trouble.Length == 0;
        var isThresholdOutdated = (SettingBytes ?? ThresholdBytes ?? 0) != (wanted ?? 0);
        if (mayArm && isThresholdOutdated)
        {
            next = next with { SettingBytes = wanted ?? 0 };
            effects.Add(new DiskEffect.SetThreshold(NodeName, wanted ?? 0));
        }

        // The guest writes as soon as it resumes, so wait until a pending threshold is set.
        if (next is { Paused: true, HasSpace: true, ResumeAsked: false, SettingBytes: null })
        {
            next = next with { ResumeAsked = true };
            effects.Add(new DiskEffect.Resume());
        }
        return new(next, effects);
    }
}
