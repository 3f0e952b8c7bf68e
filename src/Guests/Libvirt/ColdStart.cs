using System.Xml;
using System.Xml.Linq;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>G10: refuses to boot a guest whose disks lack the <see cref="ErrorPolicy"/>.</summary>
/// <param name="root">The prefix of libvirt's paths.</param>
sealed class ColdStart(DomainDisks poolDisks, string root)
{
    /// <summary>virt-xml has no option for <c>rerror_policy</c>.</summary>
    const string Options = "--edit device=disk --disk error_policy=stop,xpath.set=./driver/@rerror_policy=stop";

    /// <summary>Call this for every start but that of an incoming migration. A saved guest has been corrected by then.</summary>
    /// <param name="isAutostart">The hook defers the start if the node is unavailable.</param>
    public void RequireErrorPolicy(DomainXml domain, IReadOnlyList<VerifiedDisk> verified, bool isAutostart)
    {
        var lacking = verified.Where(one => ErrorPolicy.NeedsCorrection(one.Disk.Xml)).ToList();
        if (lacking is [] || ComesFromMemorySnapshot(domain))
        {
            return;
        }
        var problem = $"domain '{domain.Name}' lacks error_policy='stop' for the reads and writes of "
            + $"{string.Join(", ", lacking.Select(one => one.Disk.Xml.Target))}, so it would get I/O errors instead of being paused.";
        var stored = LibvirtFiles.TryRead(LibvirtFiles.DefinitionFile(root, domain.Name));
        if (isAutostart && stored is not null && poolDisks.WithoutErrorPolicy(stored) is not [])
        {
            // No user waits for this start, so DeferredStarts corrects the definition and repeats it.
            throw Refusal.Unavailable($"{problem} Its definition is about to be corrected.");
        }
        throw Refusal.Conflict($"{problem} If a tool or a file supplies its XML, set the policy there too. "
            + AdviceFor(domain, isStored: stored?.Uuid == domain.Uuid, lacking[0]));
    }

    static List<string> RunsOf(XElement? domain) =>
        [.. (domain?.Element("metadata")?.Elements() ?? []).Where(IsRun).Select(entry => entry.Value).Order(StringComparer.Ordinal)];

    static bool IsRun(XElement entry) => MetadataEntries.BelongsToRun(entry) && entry.Name.LocalName == "run";

    static XElement? TryLoad(string path)
    {
        try
        {
            return XElement.Load(path);
        }
        catch (Exception unusable) when (unusable is FileNotFoundException or XmlException)
        {
            return null;
        }
    }

    string AdviceFor(DomainXml domain, bool isStored, VerifiedDisk first)
    {
        var found = poolDisks.Of(domain);
        var isCovered = found.Any(disk => disk.Above > 0);
        if (PortableXml.RevisionOf(domain) is not null && !isCovered)
        {
            return $"Start it with: spm guest start {Shell.Name(domain.Name)}";
        }
        if (!isStored)
        {
            return $"Correct its XML file with: virt-xml {Options} <FILE >NEW-FILE";
        }
        // 'spm guest attach' refuses a disk with an external snapshot, and would replace a source that the user has chosen.
        if (isCovered || poolDisks.IsManagedByHand(domain, found))
        {
            return $"Correct it with: {Advice.EditDefinition(domain.Name, Options)}";
        }
        return $"Correct it with: spm guest attach {Shell.Names(domain.Name, first.Top.Alias ?? first.Top.Name)}";
    }

    /// <summary>
    /// libvirt announces a revert to a snapshot like a boot, and has stopped the guest by then. But the XML is that of the snapshot, which
    /// has the id of the run in which it was taken (G7).
    /// </summary>
    bool ComesFromMemorySnapshot(DomainXml domain)
    {
        var folder = LibvirtFiles.SnapshotFolder(root, domain.Name);
        foreach (var file in Directory.Exists(folder) ? Directory.GetFiles(folder, "*.xml") : [])
        {
            var snapshot = TryLoad(file);
            var hasMemory = (string?)snapshot?.Element("memory")?.Attribute("snapshot") is "internal" or "external";
            if (hasMemory && RunsOf(snapshot?.Element("domain")).SequenceEqual(RunsOf(domain.Root)))
            {
                return true;
            }
        }
        return false;
    }
}
