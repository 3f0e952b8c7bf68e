using System.Collections.Immutable;
using System.Xml.Linq;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Guests.Definitions;

/// <summary>H16: the checks for new XML, and the only place that puts it into a record.</summary>
sealed class DefinitionGate(DiskSources sources, RunDisks runDisks, KeptGuests kept, GuestFolder folder)
{
    /// <summary>The revision mark of the copy that libvirt checks.</summary>
    public const string ScratchRevision = "check";

    /// <summary>Checks a definition that a user registers.</summary>
    /// <param name="isFromLibvirt">libvirt has accepted it already.</param>
    /// <returns>The definition with the <see cref="ChosenValues"/> that libvirt has added.</returns>
    public async Task<DomainXml> CheckAsync(DomainXml portable, bool isFromLibvirt, GuestNotes notes)
    {
        notes.Warnings.AddRange(PortabilityCheck.Run(portable));
        folder.RefuseSharedNvram(portable);
        await sources.RenderAsync(portable, null);
        PortableXml.Revise(null, portable).Format();
        if (!folder.HasLibvirt)
        {
            notes.Warnings.Add("this host has no libvirt, so it is unknown whether libvirt accepts the definition");
        }
        else if (!isFromLibvirt)
        {
            await RequireAcceptedAsync(portable, async copy =>
                portable = ChosenValues.Add(portable, await folder.Libvirt.DefinitionAsync($"{copy}")));
        }
        if (portable.Root.Elements("devices").Elements("interface").Any(card => card.Element("mac") is null))
        {
            notes.Warnings.Add("a network interface has no <mac>, so its address changes at each start. Register the file on a host with "
                + "libvirt");
        }
        return portable;
    }

    /// <summary>H17: prepares an archive's definition. Its faults are only warnings, because the archive may be all that is left.</summary>
    public static DomainXml FromArchive(GuestArchive archive, GuestNotes notes)
    {
        PortabilityCheck.RequireName(archive.Definition.Name);
        RequireRestorable(archive);
        var portable = PortableXml.Edit(archive.Definition, copy =>
        {
            PortableXml.Clean(copy);
            notes.Warnings.AddRange(FirmwareFiles.UseDefaults(copy));
        });
        notes.Warnings.AddRange(HostReferences.Of(portable));
        if (PortabilityCheck.ProblemOf(portable) is { } problem)
        {
            notes.Warnings.Add($"guest '{portable.Name}' may not start: {problem}");
        }
        return portable;
    }

    /// <summary>A restore also calls this before it writes any disk.</summary>
    public static void RequireRestorable(GuestArchive archive)
    {
        var portable = archive.Definition;
        PortableXml.RequireTargets(portable);
        if (FirmwareFiles.FormatOf(portable) == "qcow2" && archive.Firmware.Files.TryGetValue(FirmwareState.Nvram, out var nvram)
            && !IsSelfContained(nvram))
        {
            throw Refusal.Damaged($"the NVRAM of guest '{portable.Name}' in the backup is not a qcow2 image, or refers to another file. "
                + "Select another backup with --checkpoint.");
        }
    }

    /// <inheritdoc cref="RejectionOfAsync" path="/param"/>
    public async Task RequireAcceptedAsync(DomainXml portable, Func<Guid, Task>? inspect = null)
    {
        if (await RejectionOfAsync(portable, inspect) is { } error)
        {
            throw Refusal.Invalid($"libvirt rejects this definition of guest '{portable.Name}', so it was not stored: {error}");
        }
    }

    /// <summary>Has libvirt define a copy under a scratch name. Without libvirt or one of the disks, nothing is checked.</summary>
    /// <param name="inspect">Gets the UUID of the copy while that exists.</param>
    /// <returns>libvirt's error, or null.</returns>
    public async Task<string?> RejectionOfAsync(DomainXml portable, Func<Guid, Task>? inspect = null)
    {
        if (!folder.HasLibvirt || await sources.TryRenderAsync(portable) is not { } rendered)
        {
            return null;
        }
        // A guest always gets the same scratch UUID, so the next check removes what a killed node has left behind.
        var uuid = RequestId.UuidOf($"check {portable.Uuid}");
        var scratch = PortableXml.Edit(rendered, copy =>
        {
            FirmwareFiles.UseDefaults(copy);
            copy.Root.SetElementValue("name", $"spm-check-{uuid}");
            copy.Root.SetElementValue("uuid", uuid);
            copy.Root.Elements("sysinfo").Descendants("entry").Where(entry => (string?)entry.Attribute("name") == "uuid").Remove();
            // Nothing may start the copy or count it as a user of the disks.
            PortableXml.SetRevision(copy, ScratchRevision);
        });
        try
        {
            await folder.Libvirt.DefineAsync(scratch);
        }
        catch (Refusal rejected) when (rejected.Code == RefusalCode.Conflict)
        {
            return rejected.Message;
        }
        if (inspect is not null)
        {
            await inspect(uuid);
        }
        await folder.Libvirt.UndefineAsync(uuid);
        return null;
    }

    /// <summary>Refuses a copy of an earlier revision, which would undo the later changes.</summary>
    /// <param name="given">The XML before it was made portable. A file without a mark was not copied from any revision.</param>
    public void RequireCurrent(RegisteredGuest now, DomainXml given, DomainXml portable, bool isFile)
    {
        var mark = PortableXml.RevisionOf(given);
        if (now.Record is not { Revision: var current } || mark == current || isFile && mark is null
            || PortableXml.Revise(now.Record, portable).Revision == current)
        {
            return;
        }
        if (mark is null)
        {
            throw Refusal.Conflict($"this host's definition of guest '{now.Name}' has no revision mark, and may be older than the "
                + $"pool's: {DefinitionUpkeep.UnmarkedAdvice(now)}.");
        }
        throw Refusal.Conflict($"{(isFile ? "the file's" : "this host's")} definition of guest '{now.Name}' is older than the pool's. "
            + $"Edit a copy of {Path.Combine(folder.Location, now.Name)}.xml, and register that with --file. "
            + "A file without the <spm:revision> element in its <metadata> replaces any revision.");
    }

    /// <summary>H12: keeps a definition that changes. The origins and disks that it has supplied become part of the record.</summary>
    public async Task<GuestRecord> ReviseAsync(GuestRecord? before, DomainXml portable, GuestNotes notes)
    {
        var next = PortableXml.Revise(before, before is null ? portable : RestartMark.With(portable, RestartMark.IsIn(before)));
        if (before is null || next.Revision == before.Revision)
        {
            return next;
        }
        notes.Kept.Add(kept.Keep(before));
        var origins = FirmwareState.Parts.Where(part => FirmwareOrigin.Of(before, part) is not null)
            .ToImmutableDictionary(part => part, part => FirmwareOrigin.Of(before, part)!.With(FirmwareOrigin.Of(portable, part)));
        return next with { Origin = origins, RunDisks = before.IsRunning ? await runDisks.OfAsync(before) : null };
    }

    /// <summary>H17: QEMU would give the guest the file that the image names.</summary>
    static bool IsSelfContained(byte[] qcow2)
    {
        try
        {
            return Qcow2HeaderParser.Parse(qcow2) is { HasDataFile: false, BackingNameOffset: 0 };
        }
        catch (Qcow2Refused)
        {
            return false;
        }
    }
}
