using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>H33: renames a stopped guest: its disks, its definitions on all hosts, and last its record.</summary>
/// <remarks>The record blocks starts meanwhile, and has the former name in its XML until the end, so a repetition completes it.</remarks>
/// <param name="command">The command that completes the rename.</param>
sealed class GuestRename(WorkflowContext context, WholeGuest guest, string name, string command)
{
    readonly GuestHosts hosts = new(context, guest);

    bool IsInterrupted => guest.Reply.Unfinished?.StartsWith("spm guest rename ", StringComparison.Ordinal) == true;

    public async Task<DefinitionReply> RunAsync()
    {
        if (name == guest.Name && !IsInterrupted)
        {
            return guest.Reply;
        }
        await CheckAsync();
        var pool = await PoolDisks.ReadAsync(context);
        var disks = guest.Reply.Disks.Select(pool.Get).ToList();
        var former = (await guest.ReadArchiveAsync()).Definition;
        await guest.BlockAsync(command);
        try
        {
            await hosts.UndefineAsync();
            await RenameDisksAsync(disks, former.Name, pool);
            var renamed = (await guest.StepAsync(new RecordStep.Rename(name))).Record.Guest;
            await guest.TryDefineAsync(renamed.Uuid);
            Report(former);
            return renamed;
        }
        catch (Refusal)
        {
            context.Note($"guest '{guest.Name}' cannot start until '{command}' has succeeded");
            throw;
        }
    }

    async Task CheckAsync()
    {
        guest.RequireStopped("renamed");
        guest.RequireDataInPool("renamed");
        var obstacle = guest.Reply.State switch
        {
            DefinitionReply.Saved => $"it is saved on '{guest.Reply.Host}'. Start it there, and shut it down",
            DefinitionReply.Interrupted => $"it should be running. Stop it with 'spm guest stop {guest.Word}'",
            DefinitionReply.Moving when IsInterrupted => null,
            DefinitionReply.Moving or DefinitionReply.Damaged =>
                $"another operation on it is incomplete. 'spm guest info {guest.Word}' shows its state",
            _ when guest.Attempt is null => "a host may still run an earlier release. Upgrade all hosts, as 'spm host list' shows them",
            _ => null,
        };
        if (guest.EditedOn is [var editor, ..])
        {
            obstacle ??= $"its edits on '{editor}' could not be saved. Run 'spm guest register {guest.Word}' there";
        }
        if (await guest.Own.StepAsync(new DefinitionStep.Find(name)) is { } other && other.Uuid != guest.Reply.Uuid)
        {
            obstacle ??= $"the pool has another guest named '{name}'";
        }
        if (obstacle is not null)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not renamed, because {obstacle}.");
        }
        await hosts.CheckAsync(new RecordStep.CheckRename(name), "renamed");
    }

    async Task RenameDisksAsync(List<PlacedDisk> disks, string former, PoolDisks pool)
    {
        foreach (var disk in disks)
        {
            // If the new name extends the former one, a disk that an interrupted attempt has renamed seems to have both.
            var isDone = name.Length > former.Length && RenamedDefinition.Replace(disk.Name, name, name) is not null;
            if (isDone || RenamedDefinition.Replace(disk.Name, former, name) is not { } alias || alias == disk.Name)
            {
                continue;
            }
            if (pool.All.Any(other => other.Top.Alias == alias))
            {
                context.Warn($"disk '{disk.Name}' keeps its name, because another disk is named '{alias}'");
                continue;
            }
            await RenameAsync(disk, alias);
        }
    }

    async Task RenameAsync(PlacedDisk disk, string alias)
    {
        await using var node = context.Connect(disk.Domain.Url);
        var rename = new VolumeChange.Rename(alias, Unique: true) { Volume = disk.Top.Volume };
        try
        {
            await new FailoverWait([node], context.Progress, context.Stop).RunAsync(() => node.AskAsync(rename));
            context.Note($"disk '{disk.Name}' is now named '{alias}'");
        }
        catch (Refusal refused) when (refused.Code is RefusalCode.Invalid or RefusalCode.Conflict)
        {
            context.Warn($"disk '{disk.Name}' keeps its name: {refused.Message}");
        }
    }

    void Report(DomainXml former)
    {
        if (NoCloudSerial.HostNameIn(RenamedDefinition.Of(former, name)) is { } host && host != NoCloudSerial.HostNameIn(former))
        {
            context.Note($"cloud-init gives the guest the host name '{host}' at its next start");
        }
    }
}
