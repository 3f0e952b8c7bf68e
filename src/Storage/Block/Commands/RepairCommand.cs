using System.CommandLine;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Repair;
using OvirtSpm.Terminal;

namespace OvirtSpm.Storage.Block.Commands;

/// <summary><c>spm domain repair</c>: rebuilds a LUN's label, metadata, slots and leases from what survives.</summary>
static class RepairCommand
{
    /// <param name="Saved">The directory that has the overwritten sectors.</param>
    sealed record Reply(string Domain, string Source, bool Written, string[] Steps, List<string> Risks, List<string> Lost, string? Saved)
    {
        public bool Changed => Written;
    }

    public static Command Create()
    {
        var lun = new Option<string>("--lun", "--domain") { Description = "the domain's first LUN", Required = true };
        var device = new Option<string[]>("--device") { Description = "another LUN of the domain that has lost its label; repeatable" };
        var archive = new Option<string[]>("--archive", "--file")
        {
            Description = $"a metadata dump, or a directory with a node's archives; repeatable. {NodeOptions.DefaultState} by default",
        };
        var save = new Option<string>("--save") { Description = "where to save the overwritten sectors; the current directory by default" };
        var yes = new Option<bool>("--yes") { Description = "repair; without this option the plan is only shown" };
        var lossy = new Option<bool>("--accept-data-loss") { Description = "also if the plan lists a risk" };
        var (wait, sectorSize, json) = (CommonOptions.WaitForDead(), CommonOptions.SectorSize(), CommonOptions.Json());
        var command = new Command("repair", "Rebuild a LUN's label, metadata, slots and leases from what survives.")
        {
            lun, device, archive, save, yes, lossy, wait, sectorSize, json,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var (path, writes, others) = (parsed.Location(lun)!, parsed.GetValue(yes), parsed.GetValue(device) ?? []);
            DomainAddress.RefuseDirectory(path, "has no label or volume group. For its leases, use 'spm lease repair'");
            var archives = ReadArchives(parsed.GetValue(archive) ?? []);
            List<ILun> opened = [];
            ILun Open(string name)
            {
                opened.Add(LunAccess.OpenLun(name, readOnly: !writes, parsed.GetValue(sectorSize), devices: others));
                return opened[^1];
            }
            // Opens the LUNs anew, so that a device whose label has just been written is found.
            Task<RepairPlan> PlanAsync() => RepairPlan.CreateAsync(Open(path), [.. others.Select(Open)], archives, ThisHost.BootClock);
            try
            {
                var (plan, saved) = (await PlanAsync(), new SavedSectors(parsed.GetValue(save) ?? "."));
                CheckForeign(plan, writes);
                if (!plan.Source.IsLastCommit)
                {
                    Note("warning: the journal does not confirm that this metadata is the newest. Verify the disks that changed last");
                }
                var repair = new DomainRepair(ThisHost.BootClock, saved.Save, Note)
                {
                    Waits = parsed.GetValue(wait), AcceptsLoss = parsed.GetValue(lossy),
                };
                var steps = writes ? await repair.RunAsync(plan, PlanAsync, stop) : plan.Steps;
                var lost = await (writes ? await PlanAsync() : plan).FindLostAsync();
                var source = $"{plan.Source.Group.Version}, from {plan.Source.Origin}";
                var reply = new Reply(
                    $"{plan.Domain.Uuid}", source, writes && steps is not [], [.. steps.Select(step => step.Text)], plan.Risks, lost,
                    saved.Location);
                Output.Print(parsed.GetValue(json), reply, string.Join('\n', Describe(reply)));
                return writes && lost is not [] ? 1 : 0;
            }
            finally
            {
                opened.ForEach(one => one.Dispose());
            }
        });
        return command;
    }

    /// <summary>Restores a lost PV label from a dump, because <c>spm metadata restore</c> needs it to find the metadata areas.</summary>
    public static async Task RestoreLabelAsync(ILun lun, MetadataArchive dump, string saveIn)
    {
        if ((await NewPhysicalVolume.ReadLabelAsync(lun.Metadata))?.PvUuid != dump.Group.PhysicalVolumes[0].Uuid
            && await RecordRepair.BelongsToAsync(lun, dump.Group))
        {
            var plan = await RepairPlan.CreateAsync(lun, [], [dump], ThisHost.BootClock);
            CheckForeign(plan, writes: true);
            var steps = await new DomainRepair(ThisHost.BootClock, new SavedSectors(saveIn).Save, Note).WriteLabelsAsync(plan);
            steps.ForEach(step => Note($"done: {step.Text}"));
        }
    }

    static List<MetadataArchive> ReadArchives(string[] paths) => paths is [] ? [.. ArchiveFiles.Search(NodeOptions.DefaultState, Note)]
        : [.. paths.SelectMany(path => Directory.Exists(path) ? ArchiveFiles.Search(path, Note) : [ArchiveFiles.Read(path)])];

    static void CheckForeign(RepairPlan plan, bool writes)
    {
        foreach (var device in plan.Foreign.GroupBy(found => found.Device, found => found.Signature))
        {
            Note($"warning: the repair erases these signatures on {device.Key}: {string.Join(", ", device)}. "
                + "The program that wrote them may also have overwritten data inside disks, which cannot be detected");
            if (writes)
            {
                LunAccess.RefuseUsed(device.Key);
            }
        }
    }

    static string[] Describe(Reply reply) =>
    [
        $"domain {reply.Domain}: metadata of {reply.Source}",
        .. reply.Steps.Select(step => $"{(reply.Written ? "done" : "plan")}  {step}"),
        .. reply.Risks.Select(risk => $"RISK  {risk}"),
        .. reply.Lost.Select(volume => $"LOST  {volume}"),
        reply.Steps is [] ? "Nothing to repair." : reply.Written ? "Run 'spm domain check' to verify the result."
            : $"Nothing was written. Use --yes{(reply.Risks is [] ? "" : " --accept-data-loss")} to proceed.",
    ];

    static void Note(string text) => Console.Error.WriteLine($"spm: {text}");
}
