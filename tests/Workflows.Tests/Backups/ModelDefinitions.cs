using OvirtSpm.Api.Http;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Store;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Answers a node's requests about guests from the model.</summary>
sealed class ModelDefinitions(BackupWorld world, TestNode node) : IGuestDefinitions
{
    /// <summary>The records are in another domain, to which this node passes requests on.</summary>
    public bool HasNoRecords { get; init; }

    public Task<IReadOnlyList<DefinitionReply>> ListAsync() =>
        Task.FromResult<IReadOnlyList<DefinitionReply>>(HasNoRecords ? [] : world.Guests.ConvertAll(guest => guest.Describe()));

    public Task<DefinitionStepReply> StepAsync(DefinitionStep step) => TestCommand.CallAsync(step, () => AnswerAsync(step));

    public Task<RecordStepReply> StepAsync(string guest, RecordStep step) =>
        TestCommand.CallAsync(step, () => Task.FromResult(new ModelRecords(world).Answer(guest, step)));

    async Task<DefinitionStepReply> AnswerAsync(DefinitionStep step)
    {
        var guest = world.Guests.Find(one => one.Name == step.Guest || $"{one.Uuid}" == step.Guest);
        var tops = step is DefinitionStep.Users or DefinitionStep.Export ? await world.TopsAsync() : [];
        ClaimRules.Require(guest?.Claims, step.Attempt, guest?.Name ?? step.Guest);
        if (step is DefinitionStep.BeginRollback or DefinitionStep.EndRollback && step.Attempt is null)
        {
            ClaimRules.RefuseClaimed(guest?.Claims, step.Guest);
        }
        switch (step)
        {
            case DefinitionStep.Users when world.DeniesUsers:
                throw new Refusal(RefusalCode.Denied, "only an admin may list the guests.");
            case DefinitionStep.Users:
                return new() { Users = [.. world.Guests.Select(one => UserOf(one, tops)).Where(IsUser)] };
            case DefinitionStep.Find or DefinitionStep.Define:
                return new(guest?.Describe());
            case DefinitionStep.Sources sources:
                var id = $"{ImageReference.Of(DomainXml.Parse(sources.Xml!).Disks[0])?.Id}";
                var named = (await node.VolumesAsync()).Where(one => VolumePart.IsTop(one) ? one.Disk == id : one.Volume == id);
                return new(Disks: [.. named.Select(one => new DiskSourceReply("", "", "") { Volume = one.Volume })]);
            case DefinitionStep.RanLast:
                return new(Names: guest?.RanLastHere is null ? [] : [node.HostName]) { RanLast = guest?.RanLastHere };
            case DefinitionStep.Export when guest is { IsDefined: false }:
                return new();
            case DefinitionStep.Export:
                return new(Data: guest!.Export(id => tops[id].Top.Image).Format()) { Warnings = world.ExportWarnings };
            case DefinitionStep.CheckVacancy vacancy:
                RequireVacancy(DomainXml.Parse(vacancy.Xml));
                return new();
            case DefinitionStep.Restore restore:
                var archive = GuestArchive.Read(restore.Data);
                RequireVacancy(archive.Definition);
                world.Guests.Add(ModelGuest.Of(archive));
                return new(world.Guests[^1].Describe());
            case DefinitionStep.BeginRollback when guest is { IsRunning: false }:
                (guest.Rollback, guest.Unfinished) = (guest.Rollback ?? Guid.NewGuid(), null);
                return new(guest.Describe(), new GuestRecord("", "") { Run = guest.Rollback.Value }.Format());
            case DefinitionStep.EndRollback end when guest is { Rollback: not null }:
                guest.Take(GuestArchive.Read(end.Data));
                (guest.Rollback, guest.Unfinished, guest.Revision) = (null, null, guest.Revision + 1);
                return new(guest.Describe());
            case DefinitionStep.Peek:
                return new(Data: new byte[512]);
            case DefinitionStep.Renewing:
                return new() { Gone = [.. world.GoneHosts] };
            default:
                throw Refusal.Invalid($"the step '{step}' does not apply now.");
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
