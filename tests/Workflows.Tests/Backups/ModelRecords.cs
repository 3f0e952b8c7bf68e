using OvirtSpm.Api.Http;
using OvirtSpm.Guests.Records;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Carries out the steps on the records of the model's guests.</summary>
sealed class ModelRecords(BackupWorld world) : IGuestCommands
{
    public RecordStepReply Answer(string guest, RecordStep step)
    {
        lock (world.Guests)
        {
            return Answer(Find(guest), step);
        }
    }

    RecordStepReply Answer(ModelGuest found, RecordStep step)
    {
        ClaimRules.Require(found.Claims, step.Attempt, found.Name);
        var archive = found.Entries.Find(one => one.Entry.Name == (step as RecordStep.ReadArchive)?.Name).Archive
            ?? found.Export(id => id).Format();
        switch (step)
        {
            case RecordStep.PutSnapshot when found.Rollback is not null:
                throw Refusal.Conflict($"guest '{found.Name}' is being reverted or deleted.");
            case RecordStep.PutSnapshot(var name, var disks, var steps):
                found.Entries.RemoveAll(one => one.Entry.Name == name);
                found.Entries.Add((new(name, DateTimeOffset.UtcNow, disks, steps), found.Export(id => id).Format()));
                break;
            case RecordStep.DropSnapshot { Name: var dropped }:
                found.Entries.RemoveAll(one => one.Entry.Name == dropped);
                break;
            case RecordStep.Block block:
                (found.Rollback, found.Unfinished) = (found.Rollback ?? Guid.NewGuid(), block.Name);
                break;
            case RecordStep.Unblock:
                (found.Rollback, found.Unfinished) = (null, null);
                break;
            case RecordStep.CheckUndefine or RecordStep.Undefine when found.Obstacle is { } obstacle:
                throw Refusal.Conflict(obstacle);
            case RecordStep.SaveEdits when found.UnsavedDetach is { } target:
                found.Disks.Remove(target);
                break;
            case RecordStep.Claim claim:
                found.Claims = ClaimRules.Take(found.Claims, claim);
                break;
            case RecordStep.Release release:
                found.Claims = ClaimRules.Release(found.Claims, release);
                break;
            case RecordStep.Rename rename:
                (found.Name, found.Rollback, found.Unfinished, found.Revision) = (rename.Name, null, null, found.Revision + 1);
                break;
            case RecordStep.Delete:
                world.Guests.Remove(found);
                break;
        }
        var drives = found.Disks.Select(disk => new GuestDriveReply(disk.Key, disk.Value, null, ReadOnly: false));
        var record = new GuestRecordReply(found.Describe(), [.. drives], [.. found.Entries.Select(one => one.Entry)], IsDefinedHere: true)
        {
            Claims = world.StoresClaims ? found.Claims ?? [] : null, HasEdits = step is RecordStep.SaveEdits && found.HasEdits,
            Run = found.Run,
        };
        return new RecordStepReply(record, step is RecordStep.ReadArchive ? archive : null);
    }

    public Task<bool> IsKnownAsync(string guest) => Task.FromResult(false);

    public Task<HostLoadReply> LoadAsync(string? guest) => Task.FromResult(new HostLoadReply(0, 0, 1 << 30, 0, HasLibvirt: true));

    public Task<DefinitionReply> SetAsync(string guest, GuestSettingsRequest request) => Task.FromResult(Find(guest).Describe());

    public Task<IReadOnlyList<GuestRunReply>> RunsAsync(string? guest) => Task.FromResult<IReadOnlyList<GuestRunReply>>([]);

    public Task<DefinitionReply> StartAsync(string guest, StartGuestRequest request) => throw new NotSupportedException();

    public Task<DefinitionReply> StopAsync(string guest, StopGuestRequest request) => throw new NotSupportedException();

    public Task<PowerOffReply> PowerOffAsync(string guest, PowerOffRequest request) => throw new NotSupportedException();

    public Task<DefinitionReply> RereadAsync(string guest) => throw new NotSupportedException();

    public Task<DiscardMemoryReply> DiscardMemoryAsync(string guest) => throw new NotSupportedException();

    public Task<bool> MayHaveSavedGuestsAsync() => Task.FromResult(false);

    ModelGuest Find(string guest) => world.Guests.Find(one => one.Name == guest || $"{one.Uuid}" == guest)
        ?? throw Refusal.NotFound($"no guest '{guest}' is registered.").Because(GuestRequest.NotRegistered);
}
