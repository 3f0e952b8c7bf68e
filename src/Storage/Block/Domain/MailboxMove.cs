namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Frees one extent of a full first device by moving oVirt's <c>outbox</c> to another one, so that no disk is touched.</summary>
sealed record MailboxMove(ExtentRun From, ExtentRun To)
{
    const string Copy = "outbox_copy";

    /// <returns>Null if the mailbox is not on the first device, or no visible device has a free extent.</returns>
    public static MailboxMove? Plan(StorageDomain domain) =>
        domain.Group.Find(SpecialVolumes.Outbox.Name)!.Runs.ToList() is [{ PvIndex: 0, Length: 1 } from]
        && new VolumeGroupDraft(domain.Group, domain.Devices.Sees).FreeRunsFrom(0, 0).FirstOrDefault() is { PvIndex: > 0 } free
            ? new MailboxMove(from, free with { Length = 1 }) : null;

    public async Task CopyAsync(StorageDomain domain, PoolFence fence)
    {
        ILeaseArea Window(IControlDevice device, ExtentRun run) => device.Window(
            domain.Group.PhysicalVolumes[run.PvIndex].ExtentStartBytes + run.Start * DomainLimits.ExtentBytes, DomainLimits.ExtentBytes);
        var target = new FencedArea(Window(domain.Lun.Others.Control(domain.Group.PhysicalVolumes[To.PvIndex].Uuid)!, To), fence);
        var (source, buffer) = (Window(domain.Lun, From), new byte[1 << 20]);
        for (var at = 0L; at < SpecialVolumes.Outbox.NominalBytes; at += buffer.Length)
        {
            await source.ReadAsync(at, buffer);
            await target.WriteAsync(at, buffer);
        }
    }

    /// <summary>The resulting text is still oVirt's: it has no epoch.</summary>
    /// <returns>What prevents the move, or null.</returns>
    public string? Apply(VolumeGroupDraft draft)
    {
        draft.LeaveToOthers();
        draft.Give(Copy, LvmUuid.FromRandomBytes(new byte[LvmUuid.Length]), [To], [], DateTimeOffset.UnixEpoch, "");
        return draft.Relocate(SpecialVolumes.Outbox.Name, From, Copy) is EditOutcome.Done ? null : "the volume 'outbox' cannot be moved";
    }
}
