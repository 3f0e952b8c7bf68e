using OvirtSpm.VolumeOps;

namespace OvirtSpm.Workflows.Disks;

/// <summary>R24: asks the SPM about a disk request's id before any name is resolved, and before an executor is chosen.</summary>
sealed class RepeatedRequests(IStoragePool pool)
{
    /// <returns>The finished task if the request has already taken effect; otherwise null.</returns>
    /// <exception cref="Refusal">The id belongs to another request.</exception>
    public async Task<TaskReply?> FindAsync(DiskRequest request)
    {
        if (await RememberAsync(request, null) is not { Volume: { } volume } known)
        {
            return null;
        }
        var task = new TaskReply(request.Request!, KindOf(request), volume, "done", Progress: 1, CanCancel: false, Result: known.Result);
        return request switch
        {
            GuestRequest => task with { Details = new([]) { Changed = false } },
            DeleteDiskRequest => task with { Result = null, Deleted = new DeleteVolumeReply(volume, 0, 0) },
            _ when known.Result is not null => task,
            DeleteSnapshotRequest or CompactDiskRequest => task with { Result = await TopAsync(request.Disk) },
            MoveDiskRequest or DrainDomainRequest or DrainLunRequest or HostGuestsRequest => task,
            _ => throw Refusal.NotFound($"this request has already run. Its result, volume {volume}, has since been deleted."),
        };
    }

    /// <summary>Records the end of a request with several steps, whose own ids the SPM cannot connect with it.</summary>
    /// <param name="result">Null for a drain.</param>
    public async Task FinishAsync(DiskRequest request, VolumeReply? result)
    {
        try
        {
            await RememberAsync(request, Guid.TryParse(result?.Volume, out var volume) ? volume : Guid.Empty);
        }
        catch (Refusal failed)
        {
            DiagnosticLog.Tasks.Debug($"the end of request {request.Request} was not recorded: {failed.Message}");
        }
    }

    /// <summary>Frees the id of a refused request, so that its caller can send a corrected one under it.</summary>
    public async Task ReleaseAsync(DiskRequest request, Refusal refusal)
    {
        if (request.Request is not { } id || !RequestDeduplicator.IsDefinitive(refusal))
        {
            return;
        }
        try
        {
            await pool.AskAsync(new RememberRequest(id, RequestDigest.Of(request), Refused: true));
        }
        catch (Refusal failed)
        {
            DiagnosticLog.Tasks.Debug($"the refusal of request {id} was not recorded: {failed.Message}");
        }
    }

    static string KindOf(DiskRequest request) => DiskRunner.SequenceOf(request) ?? request switch
    {
        CreateDiskRequest => "create",
        ResizeDiskRequest => "resize",
        SnapshotDiskRequest => "snapshot",
        DeleteSnapshotRequest => "merge",
        RevertDiskRequest => "revert",
        ProtectDiskRequest => "protect",
        _ => "delete",
    };

    /// <summary>Without an SPM, a guest's task waits for the next one, which refuses it if it has run before.</summary>
    async Task<RememberReply?> RememberAsync(DiskRequest request, Guid? result) => request.Request is not { } id ? null
        : await Refusal.OrNullAsync(() => pool.AskAsync(new RememberRequest(id, RequestDigest.Of(request), result)),
            absent => absent.Reason is FailoverReasons.NoSpm or FailoverReasons.SpmLost);

    Task<VolumeReply?> TopAsync(string disk) => Refusal.OrNullAsync(() => DiskCatalog.FindAsync(pool, disk), Refusal.IsNotFound);
}
