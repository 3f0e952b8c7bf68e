using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>The disks of a guest that is being restored or cloned. They have temporary aliases until the guest is registered.</summary>
/// <param name="operation"><c>restore</c> or <c>clone</c>.</param>
/// <param name="guestKey">The end of their UUIDs, which identifies the guest.</param>
sealed class StagedDisks(WorkflowContext context, string operation, string guestKey)
{
    readonly string mark = $".{operation[..^1]}ing-";

    public string NewUuid() => GuestSource.NewUuid(guestKey);

    public string AliasOf(string target, string key) => $"{target}{mark}{key}";

    public bool IsLeftover(VolumeReply volume) => volume is { State: "ready", ActiveOn: [], Protected: not true, Alias: { } alias }
        && VolumePart.IsTop(volume) && alias.Contains(mark, StringComparison.Ordinal) && GuestSource.HasKey(volume.Volume, guestKey);

    /// <summary>Deletes the disks that failed attempts have left, unless something has begun to use them.</summary>
    /// <param name="reused">The aliases of those to keep.</param>
    public async Task DeleteLeftoversAsync(NodeClient node, IReadOnlyCollection<string> reused)
    {
        await GuestSource.EndFillingAsync(node, [guestKey]);
        var disks = DiskSummary.Of(await node.AskAsync(ListVolumesRequest.WithoutSizes));
        var leftovers = disks.Where(disk => disk.Snapshots is [] && IsLeftover(disk.Top) && !reused.Contains(disk.Name)).ToList();
        if (leftovers is [])
        {
            return;
        }
        var used = (await GuestLookup.ReadAsync(context, node, disks)).SelectMany(guest => guest.Disks).Select(disk => disk.Volume);
        foreach (var leftover in leftovers.Select(disk => disk.Top).ExceptBy(used, top => top.Volume))
        {
            var (users, silent) = await DependentGuests.InPoolAsync(context.Connect, node, leftover.Volume);
            if (users is not [])
            {
                continue;
            }
            if (silent is not [])
            {
                context.Warn($"it is unknown whether a guest on {string.Join(", ", silent)} uses '{leftover.Alias}'");
            }
            await node.AskAsync(new DeleteVolumeRequest(leftover.Volume));
            context.Note($"deleted '{leftover.Alias}', which a failed {operation} of this guest had left");
        }
    }
}
