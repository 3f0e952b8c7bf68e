using OvirtSpm.Api.Http;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Store;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Answers a node's requests about guests from the model.</summary>
sealed class ModelDefinitions(BackupWorld world, TestNode node) : IGuestDefinitions
{
    public Task<IReadOnlyList<DefinitionReply>> ListAsync() =>
        Task.FromResult<IReadOnlyList<DefinitionReply>>(world.Guests.ConvertAll(guest => guest.Describe()));

    public async Task<DefinitionStepReply> StepAsync(DefinitionStep step)
    {
        var guest = world.Guests.Find(one => one.Name == step.Guest || $"{one.Uuid}" == step.Guest);
        var tops = step.Action is DefinitionAction.Users or DefinitionAction.Export ? await world.TopsAsync() : [];
        switch (step.Action)
        {
            case DefinitionAction.Users when world.DeniesUsers:
                throw new Refusal(RefusalCode.Denied, "only an admin may list the guests.");
            case DefinitionAction.Users:
                return new() { Users = [.. world.Guests.Select(one => UserOf(one, tops)).Where(IsUser)] };
            case DefinitionAction.Find or DefinitionAction.Define:
                return new(guest?.Describe());
            case DefinitionAction.Sources:
                var id = $"{ImageReference.Of(DomainXml.Parse(step.Xml!).Disks[0])?.Id}";
                var named = (await node.VolumesAsync()).Where(one => VolumePart.IsTop(one) ? one.Disk == id : one.Volume == id);
                return new(Disks: [.. named.Select(one => new DiskSourceReply("", "", "") { Volume = one.Volume })]);
            case DefinitionAction.RanLast:
                return new(Names: guest?.RanLastHere is null ? [] : [node.HostName]) { RanLast = guest?.RanLastHere };
            case DefinitionAction.Export when guest is { IsDefined: false }:
                return new();
            case DefinitionAction.Export:
                return new(Data: guest!.Export(id => tops[id].Top.Image).Format()) { Warnings = world.ExportWarnings };
            case DefinitionAction.CheckVacancy:
                RequireVacancy(DomainXml.Parse(step.Xml!));
                return new();
            case DefinitionAction.Restore:
                var archive = GuestArchive.Read(step.Data);
                RequireVacancy(archive.Definition);
                world.Guests.Add(ModelGuest.Of(archive));
                return new(world.Guests[^1].Describe());
            case DefinitionAction.BeginRollback when guest is { IsRunning: false }:
                guest.Rollback ??= Guid.NewGuid();
                return new(guest.Describe(), new GuestRecord("", "") { Run = guest.Rollback.Value }.Format());
            case DefinitionAction.EndRollback when guest is { Rollback: not null }:
                guest.Take(GuestArchive.Read(step.Data));
                (guest.Rollback, guest.Unfinished) = (null, null);
                return new(guest.Describe());
            default:
                throw Refusal.Invalid($"the step '{step.Action}' does not apply now.");
        }
    }

    static bool IsUser(GuestUserReply guest) => guest.Disks.Any(disk => disk.Volume is not null);

    GuestUserReply UserOf(ModelGuest guest, Dictionary<string, (TestNode Node, VolumeReply Top)> tops)
    {
        string? VolumeOf(string id) => tops.TryGetValue(id, out var found) && found.Node == node ? found.Top.Volume : null;

        var written = guest.Disks.Select(disk => new UsedDiskReply(disk.Key, false, VolumeOf(disk.Value)));
        return new(guest.Name, guest.Uuid, [.. written, .. guest.Snapshots.Select(volume => new UsedDiskReply("sr", true, volume))])
        {
            IsRegistered = guest.IsRegistered,
            Libvirt = !guest.IsRegistered && guest.IsDefined ? GuestUserReply.Defined : null,
        };
    }

    void RequireVacancy(DomainXml definition)
    {
        if (world.Guests.Exists(one => one.Name == definition.Name || one.Uuid == definition.Uuid))
        {
            throw Refusal.Conflict($"the pool already has the guest '{definition.Name}'.");
        }
    }
}
