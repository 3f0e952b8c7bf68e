using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Guests.Control;

/// <summary>Carries out the steps that clones, snapshots, reverts and deletions need of a guest's record.</summary>
sealed class RecordSteps(
    LiveHost host, DefinitionStore store, GuestInventory inventory, GuestExport export, LocalTidying tidying, LocalDefinitions local,
    SavedMemory memory, GuestFolder folder)
{
    /// <summary>H35: version 1.5.0 would drop a claim, and lift the block of its holder.</summary>
    bool StoresClaims => host.Membership.Version.Current >= Superblock.ThirdVersion;

    public Task<RegisteredGuest> ChangeClaimsAsync(RegisteredGuest guest, Func<GuestRecord, IReadOnlyList<GuestClaim>?> change) =>
        store.ChangeAsync(guest, now => StoresClaims ? Readable(now) with { Claims = change(now.Record!) } : null);

    public Task<RegisteredGuest> DropSnapshotAsync(RecordStep.DropSnapshot step, RegisteredGuest guest) =>
        store.ChangeAsync(guest, now => WithoutSnapshot(Readable(now), step.Name, step.Disks));

    public Task<RegisteredGuest> UnblockAsync(RecordStep.Unblock step, RegisteredGuest guest) => store.ChangeAsync(guest, now =>
        now.Record?.Unfinished != step.Name ? null : now.Record with { IsMoving = false, IsRollingBack = false, Unfinished = null });

    public async Task<RecordStepReply> ReadArchiveAsync(RecordStep.ReadArchive step, RegisteredGuest guest, GuestNotes notes)
    {
        var record = Readable(guest);
        var archive = record.Snapshots?.FirstOrDefault(one => one.Entry.Name == step.Name)?.Unpack()
            ?? new GuestArchive(DomainXml.Parse(record.Xml), FirmwareState.Of(record)) { Settings = ArchivedSettings.Of(record) }.Format();
        return await DescribeAsync(guest, notes) with { Archive = archive };
    }

    public async Task<RecordStepReply> SaveEditsAsync(RegisteredGuest guest, GuestNotes notes)
    {
        await tidying.TrySaveEditsAsync(guest);
        guest = await memory.FollowAsync(await store.ReadAsync(guest.Volume));
        var reply = await DescribeAsync(guest, notes);
        return new(reply.Record with { HasEdits = await local.HasEditsAsync(guest) ? true : null });
    }

    /// <summary>A record that is blocked still has its snapshots.</summary>
    static GuestRecord Readable(RegisteredGuest guest) => guest.Record is { IsRollingBack: true } blocked ? blocked : guest.Valid;

    public static RegisteredGuest RequireBlocked(RegisteredGuest guest) => guest.Record is null or { Unfinished: not null } ? guest
        : throw Refusal.Conflict($"guest '{guest.Name}' was changed during its deletion. Repeat the command.");

    static List<StoredSnapshot> Others(GuestRecord record, string name) =>
        [.. (record.Snapshots ?? []).Where(one => one.Entry.Name != name)];

    static GuestRecord WithSnapshots(GuestRecord record, List<StoredSnapshot> snapshots) =>
        record with { Snapshots = snapshots is [] ? null : snapshots };

    static GuestRecord? WithoutSnapshot(GuestRecord record, string name, IReadOnlyDictionary<string, DateTimeOffset>? disks)
    {
        var present = record.Snapshots?.FirstOrDefault(one => one.Entry.Name == name)?.Entry.Disks;
        if (disks is not null && present?.ToHashSet().SetEquals(disks) != true)
        {
            return null;
        }
        return WithSnapshots(record, Others(record, name));
    }

    public async Task<RegisteredGuest> PutSnapshotAsync(RecordStep.PutSnapshot step, RegisteredGuest guest, GuestNotes notes)
    {
        var entry = new SnapshotEntry(step.Name, host.Clock.GetUtcNow(), step.Disks, step.Steps);
        var exported = await export.ExportAsync(guest);
        notes.Warnings.AddRange(exported.Warnings ?? []);
        var snapshot = StoredSnapshot.Of(entry, exported.Data!);
        return await store.ChangeAsync(guest, now =>
        {
            List<StoredSnapshot> all = [.. Others(now.Valid, entry.Name), snapshot];
            if (all.Sum(one => (long)one.Archive.Length) > StoredSnapshot.TotalBytes)
            {
                throw Refusal.NoSpace($"the record of guest '{guest.Name}' has no room for another snapshot. Delete one with "
                    + $"'spm snapshot delete --guest {guest.Word} SNAPSHOT'.");
            }
            return WithSnapshots(now.Valid, all);
        });
    }

    public async Task<RecordStepReply> DescribeAsync(RegisteredGuest guest, GuestNotes notes)
    {
        var described = notes.AddTo(await inventory.DescribeAsync(guest));
        if (guest.Record is not { } record)
        {
            return new(new(described, [], [], IsDefinedHere: false));
        }
        var drives = DomainXml.Parse(record.Xml).Disks.Select(ImageReference.Of).OfType<ImageReference>()
            .Select(disk => new GuestDriveReply(disk.Target, $"{disk.Id}", disk.Alias, disk.ReadOnly));
        // A disk that was removed from the definition stays in use until the guest stops.
        var inUse = record.IsRunning ? (record.RunDisks ?? []).Select(id => $"{id}") : [];
        described = described with { Disks = [.. described.Disks.Union(inUse)] };
        var isDefined = LibvirtFiles.TryRead(folder.DefinitionOf(guest.Name))?.Uuid == guest.Uuid;
        // The record lacks a definition that virsh has created in the last seconds.
        var definedOn = (record.DefinedOn ?? []).Union(isDefined ? [host.Membership.Identity.Name] : []);
        return new(new(described, [.. drives], [.. (record.Snapshots ?? []).Select(one => one.Entry)], isDefined)
        {
            Run = record.Run, DefinedOn = record.Host is null ? [.. definedOn] : null,
            Claims = StoresClaims ? record.Claims ?? [] : null,
        });
    }
}
