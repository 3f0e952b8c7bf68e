using System.Runtime.ExceptionServices;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Moves a volume and its snapshots to another domain, byte for byte and with the same UUIDs.</summary>
/// <remarks>
/// <code>
/// step                                                         after a crash at this point
/// 1 source: the chain is held, so no host can activate it      the volume stays in the source
/// 2 target: the copies are created from the base up,           as 1; the copies are never used, and a retry replaces them
///   verified, tagged SPM_MOVED_FROM_…, and ILLEGAL
/// 3 source: one commit marks the chain for removal             the source's next SPM removes it, or unmarks it if it is in use (as 1)
/// 4 source: if no map lists the chain, one commit removes it   the target has an unusable copy; a retry continues at 5
/// 5 target: the slots become LEGAL, one commit drops the tags
/// </code>
/// One side always has a complete chain, and the two are never both usable: the copy becomes usable only once the source has acknowledged
/// the removal, or has journaled it for this copy (R48). The copy is rolled back only before the removal is requested, or while the source
/// holds the chain again, which proves that an earlier removal request cannot take effect.
/// </remarks>
/// <param name="forTemplates">The target without the move's request id: the arrival of a template does not complete the move.</param>
sealed class VolumeMove(IMoveSource source, MoveTarget target, MoveTarget? forTemplates = null)
{
    public async Task<VolumeInfo> RunAsync(string reference, IProgress<double> progress, CancellationToken stop)
    {
        if (source.Domain == target.Domain)
        {
            throw Refusal.Conflict($"volume {reference.Trim()} cannot be moved: source and target are the same domain, {target.Domain}.");
        }
        IReadOnlyList<MovedVolume>? copied = null;
        RequestId? departure = null;
        IDisposable? locked = null;
        async Task TakeAsync(ILeavingChain leaving)
        {
            // Files can have any length, but between volume groups with different extent sizes, each volume would gain or lose space.
            var areBothOnLuns = leaving.ExtentBytes != MovedVolume.FileUnitBytes && target.ExtentBytes != MovedVolume.FileUnitBytes;
            if (areBothOnLuns && leaving.ExtentBytes != target.ExtentBytes)
            {
                throw Refusal.Conflict($"the extent sizes of the two domains differ ({leaving.ExtentBytes} and {target.ExtentBytes} bytes). Use 'spm volume export' and 'spm volume import'.");
            }
            foreach (var volume in leaving.Volumes)
            {
                // The target's slot is ILLEGAL until the source is removed, and that longer text must fit.
                ImageWork.RefuseOverfull(volume.Name, volume.Slot,
                    "cannot be moved", slot => slot with { Legality = VolumeLegality.Illegal });
            }
            locked = target.Lock(leaving.Volumes.Select(volume => volume.Uuid));
            await target.RollBackAsync(source.Domain, leaving.Volumes);
            await CopyAsync(leaving, progress, stop);
            (copied, departure) = (leaving.Volumes, leaving.Departure);
        }

        async Task<bool> LeavesAsync()
        {
            try
            {
                return await source.DepartAsync(reference, TakeAsync);
            }
            catch (Exception why) when (copied is not null && why is Refusal or IOException && target.Holds())
            {
                await ResolveRemovalAsync(copied!, why);
                await RequireDepartureAsync(copied[0].Name, departure);
                return true;
            }
        }

        try
        {
            return await LeavesAsync()
                ? await target.SettleAsync([.. copied!.Select(volume => target.Find(volume.Uuid)!)]) : await ResumeAsync(reference);
        }
        finally
        {
            locked?.Dispose();
        }
    }

    /// <summary>
    /// Copies volumes without removing them from the source. A template becomes usable; snapshots stay as after step 2 until a live move
    /// puts their disk on top of them.
    /// </summary>
    public async Task<VolumeInfo> ReplicateAsync(string reference, IProgress<double> progress, CancellationToken stop)
    {
        VolumeInfo? replica = null;
        await source.LendAsync(reference, async lent =>
        {
            var top = lent.Volumes[0];
            var isTemplate = top.Slot.Role == VolumeRole.Shared;
            using var turn = isTemplate ? await target.AwaitCopyTurnAsync(top.Uuid, stop) : null;
            if (isTemplate && target.Find(top.Uuid) is { IsUsable: true } there)
            {
                replica = Identity(top.Uuid, there.Slot!).Equals(Identity(top.Uuid, top.Slot)) ? there : throw Refusal.Conflict(
                    $"the target domain has a different volume with the UUID of template {top.Name}. Delete it, or choose another domain.");
                return;
            }
            using var locked = target.Lock(lent.Volumes.Select(volume => volume.Uuid));
            await target.RollBackAsync(source.Domain, lent.Volumes);
            await CopyAsync(lent, progress, stop);
            replica = isTemplate ? await target.SettleAsync([target.Find(top.Uuid)!]) : target.Find(top.Uuid);
        });
        target.Fenced(replica!.Name);
        return replica;
    }

