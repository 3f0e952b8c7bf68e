using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Backups;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>The definition and firmware state of a guest's snapshot, as a revert or a clone can use them today.</summary>
sealed class SnapshotArchive(WorkflowContext context, WholeGuest guest)
{
    /// <summary>The guest keeps its present name, and loses the drives with which it could not start.</summary>
    /// <param name="result">Such as <c>the guest is reverted</c>.</param>
    public async Task<GuestArchive> ReadAsync(FoundSnapshot snapshot, string result)
    {
        var archive = await guest.ReadArchiveAsync(snapshot.Name);
        var definition = RenamedDefinition.Of(archive.Definition, guest.Name);
        CopiedDefinition.RenewGeneration(definition);
        foreach (var drive in definition.Disks.ToList())
        {
            if (ImageReference.Of(drive) is not { } disk || snapshot.Disks.Any(one => one.Id == $"{disk.Id}")
                || drive.ReadOnly && await ExistsAsync(drive))
            {
                continue;
            }
            var isGone = drive.ReadOnly || snapshot.HasEntry;
            var cause = isGone ? "is not in the pool any more" : "is not part of the snapshot";
            context.Warn($"{drive.Target} ({disk.Alias ?? $"{disk.Id}"}) {cause}, so {result} without it");
            (drive.IsCdrom ? drive.Element.Element("source")! : drive.Element).Remove();
        }
        return archive with { Definition = DomainXml.Parse($"{definition.Root}") };
    }

    /// <summary>A domain that does not answer may still have the disk.</summary>
    async Task<bool> ExistsAsync(DomainDisk drive)
    {
        var query = RegisteredSource.QueryFor($"{drive.Element}");
        var answers = await DomainQuery.AskAsync(context.Connect, context.Domains.All, node => node.OwnSourcesAsync(query));
        return answers.Any(answer => answer.Value is [_, ..] || DomainQuery.IsSilent(answer.Failure));
    }
}
