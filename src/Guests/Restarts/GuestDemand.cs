using System.Xml.Linq;

namespace OvirtSpm.Guests.Restarts;

/// <summary>H31: what a guest, as it runs now, needs from the destination of a migration.</summary>
/// <param name="LostMedia">The removable read-only media whose files are gone. They are ejected, so no host needs them.</param>
sealed record GuestDemand(DomainXml Running, IReadOnlyList<GuestNeed> Needs, IReadOnlyList<DomainDisk> LostMedia)
{
    public string Name => Running.Name;

    /// <inheritdoc cref="AllowedHosts.Of"/>
    public IReadOnlyList<string>? Hosts { get; init; }

    /// <summary>Why libvirt would not migrate the guest to any host, with the remedy; null if no such reason is known.</summary>
    public string? Obstacle
    {
        get
        {
            var devices = Running.Root.Elements("devices").Elements().Where(device => device.Element("teaming") is null).ToList();
            if (devices.Exists(IsPassedPciDevice))
            {
                return $"it has a PCI device of its host. Detach that with 'virsh detach-device', or {StopAdvice}";
            }
            var hasVirtiofs = devices.Elements("driver").Any(driver => (string?)driver.Attribute("type") == "virtiofs");
            return hasVirtiofs ? $"it has a directory of its host through virtiofs. Detach that, or {StopAdvice}" : null;
        }
    }

    string StopAdvice => PortableXml.RevisionOf(Running) is null
        ? "shut the guest down" : $"shut the guest down with 'spm guest stop {Shell.Guest(Name, Running.Uuid)}'";

    /// <param name="running">The XML from libvirt's status file, which shows the values that libvirt has chosen for this host.</param>
    /// <param name="isInPool">Selects the disks that the destination activates itself.</param>
    public static async Task<GuestDemand> OfAsync(DomainXml running, Func<DomainDisk, bool> isInPool, GuestFit fit)
    {
        List<DomainDisk> lost = [];
        foreach (var disk in running.Disks.Where(disk => disk.ReadOnly && disk.IsRemovable && !isInPool(disk)))
        {
            if (disk.Layers is [{ Type: "file" or "block" } medium, ..] && await fit.IsGoneAsync(medium.Path))
            {
                lost.Add(disk);
            }
        }
        var needless = running.Disks.Where(isInPool).Concat(lost).Select(disk => disk.Target).ToHashSet();
        var copy = PortableXml.Edit(running, edited =>
        {
            edited.Disks.Where(disk => needless.Contains(disk.Target)).Select(disk => disk.Element).Remove();
            RemoveChosenValues(edited.Root.Elements("devices"));
        });
        var needs = GuestNeed.Of(copy);
        if ((string?)running.Root.Element("cpu")?.Attribute("mode") is "host-passthrough" or "maximum")
        {
            needs.Add(new(NeedKind.Cpu, HostCpu.Read()));
        }
        return new(running, needs, lost);
    }

    /// <returns>The first need that the host lacks; null if it has all.</returns>
    public GuestNeed? LackIn(FitReply host) => Needs.Prepend(GuestNeed.Libvirt).FirstOrDefault(need => host.Missing.Contains(need.Text));

    /// <summary>The guest writes to a file or device outside the pool.</summary>
    public bool WritesTo(GuestNeed need) => DriveOf(need) is { ReadOnly: false };

    public string RemedyFor(GuestNeed need)
    {
        var drive = DriveOf(need);
        if (drive is { IsCdrom: true })
        {
            return $"Copy the file there, or eject it with 'spm guest detach {Shell.Names(Name, drive.Target)}'";
        }
        if (drive is { ReadOnly: false })
        {
            return $"Move {drive.Target} into the pool with 'spm guest import {Shell.Name(Name)}'";
        }
        return need.Kind switch
        {
            NeedKind.Libvirt => "Run 'systemctl restart libvirtd' there",
            NeedKind.Cpu => $"Give the guest a model that all hosts have with {Advice.SetCpuModel(Name)}, and stop and start it. "
                + "--force migrates it as it is, which can crash it",
            _ => $"Provide that there, or {StopAdvice}",
        };
    }

    DomainDisk? DriveOf(GuestNeed need) =>
        Running.Disks.FirstOrDefault(disk => need.Kind == NeedKind.Path && disk.Layers is [var top, ..] && top.Path == need.Name);

    static bool IsPassedPciDevice(XElement device) =>
        (device.Name.LocalName, (string?)device.Attribute("type")) is ("hostdev", "pci") or ("interface", "hostdev");

    /// <summary>The destination's libvirt chooses the address of such a display, and the bridge of a network, anew.</summary>
    static void RemoveChosenValues(IEnumerable<XElement> devices)
    {
        static bool IsChosen(XElement listen) => listen.Attribute("network") is not null || (string?)listen.Attribute("fromConfig") == "1";

        devices.Elements("graphics").Where(display => display.Elements("listen").Any(IsChosen)).Remove();
        foreach (var card in devices.Elements("interface").Where(card => card.Element("source")?.Attribute("network") is not null))
        {
            card.SetAttributeValue("type", "network");
        }
    }
}
