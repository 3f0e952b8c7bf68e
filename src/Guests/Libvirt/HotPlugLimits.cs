using System.Xml.Linq;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>Tells whether a restart makes a refused hot-plug possible. Other errors could also fail the next start.</summary>
static class HotPlugLimits
{
    const int SlotsOfBus = 31;

    public static bool NeedsRestart(Refusal failed, DomainXml live, DomainDisk wanted)
    {
        if (!LibvirtErrors.IsFromVirsh(failed) || LibvirtErrors.AnswerTo("blockdev-add", failed) is not null)
        {
            return false;
        }
        if (LibvirtErrors.AnswerTo("device_add", failed) is { } answer)
        {
            return answer.Contains("support hotplug", StringComparison.Ordinal);
        }
        // The pool has checked the medium, so the guest keeps the tray locked.
        return wanted.IsCdrom || NeedsPciSlot(live, wanted) && !Controllers(live, "pci").Any(bus => HasFreeSlot(live, bus));
    }

    static bool NeedsPciSlot(DomainXml live, DomainDisk wanted) =>
        wanted.Bus == "virtio" || wanted.Bus == "scsi" && !Controllers(live, "scsi").Any();

    static IEnumerable<XElement> Controllers(DomainXml live, string type) =>
        live.Root.Elements("devices").Elements("controller").Where(controller => (string?)controller.Attribute("type") == type);

    static bool HasFreeSlot(DomainXml live, XElement bus)
    {
        var isExpress = Controllers(live, "pci").Any(controller => (string?)controller.Attribute("model") == "pcie-root");
        var slots = (string?)bus.Attribute("model") switch
        {
            _ when (string?)bus.Element("target")?.Attribute("hotplug") == "off" => 0,
            "pcie-root-port" or "pcie-switch-downstream-port" => 1,
            "pci-root" or "pci-bridge" when !isExpress => SlotsOfBus,
            _ => 0,
        };
        var number = $"0x{(int?)bus.Attribute("index"):x2}";
        var used = live.Root.Elements("devices").Elements().Elements("address")
            .Where(address => (string?)address.Attribute("type") == "pci" && (string?)address.Attribute("bus") == number);
        return used.DistinctBy(address => (string?)address.Attribute("slot")).Count() < slots;
    }
}
