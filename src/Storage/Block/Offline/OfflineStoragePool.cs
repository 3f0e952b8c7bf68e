using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Node.Offline;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>
/// Handles requests directly on the LUN, without a node. A request is validated before a host id is acquired or anything is written.
/// </summary>
/// <remarks>That early validation only fails fast; everything is checked again under the lease.</remarks>
sealed class OfflineStoragePool(ILun lun, Func<ILun> open, OfflinePorts ports, bool wait) : IStoragePool
{
    readonly LunReader reader = new(lun);

    public async Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default)
    {
        if (request.OnlyReads)
        {
            return await reader.AskAsync(request, progress, stop);
        }
        var view = await reader.ViewAsync();
        var volume = VolumeOf(view, request);
        Check(view, volume, request);
        // The end of a term closes its LUN, and a command may send further requests.
        using var lunOfTerm = open();
        await using var pool = await OfflineStoragePool.LeadAsync(lunOfTerm, ports, wait, stop);
        try
        {
            return await pool.AskAsync(Pinned(request, volume), progress, stop);
        }
        catch (Refusal gone) when (gone.Code == RefusalCode.NotFound && volume is not null && EndedBefore(request, volume))
        {
            // The takeover has recovered an interrupted attempt at the same deletion or merge, so the request is already fulfilled.
            object done = request is DeleteVolumeRequest ? new DeleteVolumeReply(volume.Name, volume.AllocatedBytes, (await reader.ViewAsync()).Group.Seqno) : VolumeReply.Merged(volume.Name);
            return (TReply)done;
        }
    }

    /// <summary>Becomes the SPM of the domain.</summary>
    public static async Task<OfflinePool> LeadAsync(ILun lun, OfflinePorts ports, bool wait, CancellationToken stop)
    {
        var domain = await PoolDomain.OpenAsync(lun);
        return await OfflinePool.OpenAsync(
            domain, ports, wait,
            (fence, membership) => SpmTerm.BeginAsync(domain, fence, ports.WallClock, membership.Identity.Name, new PoolCounters()),
            async (term, membership) =>
            {
                var maps = new ActivationMaps(domain, membership.Identity.HostId, membership.Identity.MapOwner);
                await maps.AdoptAsync(membership.Generation);
                return new BlockStoragePool(
                    (SpmTerm)term, maps, membership, ports.Imager(domain), ports.Choice, ports.WallClock, new PoolCounters(), ports.Log);
            }, stop);
    }

    public ValueTask DisposeAsync()
    {
        lun.Dispose();
        return ValueTask.CompletedTask;
    }

    static VolumeInfo? VolumeOf(DomainView view, IPoolRequest request) => request switch
    {
        ExtendVolumeRequest asked => view.Find(asked.Volume),
        DeleteVolumeRequest asked => view.Find(asked.Volume),
        VolumeChange asked => view.Find(asked.Volume),
        MeasureVolumeRequest asked => view.Find(asked.Volume),
        _ => null,
    };

    void Check(DomainView view, VolumeInfo? volume, IPoolRequest request)
    {
        if (request is CreateVolumeRequest wanted)
        {
            VolumeCreation.RefuseUnsupported(wanted);
        }
        switch (request)
        {
            case CreateVolumeRequest { Parent: null, Source: null } asked:
                VolumeSpec.From(asked, view.Domain.Uuid, view.Group.ExtentSizeBytes, ports.Choice);
                break;
            case ExtendVolumeRequest asked:
                VolumeExtension.Check(volume!, asked.SizeBytes, view.Group.ExtentSizeBytes);
                break;
            case DeleteVolumeRequest:
                VolumeRemoval.Check(view, volume!);
                break;
            case SpaceRequest asked:
                SpaceDescription.Check(asked, isOnLun: true);
                break;
            case GuardRequest { On: { } on }:
                GuardSetting.Check(view.Domain, view.Group, on);
                break;
            case CreateLeaseRequest asked:
                UserLeaseName.Checked(asked.Name);
                break;
            case AddDeviceRequest asked:
                lun.Others.Release(lun.Others.Open(asked.Path));
                break;
        }
    }

    /// <summary>
    /// Replaces the reference with the resolved UUID, so that the request still targets the validated volume if its alias is reassigned.
    /// </summary>
    static IPoolRequest<TReply> Pinned<TReply>(IPoolRequest<TReply> request, VolumeInfo? volume)
    {
        IPoolRequest pinned = request switch
        {
            DeleteVolumeRequest asked => asked with { Volume = volume!.Name },
            VolumeChange asked => asked with { Volume = volume!.Name },
            MeasureVolumeRequest asked => asked with { Volume = volume!.Name },
            ExtendVolumeRequest asked => asked with { Volume = volume!.Name },
            _ => request,
        };
        return (IPoolRequest<TReply>)pinned;
    }

    static bool EndedBefore(IPoolRequest request, VolumeInfo volume) =>
        request is VolumeChange { IsMerge: true } || (request is DeleteVolumeRequest && (volume.Tags.Initializing || volume.Tags.Removal != RemovalMark.None));
}
