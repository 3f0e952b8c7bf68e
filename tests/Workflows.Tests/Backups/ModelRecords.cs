using OvirtSpm.Api.Http;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Carries out the steps on the records of the model's guests.</summary>
sealed class ModelRecords(BackupWorld world) : IGuestCommands
{
    public Task<RecordStepReply> StepAsync(string guest, RecordStep step)
    {
        var found = Find(guest);
        var archive = found.Entries.Find(one => one.Entry.Name == step.Name).Archive ?? found.Export(id => id).Format();
        switch (step.Action)
        {
            case RecordAction.PutSnapshot:
                found.Entries.RemoveAll(one => one.Entry.Name == step.Name);
                found.Entries.Add((new(step.Name!, DateTimeOffset.UtcNow, step.Disks), found.Export(id => id).Format()));
                break;
            case RecordAction.DropSnapshot:
                found.Entries.RemoveAll(one => one.Entry.Name == step.Name);
                break;
            case RecordAction.Block:
                (found.Rollback, found.Unfinished) = (found.Rollback ?? Guid.NewGuid(), step.Name);
                break;
            case RecordAction.Unblock:
                (found.Rollback, found.Unfinished) = (null, null);
                break;
            case RecordAction.CheckUndefine or RecordAction.Undefine when found.Obstacle is { } obstacle:
                throw Refusal.Conflict(obstacle);
            case RecordAction.SaveEdits when found.UnsavedDetach is { } target:
                found.Disks.Remove(target);
                break;
            case RecordAction.Delete:
                world.Guests.Remove(found);
                break;
        }
        var drives = found.Disks.Select(disk => new GuestDriveReply(disk.Key, disk.Value, null, ReadOnly: false));
        var record = new GuestRecordReply(found.Describe(), [.. drives], [.. found.Entries.Select(one => one.Entry)], IsDefinedHere: true);
        return Task.FromResult(new RecordStepReply(record, step.Action == RecordAction.ReadArchive ? archive : null));
    }

    public Task<bool> IsKnownAsync(string guest) => Task.FromResult(false);

    public Task<HostLoadReply> LoadAsync(string? guest) => Task.FromResult(new HostLoadReply(0, 0, 1 << 30, 0, HasLibvirt: true));

    public Task<DefinitionReply> SetAsync(string guest, GuestSettingsRequest request) => Task.FromResult(Find(guest).Describe());

    public Task<DefinitionReply> StartAsync(string guest, StartGuestRequest request) => throw new NotSupportedException();

    public Task<DefinitionReply> StopAsync(string guest, StopGuestRequest request) => throw new NotSupportedException();

    public Task<PowerOffReply> PowerOffAsync(string guest, PowerOffRequest request) => throw new NotSupportedException();

    public Task<DefinitionReply> RereadAsync(string guest) => throw new NotSupportedException();

    public Task<DiscardMemoryReply> DiscardMemoryAsync(string guest) => throw new NotSupportedException();

    public Task<bool> MayHaveSavedGuestsAsync() => Task.FromResult(false);

    ModelGuest Find(string guest) => world.Guests.Find(one => one.Name == guest || $"{one.Uuid}" == guest)
        ?? throw Refusal.NotFound($"no guest '{guest}' is registered.").Because(GuestRequest.NotRegistered);
}
