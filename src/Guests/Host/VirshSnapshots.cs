using System.Xml.Linq;

namespace OvirtSpm.Guests.Host;

/// <summary>Changes the definitions that libvirt keeps with a domain's internal snapshots, and puts back at a revert.</summary>
static class VirshSnapshots
{
    /// <inheritdoc cref="ILibvirtDomains.UpdateSnapshotsAsync"/>
    public static async Task UpdateAsync(Guid guest, Func<DomainDisk, XElement?> replacement)
    {
        var names = await Virsh.RunAsync("snapshot-list", $"{guest}", "--name", "--internal");
        foreach (var name in names.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var xml = await Virsh.RunAsync("snapshot-dumpxml", $"{guest}", "--security-info", $"--snapshotname={name}");
            var snapshot = XElement.Parse(xml);
            var definitions = snapshot.Elements("domain").Concat(snapshot.Elements("inactiveDomain"));
            var isChanged = false;
            foreach (var disk in definitions.Elements("devices").Elements("disk").ToList())
            {
                if (replacement(new DomainDisk(disk)) is { } element)
                {
                    disk.ReplaceWith(element);
                    isChanged = true;
                }
            }
            if (isChanged)
            {
                // Without --current, the domain would lose its current snapshot.
                string[] current = await CurrentAsync(guest) == name ? ["--current"] : [];
                await Virsh.RunAsync("snapshot-create", $"{guest}", snapshot, ["--redefine", .. current, "--xmlfile"]);
            }
        }
    }

    /// <summary>virsh fails if the domain has no current snapshot.</summary>
    static async Task<string?> CurrentAsync(Guid guest) =>
        (await Refusal.OrNullAsync(() => Virsh.RunAsync("snapshot-current", $"{guest}", "--name")))?.TrimEnd('\n');
}
