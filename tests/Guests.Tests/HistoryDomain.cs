using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Guests.Tests;

/// <summary>A domain in memory, with the requests that a running guest's host sends to its SPM.</summary>
sealed class HistoryDomain(BlockStoragePool pool, TestTerm term)
{
    const int Host = 5;

    ulong operation = 1;

    public BlockStoragePool Pool => pool;

    public TestTerm Term => term;

    public IReadOnlyList<VolumeInfo> Volumes => term.Work.Volumes;

    string TaskId => LiveMark.TaskOf(Host, operation);

    public static async Task<HistoryDomain> StartAsync(MemoryLun empty, ulong epoch)
    {
        var (pool, term, _) = TestPool.Serve(await TestDomain.LeadAsync(empty.Copy(), epoch));
        return new(pool, term);
    }

    public async Task<RestoreTarget> ListAsync() => new(null, null, Wait: false, await pool.AskAsync(new GetDomainRequest()),
        [.. (await pool.AskAsync(new ListVolumesRequest())).OrderBy(volume => volume.Alias).ThenBy(volume => volume.Part)]);

    public Task<byte[]> ReadAsync(VolumeInfo top) => term.Cells.ReadAsync([.. term.Work.Chain(top).Select(term.Work.Layer)]);

    public async Task PullAsync(VolumeInfo upper, bool isCompleted)
    {
        await MarkAsync(upper, new LiveStep.Join(upper.Uuid, Pulls: true, DeletesSnapshot: false));
        await EndAsync(isCompleted, LiveEnding.Abandoned);
    }

    public Task MoveAsync(VolumeInfo top, HistoryDomain target) =>
        new VolumeMove(term.Leaving, target.Term.Arriving).RunAsync(top.Name, new Progress<double>(), default);

    /// <param name="read">The layers that another guest has open meanwhile.</param>
    public async Task MoveLiveAsync(VolumeInfo top, HistoryDomain target, IReadOnlyList<VolumeInfo> read, bool isCompleted)
    {
        await MarkAsync(top, new LiveStep.Departure(top.Uuid));
        await ActivateAsync(read, ActivationMode.ReadOnly);
        var hasMoved = false;
        try
        {
            await MirrorAsync(term.Work.Find(top.Name), target, keepsChain: await CopyBelowAsync(top, target));
            hasMoved = isCompleted;
        }
        finally
        {
            await target.EndAsync(hasMoved, LiveEnding.Settled);
            await EndAsync(hasMoved, LiveEnding.Settled);
            await ActivateAsync(read, ActivationMode.Inactive);
            await target.DiscardCopiesAsync();
        }
        var twins = hasMoved ? SnapshotList.WithoutTemplate(target.Term.Work.Chain(target.Term.Work.Find(top.Name))) : [];
        Assert.DoesNotContain(twins, copy => term.Work.Find(copy.Uuid) is { } left && left.Slot.DiskId() == copy.Slot.DiskId());
    }

    async Task<bool> CopyBelowAsync(VolumeInfo top, HistoryDomain target)
    {
        var chain = term.Work.Chain(top);
        if (chain.Count == 1 || SnapshotList.WithoutTemplate(chain).Exists(layer => term.Work.ChildrenOf(layer).Count > 1))
        {
            return false;
        }
        try
        {
            await target.Pool.ReplicateVolumeAsync(term.Leaving, chain[1].Name, new Progress<double>(), default);
        }
        catch (Refusal refused) when (refused.Code == RefusalCode.Conflict)
        {
            return false;
        }
        await MarkAsync(top, new LiveStep.Departure(top.Uuid, WithSnapshots: true));
        return true;
    }

    async Task MirrorAsync(VolumeInfo top, HistoryDomain target, bool keepsChain)
    {
        var (slot, parent) = (top.Slot!, keepsChain ? top.Parent : (Guid?)null);
        var arrival = new LiveStep.Arrival(top.Uuid, slot.Image, slot.CapacityBytes, "cow", slot.Description, parent);
        await target.Pool.AskAsync(arrival with { Task = target.TaskId });
        var (content, copy) = (await ReadAsync(top), target.Term.Work.Layer(target.Term.Work.Find(top.Name)));
        var below = keepsChain ? await ReadAsync(term.Work.Find(top.Parent)!) : new byte[content.Length];
        foreach (var (cell, value) in content.Index().Where(one => one.Item != below[one.Index]))
        {
            await target.Term.Cells.WriteAsync(copy, cell, value);
        }
    }

    async Task DiscardCopiesAsync()
    {
        foreach (var copy in Volumes.Where(one => one.Tags.MovedFrom is not null).OrderByDescending(one => term.Work.Chain(one).Count))
        {
            await pool.AskAsync(new DeleteVolumeRequest(copy.Name));
        }
    }

    async Task MarkAsync(VolumeInfo volume, LiveStep step)
    {
        await ActivateAsync([volume], ActivationMode.ReadWrite);
        try
        {
            await pool.AskAsync(step with { Task = TaskId });
        }
        finally
        {
            await ActivateAsync([volume], ActivationMode.Inactive);
        }
    }

    async Task ActivateAsync(IEnumerable<VolumeInfo> volumes, ActivationMode mode)
    {
        foreach (var volume in volumes)
        {
            await term.MapsOf(Host).SetAsync(volume.Tags.Slot!.Value, mode, 1);
        }
    }

    async Task EndAsync(bool isCompleted, LiveEnding how)
    {
        await new DecisionStore(term.Domain).ChangeAsync(Host, 1, _ => isCompleted ? [operation] : []);
        Assert.Null(await Record.ExceptionAsync(() => pool.AskAsync(new LiveStep.End(how) { Task = TaskId })));
        operation++;
    }
}
