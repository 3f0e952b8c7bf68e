using OvirtSpm.Api.Client;
using OvirtSpm.Guests;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Storage.Block.Activation.Mapped.Tail;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Gets space for a volume of this host: asks the SPM, loads the answer's segments.</summary>
/// <remarks>Thresholds (before the end) and held writes (behind it) come here; both name absolute sizes, so neither gets in the other's way.</remarks>
sealed class VolumeGrowth(
    PoolDomain domain, Membership membership, ActiveVolumes volumes, IClusterTransport transport, Func<LeaderRoute> leader,
    GrowthPolicy policy) : IExtendRequests
{
    readonly SegmentLoader segments = new(domain, volumes);

    /// <summary>R24: numbers this host's requests; null for none.</summary>
    public RequestIds? Ids { get; init; }

    /// <summary>What was refused last, and not granted since; null where nobody asks.</summary>
    public GrowthRefusals? Refusals { get; init; }

    /// <summary>Told of each answer that was not believed.</summary>
    public Action? OnObjection { get; init; }

    /// <summary>As the SPM's last reply gave it.</summary>
    public long SpareBytes { get; private set; }

    /// <exception cref="Refusal">It did not grow.</exception>
    public async Task<ExtendVolumeReply> GrowAsync(Guid volume, long absoluteBytes, CancellationToken stop, bool byPerson = false)
    {
        var (reply, refusal) = await TryGrowAsync(volume, absoluteBytes, stop, byPerson);
        return reply ?? throw refusal!;
    }

    /// <returns>The answer that was loaded, or why none was.</returns>
    async Task<(ExtendVolumeReply? Reply, Refusal? Refusal)> TryGrowAsync(Guid volume, long absoluteBytes, CancellationToken stop, bool byPerson = false)
    {
        var asked = Refusals?.Now;
        var answer = await TryOnceAsync(volume, absoluteBytes, stop, byPerson);
        try
        {
            // A device that was added since is one this host has not said it sees.
            if (answer.Refusal?.Code == RefusalCode.NoSpace && await segments.LookForDevicesAsync())
            {
                answer = await TryOnceAsync(volume, absoluteBytes, stop, byPerson);
            }
        }
        catch (Refusal refusal)
        {
            answer = (null, refusal);
        }
        SpareBytes = answer.Reply is { } reply ? reply.SpareBytes ?? 0 : answer.Refusal?.Code == RefusalCode.NoSpace ? 0 : SpareBytes;
        if (!byPerson)
        {
            Refusals?.Note(volume, answer.Refusal, asked);
        }
        return answer;
    }

    /// <remarks>Without an SPM every guest is refused several times a second: no exception for each of its callers.</remarks>
    async Task<(ExtendVolumeReply? Reply, Refusal? Refusal)> TryOnceAsync(Guid volume, long absoluteBytes, CancellationToken stop, bool byPerson)
    {
        var route = leader();
        if (route is LeaderRoute.Nobody nobody)
        {
            return (null, Refusal.Unavailable(nobody.Why));
        }
        var highestEpoch = volumes.Find(volume)?.Export.Table.Epoch;
        var request = new ExtendVolumeRequest(
            absoluteBytes, membership.Identity.HostId, membership.Generation, highestEpoch, Ids?.Next(), domain.Devices.Seen, byPerson)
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
            // An SPM of this process has the metadata that its answer comes from.
            var objection = route is LeaderRoute.There ? await ObjectionAsync(volume, reply) : null;
            return (objection ?? await LoadAsync(volume, absoluteBytes, reply)) is { } refusal ? (null, refusal) : (reply, null);
        }
        catch (Refusal capped)
            when (capped.Code == RefusalCode.Invalid && !byPerson && absoluteBytes > volumes.Find(volume)?.NominalBytes)
        {
            return (null, Refusal.NoSpace(
                "its image is fragmented, and the SPM runs an earlier release, which does not extend it beyond 1.1 times its virtual "
                + "size. Upgrade the SPM's host, or stop its node so that an upgraded host takes over."));
        }
        catch (Refusal refusal)
        {
            return (null, refusal.Silence is { } why && route is LeaderRoute.There { Silence: { } spm } ? Refusal.Unavailable(spm.Describe(why)) : refusal);
        }
    }

    /// <summary>A dead host never answers, and the caller must be free to ask its successor.</summary>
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

    /// <summary>R12.</summary>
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

    /// <returns>Why the answer is not loaded; null when the volume is as large as was asked for.</returns>
    async Task<Refusal?> LoadAsync(Guid volume, long absoluteBytes, ExtendVolumeReply reply)
    {
        if (reply.Volume != volume.ToString())
        {
            // R12: it answers what was asked, or it is not loaded.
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
            // Another answer overtook this one and brought at least as much.
            GrowOutcome.Refused when volumes.Find(volume)?.Export.Table.AllocatedBytes >= absoluteBytes => null,
            GrowOutcome.Refused refused => Refusal.Conflict(refused.Message),
            _ => null,
        };
    }

    public async ValueTask<ExtendAnswer> AskAsync(VolumeKey volume, long absoluteBytes, CancellationToken stop)
    {
        // When the pool has not the whole chunk any more, one extent still keeps the guest going.
        var least = (volumes.Find(volume.Volume)?.Export.AllocatedBytes ?? absoluteBytes) + policy.ExtentBytes;
        var (reply, refusal) = await GrowToFitAsync(volume.Volume, Math.Min(least, absoluteBytes), absoluteBytes, stop);
        return reply is not null ? new ExtendAnswer.Extended(Writable(volume.Volume, reply)) : new ExtendAnswer.Refused(refusal!.Message);
    }

    public ValueTask<VolumeSizes?> SizesAsync(VolumeKey volume, CancellationToken stop) =>
        new(volume.Domain == domain.Uuid && volumes.Find(volume.Volume) is { } there
            ? new VolumeSizes(there.Export.AllocatedBytes, there.Export.SizeBytes, NominalBytes: WritableAtNominal(there))
            : null);

    static long WritableAtNominal(ActiveVolume there) =>
        TailTable.WritableBytes(there.NominalBytes, there.Export.ReserveBytes, there.NominalBytes);

    /// <summary>For writes that wait behind the end of one volume.</summary>
    /// <param name="grew">Told the new size, so that the guest's threshold follows.</param>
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

    /// <summary>As much as would be good to have; when the pool has not that much, what is needed at least.</summary>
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
        // R15: the last extent of a full pool is a better reserve than none.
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

    /// <summary>How far its guest may write by now.</summary>
    long Writable(Guid volume, ExtendVolumeReply reply) => volumes.Find(volume)?.Export.AllocatedBytes ?? reply.AllocatedBytes;
}
