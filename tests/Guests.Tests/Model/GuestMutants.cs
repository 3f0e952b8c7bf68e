using OvirtSpm.Simulation.Mutants;

namespace OvirtSpm.Guests.Tests.Model;

/// <summary>One change of the product for each rule that <see cref="GuestWalk"/> checks.</summary>
static class GuestMutants
{
    const string Project = "src/Guests";

    public static IReadOnlyList<Mutant> All { get; } =
    [
        new("open-run-replaced", "H10: a start replaces an open run without taking one of its disks",
            Project, "Runs/GuestRuns.cs", "await runDisks.TakeAsync(judged, attached);", ""),
        new("changed-file-overwritten", "H11: a host's changed firmware file is replaced without a copy",
            Project, "Runs/FirmwareExchange.cs", "KeepFile(part);\n            Write(part, pool);", "Write(part, pool);"),
        new("definition-not-kept", "H12: a new revision replaces the former one without a copy",
            Project, "Definitions/DefinitionGate.cs", "notes.Kept.Add(kept.Keep(before));", ""),
        new("records-overlooked", "H15: only libvirt's guests count as users of a disk",
            Project, "Control/GuestInventory.cs", "in own.Concat(", "in own.Take(0).Concat("),
        new("libvirt-not-asked", "H16: a file is registered without libvirt's check",
            Project, "Definitions/DefinitionGate.cs", "else if (!isFromLibvirt)", "else if (isFromLibvirt)"),
        new("archive-names-nvram", "H17: an archive's NVRAM path is used",
            Project, "Definitions/DefinitionGate.cs", "notes.Warnings.AddRange(FirmwareFiles.UseDefaults(copy));", ""),
    ];
}
