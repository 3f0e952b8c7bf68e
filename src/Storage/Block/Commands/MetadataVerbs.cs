using System.CommandLine;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Offline;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Offline;
using OvirtSpm.Terminal;

namespace OvirtSpm.Storage.Block.Commands;

/// <summary>
/// <c>spm metadata …</c>: checks, dumps and restores the LVM metadata directly on the LUN, like vgck, pvck, vgcfgbackup and vgcfgrestore.
/// </summary>
static class MetadataVerbs
{
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();

    public static Command Create() => new("metadata", "LVM metadata of a volume group") { Check(), Dump(), Restore() };

    static Command Check()
    {
        var luns = Luns();
        var command = new Command("check", "Read every copy of the metadata and report damage and differences. Writes nothing.") { luns, sectorSize, json };
        command.SetAction(parsed => OnAsync(
            parsed, luns, async devices =>
                Output.Report(await MetadataCheck.RunAsync([.. devices.Select(device => device.Metadata)]), parsed.GetValue(json))));
        return command;
    }

    const string NoGroup = "has no volume group: its volumes are described in the files images/*/*.meta. 'spm domain check' reads them, "
        + "and a backup of the directory includes them";

    static Command Dump()
    {
        var luns = Luns();
        var output = new Option<string?>("--output") { Description = "write to this new file instead of stdout" };
        var command = new Command("dump", "Print the current metadata text. vgcfgrestore and 'spm metadata restore' accept it.") { luns, output, sectorSize };
        command.SetAction((parsed, stop) => OnAsync(parsed, luns, async devices =>
        {
            var read = await MetadataReader.ReadAsync([.. devices.Select(device => device.Metadata)]);
            if (read.Group is null)
            {
                throw Refusal.Damaged($"{devices[0].Path}: {read.Problem ?? "no volume group was found"}.");
            }
            var text = read.Copies.First(copy => copy.State is CopyState.Current).Text;
            if (parsed.GetValue(output) is { } path)
            {
                await using var file = PrivateFile.CreateNew(path);
                await file.WriteAsync(text, stop);
                FileFlush.ToStorage(file);
            }
            else
            {
                await using var stdout = Console.OpenStandardOutput();
                await stdout.WriteAsync(text, stop);
            }
            return 0;
        }));
        return command;
    }

    static Command Restore()
    {
        var lun = new Option<string>("--lun", "--domain") { Description = "the domain's LUN", Required = true };
        var from = new Option<string>("--file") { Description = "a file written by 'spm metadata dump' or vgcfgbackup", Required = true };
        var yes = new Option<bool>("--yes")
        {
            Description = "required, because later changes are undone",
        };
        var lossy = new Option<bool>("--accept-data-loss")
        {
            Description = "also if disks have grown, or were created, merged or deleted since then",
        };
        var wait = CommonOptions.WaitForDead();
        var command = new Command("restore", "Restore a domain's metadata from a saved text. "
            + "Refused while a host uses the domain or a volume is active.") { lun, from, yes, lossy, wait, sectorSize };
        command.SetAction(async (parsed, stop) =>
        {
            DomainAddress.RefuseDirectory(parsed.Location(lun)!, NoGroup);
            var dump = ArchiveFiles.Read(parsed.GetValue(from)!);
            var kept = dump.Group;
            if (!parsed.GetValue(yes))
            {
                throw Refusal.Conflict(
                    $"{parsed.Location(lun)}: the metadata of seqno {kept.Seqno} with {kept.LogicalVolumes.Length} volumes would be "
                    + "restored, and every later change would be lost. Use --yes to proceed.");
            }
            using var device = LunAccess.OpenLun(parsed.Location(lun)!, readOnly: false, parsed.GetValue(sectorSize));
            await RepairCommand.RestoreLabelAsync(device, dump, saveIn: Path.GetDirectoryName(Path.GetFullPath(dump.Name))!);
            var group = await OfflineRestore.RunAsync(
                device, CommandPorts.Offline(), kept, parsed.GetValue(lossy), parsed.GetValue(wait), stop);
            Console.Out.WriteLine($"restored the metadata of {group.Name} as epoch {group.Epoch}, seqno {group.Seqno}: "
                + $"{group.LogicalVolumes.Length} volumes. Run 'spm domain check' to see whether the volumes' records match.");
        });
        return command;
    }

    static Option<string[]> Luns() => new("--lun", "--domain")
    {
        Description = "a device of the volume group, or a file used as one; repeat for each device",
        Required = true,
    };

    static async Task<int> OnAsync(ParseResult parsed, Option<string[]> luns, Func<IReadOnlyList<ILun>, Task<int>> act)
    {
        var devices = new List<ILun>();
        try
        {
            foreach (var path in parsed.Locations(luns))
            {
                DomainAddress.RefuseDirectory(path, NoGroup);
                devices.Add(LunAccess.OpenLun(path, readOnly: true, parsed.GetValue(sectorSize)));
            }
            return await act(devices);
        }
        finally
        {
            devices.ForEach(device => device.Dispose());
        }
    }
}
