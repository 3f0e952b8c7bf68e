using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Ovirt;
using static OvirtSpm.Workflows.Ovirt.Markup;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>The <c>devices</c> element of an imported guest.</summary>
sealed class GuestDevices(VmReview review, TargetHost host, bool isQ35)
{
    /// <summary>By the value of <c>default_boot_sequence</c>.</summary>
    static readonly string[] bootSequences = "C DC N CDN CND DCN DNC NCD NDC CD D CN DN NC ND".Split(' ');

    readonly OvirtVm vm = review.Vm!;
    readonly DeviceAddresses addresses = new();

    /// <returns>The model of a virtio device, which is <paramref name="modern"/> unless the guest has only legacy drivers.</returns>
    string Virtio(string modern = "virtio") => vm.NeedsLegacyVirtio ? "virtio-transitional" : modern;

    public XElement Build()
    {
        // Network interfaces and disks come first, so that they keep an address that another device also claims.
        var nics = vm.ItemsOf(OvirtVm.Nic).Select(Nic).OfType<BootDevice>().ToList();
        var drives = new GuestDrives(review, addresses, isQ35).Build();
        SetBootOrder([.. drives, .. nics]);
        return Tag("devices", drives.Concat(nics).Select(device => device.Xml), Controllers(drives), Display(),
            Tag("channel", With("type", "unix"), Tag("target", With("type", "virtio"), With("name", "org.qemu.guest_agent.0"))),
            First("console", _ => Tag("serial", With("type", "pty"))),
            First("console", item => Parameter(item, "consoleType") == "serial" ? null
                : Tag("console", With("type", "pty"), Tag("target", With("type", "virtio")))),
            First("rng", item =>
                Tag("rng", With("model", Virtio()), Tag("backend", With("model", "random"), "/dev/urandom"), addresses.Pci(item))),
            First("sound", item => Tag("sound", With("model", item.Field("Device")), addresses.Pci(item))),
            First("watchdog", Watchdog),
            First("tpm", _ => Tag("tpm", With("model", "tpm-crb"), Tag("backend", With("type", "emulator"), With("version", "2.0")))),
            First("balloon", item => Parameter(item, "model") == "none" ? null
                : Tag("memballoon", With("model", Virtio()), Tag("stats", With("period", 5)), addresses.Pci(item)))
                ?? Tag("memballoon", With("model", "none")));
    }

    public static string Parameter(XElement? item, string name) => item.Children("SpecParams").FirstOrDefault().Field(name);

    XElement? First(string type, Func<XElement, XElement?> build) => vm.Devices(type).Select(build).FirstOrDefault();

    /// <summary>Without an action, libvirt would reset the guest, whereas the engine does nothing.</summary>
    XElement Watchdog(XElement item)
    {
        var action = Parameter(item, "action");
        return Tag("watchdog", With("model", "i6300esb"), With("action", action == "" ? "none" : action), addresses.Pci(item));
    }

    BootDevice? Nic(XElement item)
    {
        var (mac, network) = (item.Field("MACAddress"), item.Field("Connection"));
        if (!OvirtVm.IsPlugged(item))
        {
            review.Notes.Add($"the network interface {mac} is not plugged in oVirt, and is omitted");
            return null;
        }
        // An interface without a network keeps its place, on a tap device that is connected to nothing.
        if ((network == "" ? ("ethernet", "") : host.Connect(network)) is not var (type, source))
        {
            review.Problems.Add($"this host has no bridge or libvirt network '{network}'. "
                + $"Create it, or add --network {Shell.Word(network)}=BRIDGE");
            return null;
        }
        review.Notes.AddRange(type == "bridge" && !host.Bridges.Contains(source) ? [$"it starts only once bridge '{source}' exists"] : []);
        var model = item.Number("ResourceSubType") switch { 1 => "rtl8139", 2 => "e1000", 6 => "e1000e", _ => Virtio() };
        return new('N', item, Tag("interface", With("type", type), mac == "" ? null : Tag("mac", With("address", mac)),
            source == "" ? null : Tag("source", With(type, source)), Tag("model", With("type", model)),
            Tag("link", With("state", item.Flag("Linked") == false || source == "" ? "down" : "up")), addresses.Pci(item)));
    }

    /// <summary>Where the items have no order, the engine derives it from the boot sequence at each start.</summary>
    void SetBootOrder(List<BootDevice> devices)
    {
        var ordered = devices.Where(device => device.Item.Number("BootOrder") > 0).OrderBy(device => device.Item.Number("BootOrder"));
        var derived = (bootSequences.ElementAtOrDefault(vm.Content.Number("default_boot_sequence") ?? 0) ?? "C")
            .SelectMany(kind => devices.Where(device => device.Kind == kind).Take(kind == 'N' ? devices.Count : 1));
        foreach (var (index, device) in (ordered.Any() ? ordered : derived).Index())
        {
            device.Xml.Add(Tag("boot", With("order", index + 1)));
        }
    }