    /// <remarks>
    /// A layer that a live move has left behind differs from its copy only in its label. A volume of an earlier release can get its own
    /// UUID as a label after it was copied, so that one makes no difference.
    /// </remarks>
    static object Identity(Guid volume, VolumeSlot slot) =>
        (slot.Role, slot.Image, slot.CreatedUnixSeconds, slot.CapacityBytes, slot.Format, slot.DiskId() ?? volume);

    async Task<IDisposable> BringTemplateAsync(Guid template, CancellationToken stop)
    {
        await new VolumeMove(source, forTemplates ?? target).ReplicateAsync($"{template}", new Progress<double>(), stop);
        return target.KeepTemplate(template);
    }

    /// <summary>Handles a volume that is not in the source: either it never was, or an earlier attempt has already removed it.</summary>
    async Task<VolumeInfo> ResumeAsync(string reference)
    {
        if (Guid.TryParseExact(reference.Trim(), "D", out var uuid) && target.Find(uuid) is { IsUsable: true } there)
        {
            // The move has completed, but its reply was lost.
            target.Fenced(there.Name);
            return there;
        }
        var arrived = target.Arrived(source.Domain, reference)
            ?? throw Refusal.NotFound(
                $"domain {source.Domain} has no volume '{reference.Trim()}', and no volume of that name is being moved from there to " +
                $"{target.Domain}. 'spm volume list' shows the volumes.");
        using var locked = target.Lock(arrived.Select(volume => volume.Uuid));
        // Check the source again by UUID, because the volume may have been renamed there.
        await source.DepartAsync(arrived[0].Name, _ =>
            throw Refusal.Conflict($"volume {arrived[0].Name} is still in domain {source.Domain}, under another alias. Specify its uuid."));
        // A legal slot shows that step 5 has begun, or that an operator has accepted the copy.
        if (arrived[0].Slot?.Legality != VolumeLegality.Legal)
        {
            await RequireDepartureAsync(arrived[0].Name, arrived[0].Slot?.Departure());
        }
        return await target.SettleAsync(arrived);
    }

    /// <summary>
    /// R48: throws unless the source recorded that this move removed the volume. Its absence proves nothing: it may have been written to
    /// and then merged, deleted or moved elsewhere.
    /// </summary>
    async Task RequireDepartureAsync(string volume, RequestId? departure)
    {
        var record = departure is { } id ? await source.RecallAsync(id) : null;
        if (record is { HasEnded: false })
        {
            throw Refusal.Unknown($"domain {source.Domain} is still removing volume {volume}. Try again to continue the move.");
        }
        if (record?.State != "done")
        {
            throw Refusal.Conflict($"the copy {volume} of an interrupted move may be outdated, and stays unusable: the source domain has "
                + "no record that this move removed the original. If the disk exists elsewhere, delete the copy in the target domain with "
                + $"'spm volume delete --with-snapshots {Shell.Word(volume)}'. To use it anyway, run "
                + $"'spm volume set {Shell.Word(volume)} --legality legal' "
                + "there, and repeat the move.");
        }
    }

    /// <summary>
    /// Resolves a removal with an unknown outcome. Returns if the volume is gone from the source; if the source can hold it again, rolls
    /// back the copy and rethrows.
    /// </summary>
    async Task ResolveRemovalAsync(IReadOnlyList<MovedVolume> copied, Exception why)
    {
        var stays = false;
        try
        {
            await source.DepartAsync(copied[0].Name, async _ =>
            {
                await target.RollBackAsync(source.Domain, copied);
                stays = true;
                ExceptionDispatchInfo.Throw(why);
            });
        }
        catch (Exception unclear) when (!stays && unclear is Refusal or IOException)
        {
            throw Refusal.Unknown(
                $"the move of volume {copied[0].Name} did not complete: {why.Message} The copy in domain {target.Domain} is complete but " +
                $"not in use yet, because it is unknown whether domain {source.Domain} still has the volume: " +
                $"{unclear.Message} Try again to continue the move.");
        }
    }

    async Task CopyAsync(ILeavingChain leaving, IProgress<double> progress, CancellationToken stop)
    {
        await target.RequireSpaceAsync(leaving.Volumes);
        using var kept = leaving.Template is { } template ? await BringTemplateAsync(template, stop) : null;
        var (done, all) = (0L, leaving.Volumes.Sum(volume => volume.AllocatedBytes));
        try
        {
            foreach (var volume in leaving.Volumes.Reverse())
            {
                var labeled = volume with { Slot = volume.Slot.WithDeparture(leaving.Departure) };
                await target.ReceiveAsync(source.Domain, labeled, async (segments, ended) =>
                {
                    var (from, to) = (new LeavingVolume(leaving, volume, ended), target.Segments(volume.Name, segments));
                    await ExtentCopy.RunAsync(
                        volume.Name, (offset, into) => from.ReadAsync(offset, into).AsTask(), to, target.Holds,
                        share => progress.Report((done + share * volume.AllocatedBytes) / all), ended, target.BeginsEmpty,
                        await from.RunsAsync(to.Sum(segment => segment.LengthBytes)), leaving.Buffers);
                }, stop);
                done += volume.AllocatedBytes;
            }
        }
        catch when (target.Holds())
        {
            await target.RollBackAsync(source.Domain, leaving.Volumes);
            throw;
        }
    }
}
