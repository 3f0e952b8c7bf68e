using OvirtSpm.Api.Client;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Storage.Block.Activation.Mapped.Tail;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Extends a volume that is active on this host: sends the request to the SPM, and loads the segments of the reply.</summary>
/// <remarks>
/// Both write thresholds and held writes request extends here. The sizes are absolute, so concurrent requests do not interfere.
/// </remarks>
sealed class VolumeGrowth(
    PoolDomain domain, Membership membership, ActiveVolumes volumes, IClusterTransport transport, Func<LeaderRoute> leader,
    GrowthPolicy policy) : IExtendRequests
{
    readonly SegmentLoader segments = new(domain, volumes);

    /// <summary>R24: generates this host's request ids; null to send requests without ids.</summary>
    public RequestIds? Ids { get; init; }

    /// <summary>Tracks each volume's latest refusal until an extend succeeds; optional.</summary>
    public GrowthRefusals? Refusals { get; init; }

    /// <summary>Called for each reply that fails the check against the metadata (R12).</summary>
    public Action? OnObjection { get; init; }

    /// <summary><see cref="ExtendVolumeReply.SpareBytes"/> of the latest reply; 0 after a refusal for lack of space.</summary>
    public long SpareBytes { get; private set; }

    /// <exception cref="Refusal">The volume was not extended, or the new segments were not loaded.</exception>
    public async Task<ExtendVolumeReply> GrowAsync(Guid volume, long absoluteBytes, CancellationToken stop, bool byOperator = false)
    {
        var (reply, refusal) = await TryGrowAsync(volume, absoluteBytes, stop, byOperator);
        return reply ?? throw refusal!;
    }

    /// <returns>The reply that was loaded, or the refusal.</returns>
    async Task<(ExtendVolumeReply? Reply, Refusal? Refusal)> TryGrowAsync(
        Guid volume, long absoluteBytes, CancellationToken stop, bool byOperator = false)
    {
        var asked = Refusals?.Now;
        var answer = await TryOnceAsync(volume, absoluteBytes, stop, byOperator);
        try
        {
            // The SPM allocates only on the devices that the request lists, so retry if a new device has been added.
            if (answer.Refusal?.Code == RefusalCode.NoSpace && await segments.ScanDevicesAsync())
            {
                answer = await TryOnceAsync(volume, absoluteBytes, stop, byOperator);
            }
        }
        catch (Refusal refusal)
        {
            answer = (null, refusal);
        }
        SpareBytes = answer.Reply is { } reply ? reply.SpareBytes ?? 0 : answer.Refusal?.Code == RefusalCode.NoSpace ? 0 : SpareBytes;
        if (!byOperator)
        {
            Refusals?.Note(volume, answer.Refusal, asked);
        }
        return answer;
    }

    /// <remarks>Returns refusals instead of throwing them, because without an SPM every guest is refused several times a second.</remarks>
    async Task<(ExtendVolumeReply? Reply, Refusal? Refusal)> TryOnceAsync(
        Guid volume, long absoluteBytes, CancellationToken stop, bool byOperator)
    {
        var route = leader();
        if (route is LeaderRoute.None none)
        {
            return (null, Refusal.Unavailable(none.Why));
        }
        var highestEpoch = volumes.Find(volume)?.Export.Table.Epoch;
        var request = new ExtendVolumeRequest(
            absoluteBytes, membership.Identity.HostId, membership.Generation, highestEpoch, Ids?.Next(), domain.Devices.Working,
            byOperator)
        {
            Volume = $"{volume}",
        };
        try
        {
            var reply = route switch
            {
                LeaderRoute.Here here => await here.Pool.AskAsync(request),
                LeaderRoute.There there => await AskUnlessReplacedAsync(there, request, stop),
                _ => throw new InvalidOperationException("a closed set of routes"),
            };
            // A reply from the SPM in this process comes from the current metadata, and needs no check.
            var objection = route is LeaderRoute.There ? await ObjectionAsync(volume, reply) : null;
            return (objection ?? await LoadAsync(volume, absoluteBytes, reply)) is { } refusal ? (null, refusal) : (reply, null);
        }
        catch (Refusal refusal)
        {
            return (null, refusal.TransportError is { } why && route is LeaderRoute.There { Silence: { } spm }
                ? Refusal.Unavailable(spm.Describe(why)) : refusal);
        }
    }

    /// <summary>
    /// Abandons the request when the SPM changes: a dead host never replies, and the caller must be able to ask its successor.
    /// </summary>
    async Task<ExtendVolumeReply> AskUnlessReplacedAsync(LeaderRoute.There spm, ExtendVolumeRequest request, CancellationToken stop)
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var asking = transport.ExtendAsync(spm.Url, request, abandoned.Token);
        if (await Task.WhenAny(asking, spm.Replaced ?? asking) != asking)
        {
            abandoned.Cancel();
            throw Refusal.Unavailable($"the SPM changed before '{spm.Name}' replied. It is safe to retry.");
        }
        return await asking;
    }

    /// <summary>R12: checks that the reply contains no extents of another volume.</summary>
    async ValueTask<Refusal?> ObjectionAsync(Guid volume, ExtendVolumeReply reply)
    {
        try
        {
            var objection = reply.Volume == volume.ToString() ? await segments.ObjectionAsync(reply) : null;
            if (objection is not null)
            {
                OnObjection?.Invoke();
            }
            return objection;
        }
        catch (IOException failed)
        {
            return Refusal.Unavailable($"the SPM's reply for volume {volume} cannot be checked against the metadata: {failed.Message}");
        }
    }

    /// <returns>Why the reply was not loaded; null if it was, or if that was unnecessary.</returns>
    async Task<Refusal?> LoadAsync(Guid volume, long absoluteBytes, ExtendVolumeReply reply)
    {
        if (reply.Volume != volume.ToString())
        {
            // R12: the reply must be for the requested volume.
            return Refusal.Damaged(
                $"the request was for volume {volume}, but the SPM replied for '{reply.Volume}'; its segments are not loaded.");
        }
        if (!membership.IsValid)
        {
            return Refusal.Unavailable(
                "this node does not currently hold its host id, so replies from the SPM are not loaded. Active volumes keep working.");
        }
        return await segments.GrowAsync(volume, reply) switch
        {
            // A concurrent reply has already extended the volume at least as far.
            GrowOutcome.Refused when volumes.Find(volume)?.Export.Table.AllocatedBytes >= absoluteBytes => null,
            GrowOutcome.Refused refused => Refusal.Conflict(refused.Message),
            _ => null,
        };
    }

    public async ValueTask<ExtendAnswer> AskAsync(VolumeKey volume, long absoluteBytes, CancellationToken stop)
    {
        // If the pool cannot supply the whole chunk, one extent still keeps the guest running.
        var least = (volumes.Find(volume.Volume)?.Export.AllocatedBytes ?? absoluteBytes) + policy.ExtentBytes;
        var (reply, refusal) = await GrowToFitAsync(volume.Volume, Math.Min(least, absoluteBytes), absoluteBytes, stop);
        return reply is not null ? new ExtendAnswer.Extended(Writable(volume.Volume, reply)) : new ExtendAnswer.Refused(refusal!.Message);
    }

    public bool HasJustDroppedWrites(VolumeKey volume) => volumes.Find(volume.Volume)?.Served.HasJustDroppedWrites == true;

    public ValueTask<VolumeSizes?> SizesAsync(VolumeKey volume, CancellationToken stop) =>
        new(volume.Domain == domain.Uuid && volumes.Find(volume.Volume) is { } there
            ? new VolumeSizes(there.Export.AllocatedBytes, there.Export.SizeBytes, NominalBytes: WritableAtNominal(there))
            : null);

    static long WritableAtNominal(ActiveVolume there) =>
        TailTable.WritableBytes(there.NominalBytes, there.Export.ReserveBytes, there.NominalBytes);

    /// <summary>Creates the port through which one volume's held writes request extends.</summary>
    /// <param name="grew">Receives the new size, so that the guest's threshold can be moved.</param>
    public IGrowthRequests ForHeldWrites(Guid volume, Action<long> grew) => new GrowthCallback(async (wanted, stop) =>
    {
        var there = volumes.Find(volume);
        var target = there is null ? wanted : policy
            .Plan(there.Export.AllocatedBytes, WritableAtNominal(there), there.Export.SizeBytes, 0, TimeSpan.Zero, wanted, 0).TargetBytes;
        var (reply, refusal) = await GrowToFitAsync(volume, wanted, Math.Max(target, wanted), stop);
        if (reply is null)
        {
            return refusal!.Code == RefusalCode.NoSpace ? GrowthAnswer.PoolFull : GrowthAnswer.Later;
        }
        grew(Writable(volume, reply));
        return GrowthAnswer.Granted;
    });

    /// <summary>Requests the target size, and falls back to the needed size if the pool has too little space.</summary>
    async Task<(ExtendVolumeReply? Reply, Refusal? Refusal)> GrowToFitAsync(Guid volume, long neededBytes, long targetBytes, CancellationToken stop)
    {
        var active = volumes.Find(volume);
        var there = active?.Export;
        var reserve = there?.ReserveBytes ?? 0;
        // R45: the reserve alone does not take a volume beyond its nominal size.
        var most = active is not null && there!.AllocatedBytes < WritableAtNominal(active) ? active.NominalBytes : there?.SizeBytes;
        long WithReserve(long bytes) => Math.Max(bytes, Math.Min(bytes + reserve, most ?? bytes));

        var asked = WithReserve(targetBytes);
        var answer = await TryGrowAsync(volume, asked, stop);
        // R15: if the pool is nearly full, request less, and finally omit the reserve.
        foreach (var less in new[] { WithReserve(neededBytes), neededBytes })
        {
            var isThere = reserve > 0 && less <= there?.Table.AllocatedBytes;
            if (less < asked && !isThere && answer.Refusal?.Code == RefusalCode.NoSpace)
            {
                asked = less;
                answer = await TryGrowAsync(volume, asked, stop);
            }
        }
        return answer;
    }

    /// <summary>The offset up to which the guest can write after the extend.</summary>
    long Writable(Guid volume, ExtendVolumeReply reply) => volumes.Find(volume)?.Export.AllocatedBytes ?? reply.AllocatedBytes;
}
