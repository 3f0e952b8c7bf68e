namespace OvirtSpm.Api.Http;

/// <summary>G7: refuses the requests after which a saved guest could not resume, whichever client has sent them.</summary>
/// <param name="disks">Null in a server that knows no guests.</param>
sealed class SavedMemoryGuard(INodeService node, IDiskService? disks)
{
    public async Task CheckAsync(IPoolRequest request)
    {
        switch (request)
        {
            // H33: the revert or deletion of a whole guest has asked all hosts, and has blocked the guest since.
            case VolumeChange.Revert or DeleteVolumeRequest when AttemptGate.AttemptOf(((ITaskRequest)request).Request) is not null:
                break;
            case VolumeChange change when change.IsMerge || change is VolumeChange.Resize or VolumeChange.Revert or VolumeChange.Pull:
                await CheckAsync(change.Volume);
                break;
            case DeleteVolumeRequest deletion:
                await CheckAsync(deletion.Volume);
                break;
            case CreateVolumeRequest { Replaces: { } replaced }:
                await CheckAsync(replaced);
                break;
            // The guest sees the extend of a raw volume as a resize.
            case ExtendVolumeRequest { HostId: null } extend when await IsRawAsync(extend.Volume):
                await CheckAsync(extend.Volume);
                break;
        }
    }

    /// <summary>Call this before a disk becomes writable on this host.</summary>
    public Task CheckAsync(string disk) => disks?.RefuseSavedAsync(disk) ?? Task.CompletedTask;

    async Task<bool> IsRawAsync(string volume) => node.GuestControl is { } control && await control.MayHaveSavedGuestsAsync()
        && (await node.AskAsync(new GetVolumeRequest(volume))).Format == "raw";
}