    List<XElement> Controllers(List<BootDevice> drives)
    {
        List<XElement> controllers = [];
        HashSet<(string, int)> indexes = [];
        foreach (var item in vm.Devices("controller").OrderBy(item => Parameter(item, "index") == ""))
        {
            var (type, model) = (item.Field("Device"), Parameter(item, "model")) switch
            {
                ("virtio-scsi", _) or ("scsi", "virtio-scsi") => ("scsi", Virtio("virtio-scsi")),
                ("virtio-serial", _) => ("virtio-serial", Virtio("")),
                ("usb", "qemu-xhci" or "nec-xhci") kept => kept,
                ("usb", "piix3-uhci") kept when !isQ35 => kept,
                ("pci", not "") kept when (isQ35 || kept.Item2 == "pci-bridge") && Parameter(item, "index") is not ("" or "0") => kept,
                // The others are part of the chipset, or libvirt adds them.
                _ => ("", ""),
            };
            Add(type, model, int.TryParse(Parameter(item, "index"), out var index) ? index
                : Enumerable.Range(0, indexes.Count + 1).First(free => !indexes.Contains((type, free))), item);
        }
        // libvirt would add an LSI controller, for which the guest has no driver.
        foreach (var drive in drives.Where(drive => drive.Xml.Element("target").Field("bus") == "scsi"))
        {
            Add("scsi", Virtio("virtio-scsi"), drive.Xml.Element("address").Number("controller") ?? 0, null);
        }
        if (vm.NeedsLegacyVirtio)
        {
            Add("virtio-serial", Virtio(), 0, null);
        }
        return controllers;

        void Add(string type, string model, int index, XElement? item)
        {
            if (type != "" && indexes.Add((type, index)))
            {
                controllers.Add(Tag("controller", With("type", type), With("index", index), With("model", model), addresses.Pci(item)));
            }
        }
    }

    /// <summary>The consoles listen only on loopback, because they have no password.</summary>
    IEnumerable<XElement> Display()
    {
        string Offered(XElement? item, string fallback) => host.Displays.Contains(item.Field("Device")) ? item.Field("Device") : fallback;
        var video = vm.Devices("video").FirstOrDefault();
        var protocols = vm.Devices("graphics").Select(item => item.Field("Device") == "spice" ? Offered(item, "vnc") : "vnc").ToList();
        return video is null && protocols is [] ? [] :
        [
            Tag("video", Tag("model", With("type", VideoModel(video.Field("Device")))), addresses.Pci(video)),
            Tag("input", With("type", "tablet"), With("bus", "usb")),
            .. protocols.DefaultIfEmpty("vnc").Distinct().SelectMany(Graphics),
        ];
    }

    /// <summary>From cluster level 4.7, the engine presents a VGA device as virtio-vga.</summary>
    string VideoModel(string model)
    {
        var level = vm.Content.Field("CustomCompatibilityVersion");
        if (level == "")
        {
            level = vm.Content.Field("ClusterCompatibilityVersion");
        }
        var isVirtio = model == "vga" && !vm.NeedsLegacyVirtio && Version.TryParse(level, out var version) && version >= new Version(4, 7);
        var wanted = isVirtio ? "virtio" : model;
        if (host.Displays.Contains(wanted))
        {
            return wanted;
        }
        if (wanted is not ("" or "vga"))
        {
            review.Notes.Add($"its video device '{wanted}' is replaced by 'vga'");
        }
        return "vga";
    }

    XElement[] Graphics(string protocol)
    {
        var graphics = Tag("graphics", With("type", protocol), With("autoport", "yes"), With("listen", "127.0.0.1"));
        if (protocol == "vnc")
        {
            var keymap = vm.Content.Field("VncKeyboardLayout");
            // QEMU reads a keymap from a file of that name.
            if (keymap != "none" && keymap.All(letter => char.IsAsciiLetterLower(letter) || letter == '-'))
            {
                graphics.Add(With("keymap", keymap));
            }
            return [graphics];
        }
        if (vm.Content.Flag("IsSpiceCopyPasteEnabled") == false)
        {
            graphics.Add(Tag("clipboard", With("copypaste", "no")));
        }
        if (vm.Content.Flag("IsSpiceFileTransferEnabled") == false)
        {
            graphics.Add(Tag("filetransfer", With("enable", "no")));
        }
        var agent = Tag("target", With("type", "virtio"), With("name", "com.redhat.spice.0"));
        return [graphics, Tag("channel", With("type", "spicevmc"), agent)];
    }
}
