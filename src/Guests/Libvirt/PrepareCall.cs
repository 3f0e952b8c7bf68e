using System.Collections.Concurrent;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Guests.Requests;
using OvirtSpm.Guests.Saves;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>The hook's <c>prepare</c> call: checks and attaches the disks of a domain that starts, migrates in or is restored.</summary>
sealed class PrepareCall(
    AttachmentService disks, DomainDisks poolDisks, GuestAttachments attachments, SavedGuests saved, GuestDefinitions definitions)
{
    static readonly TimeSpan MigrationNoteLasts = TimeSpan.FromMinutes(10), ResumeNoteLasts = TimeSpan.FromMinutes(2);

    readonly LiveHost host = disks.Host;
    readonly ColdStart coldStart = new(poolDisks, disks.Host.Libvirt.Root);

    /// <summary>When libvirt announced each incoming migration. Its <c>prepare</c> call looks like that of a start.</summary>
    readonly ConcurrentDictionary<Guid, long> migrations = [];

    readonly ConcurrentDictionary<Guid, long> resumes = [];

    public void ExpectMigration(Guid domain) => migrations[domain] = host.Clock.GetTimestamp();

    /// <summary>The <c>prepare</c> call that follows looks like that of a boot.</summary>
    public void ExpectResume(Guid domain) => resumes[domain] = host.Clock.GetTimestamp();

    public void ForgetMigration(Guid domain) => migrations.TryRemove(domain, out _);

    /// <returns>The step that a registered guest needs next.</returns>
    public async Task<NextStep?> PrepareAsync(DomainXml domain, IReadOnlyList<PoolDisk> found, bool isAutostart)
    {
        var isIncoming = migrations.TryGetValue(domain.Uuid, out var noted) && host.Clock.GetElapsedTime(noted) < MigrationNoteLasts;
        if (poolDisks.IsManagedByHand(domain, found))
        {
            return await CheckOnlyAsync(domain, found, isIncoming, isAutostart);
        }
        disks.RefuseUnready(needsHostId: true);
        var isRegistered = PortableXml.RevisionOf(domain) is not null;
        var isRestart = isRegistered && !isIncoming && await definitions.CheckStartAsync(domain.Uuid, isAutostart);
        using var withoutFencing = isRestart ? DiskClaims.Suspend() : null;
        var all = await disks.SettledAsync([.. found.SelectMany(disk => disk.Ids)], toWrite: !isIncoming);
        var verified = await attachments.VerifyAsync(domain, found, all, isIncoming);
        RefuseRepeatedDisk(domain, verified);
        if (!isIncoming)
        {
            coldStart.RequireErrorPolicy(domain, verified, isAutostart);
        }
        var isResume = resumes.TryRemove(domain.Uuid, out var checkedAt) && host.Clock.GetElapsedTime(checkedAt) < ResumeNoteLasts;
        if (!isIncoming && !isResume && !isRestart)
        {
            await RefuseBootAsync(domain, verified.FindAll(one => !one.Disk.Xml.ReadOnly), all);
        }
        saved.Begin(domain);
        var next = NextStep.Begin;
        foreach (var disk in verified)
        {
            var attachment = await attachments.AttachAsync(domain, disk, all, isIncoming);
            if (attachment.State == AttachmentState.Incoming)
            {
                next = NextStep.Arrive;
            }
        }
        ForgetMigration(domain.Uuid);
        attachments.Watch(LibvirtAddress.Of(domain.Uuid), domain.Name);
        return definitions.MayBeRegistered(domain, all) ? next : null;
    }

    async Task RefuseBootAsync(DomainXml domain, List<VerifiedDisk> written, IReadOnlyList<VolumeInfo> all)
    {
        if (PortableXml.RevisionOf(domain) is not null)
        {
            await definitions.Obstacles.RefuseRegisteredAsync(domain, written);
        }
        else if (!definitions.MayBeRegistered(domain, all))
        {
            await definitions.Obstacles.RefuseUnregisteredAsync(domain, written);
        }
    }

    /// <summary>This guest is activated, watched and migrated manually, so only check that its disks are current.</summary>
    async Task<NextStep?> CheckOnlyAsync(DomainXml domain, IReadOnlyList<PoolDisk> found, bool isIncoming, bool isAutostart)
    {
        var all = await host.Volumes.ReadAsync();
        var verified = await attachments.VerifyAsync(domain, found, all, isIncoming);
        if (!isIncoming)
        {
            coldStart.RequireErrorPolicy(domain, verified, isAutostart);
        }
        return definitions.MayBeRegistered(domain, all) ? NextStep.Begin : null;
    }

    static void RefuseRepeatedDisk(DomainXml domain, List<VerifiedDisk> verified)
    {
        foreach (var drives in verified.GroupBy(one => one.Top, one => one.Disk.Xml))
        {
            if (drives.Count() > 1 && drives.Any(drive => !drive.ReadOnly))
            {
                throw Refusal.Conflict($"{string.Join(" and ", drives.Select(drive => drive.Target))} of domain '{domain.Name}' are the "
                    + $"same disk. Remove one of them, for example with {Advice.RemoveDrive(domain.Name, drives.Last().Target)}.");
            }
        }
    }
}
