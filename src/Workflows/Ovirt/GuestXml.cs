using System.Xml.Linq;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Ovirt;
using TimeZoneConverter;
using static OvirtSpm.Workflows.Ovirt.Markup;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>Translates an oVirt VM into a minimal libvirt definition. libvirt selects the firmware and adds missing controllers.</summary>
/// <remarks>Disks are named by their image UUIDs. No path is taken from the OVF.</remarks>
/// <param name="review">Receives what this host lacks.</param>
sealed class GuestXml(VmReview review, TargetHost host)
{
    /// <summary>More CPUs need an IOMMU that remaps interrupts.</summary>
    const int MaxPlainCpus = 255;

    /// <summary>The engine's further enlightenments, except the two that tie a guest to its host's TSC frequency.</summary>
    static readonly string[] enlightenments = ["vpindex", "runtime", "synic", "stimer", "reset", "tlbflush", "ipi"];

    readonly OvirtVm vm = review.Vm!;

    bool IsQ35 => vm.IsQ35;

    bool IsSecure => vm.Firmware == OvirtFirmware.Q35SecureBoot;

    bool UsesHyperV => host.HasKvm && vm.IsWindows;

    bool HasSerialConsole => vm.Devices("console").Any(item => GuestDevices.Parameter(item, "consoleType") == "serial");

    public XElement Build()
    {
        var cpu = vm.ItemsOf(OvirtVm.Cpu).FirstOrDefault();
        long Count(string field) => Math.Max(1, cpu.Number(field) ?? 1);
        var (sockets, cores, threads) = (Count("num_of_sockets"), Count("cpu_per_socket"), Count("threads_per_cpu"));
        var serial = vm.Content.Number("SerialNumberPolicy") switch { 1 => $"{vm.Id}", 2 => vm.Content.Field("CustomSerialNumber"), _ =>
            "" };
        var needsIommu = IsQ35 && sockets * cores * threads > MaxPlainCpus;
        var devices = new GuestDevices(review, host, IsQ35).Build();
        if (needsIommu)
        {
            devices.Add(Tag("iommu", With("model", "intel"), Tag("driver", With("intremap", "on"), With("eim", "on"))));
        }
        return Tag("domain", With("type", host.HasKvm ? "kvm" : "qemu"),
            Tag("name", vm.Name),
            Tag("uuid", vm.Id),
            vm.Content.Flag("AutoStartup") == true ? Tag("metadata", MetadataEntries.Create(MetadataEntries.Restart, "")) : null,
            vm.Content.Field("Description") is not "" and var description ? Tag("description", description) : null,
            Tag("memory", With("unit", "MiB"), vm.ItemsOf(OvirtVm.Memory).First().Number("VirtualQuantity")),
            Tag("vcpu", sockets * cores * threads),
            Tag("sysinfo", With("type", "smbios"), Tag("system",
                serial == "" ? null : Tag("entry", With("name", "serial"), serial), Tag("entry", With("name", "uuid"), vm.Id))),
            Os(),
            Features(needsIommu),
            Tag("cpu", CpuModel(), Tag("topology", With("sockets", sockets), With("cores", cores), With("threads", threads))),
            Tag("clock", Zone(), Timer("rtc", "tickpolicy", "catchup"), Timer("pit", "tickpolicy", "delay"), Timer("hpet", "present", "no"),
                UsesHyperV ? Timer("hypervclock", "present", "yes") : null),
            // A cluster manager takes a sleeping guest for a failed one.
            Tag("pm", Tag("suspend-to-mem", With("enabled", "no")), Tag("suspend-to-disk", With("enabled", "no"))),
            devices);
    }

    XElement Features(bool needsIommu)
    {
        var features = Tag("features", Tag("acpi"), Tag("apic"));
        if (IsSecure)
        {
            features.Add(On("smm"));
        }
        if (needsIommu)
        {
            features.Add(Tag("ioapic", With("driver", "qemu")));
        }
        if (vm.IsWindows)
        {
            features.Add(HyperV());
        }
        else
        {
            features.Add(On("vmcoreinfo"));
        }
        return features;
    }

    XElement? HyperV()
    {
        if (!UsesHyperV)
        {
            review.Notes.Add("it gets no Hyper-V enlightenments, because they need KVM");
            return null;
        }
        // They depend on each other, so the guest gets all or none.
        var further = enlightenments.All(host.Enlightenments.Contains) ? enlightenments : [];
        string[] lacking = [.. enlightenments.Except(further), "stimer direct", "frequencies", "reenlightenment"];
        review.Notes.Add($"it lacks these Hyper-V enlightenments: {string.Join(", ", lacking)}");
        return Tag("hyperv", On("relaxed"), On("vapic"), Tag("spinlocks", With("state", "on"), With("retries", 8191)), further.Select(On));
    }

    static XElement On(string feature) => Tag(feature, With("state", "on"));

    static XElement Timer(string name, string setting, string value) => Tag("timer", With("name", name), With(setting, value));

    XElement Os()
    {
        var (custom, isUefi) = (vm.Content.Field("CustomEmulatedMachine"), vm.Firmware >= OvirtFirmware.Q35Uefi);
        var machine = host.Machines.Contains(custom) && custom.Contains("q35") == IsQ35 ? custom : IsQ35 ? "q35" : "pc";
        review.Notes.AddRange(custom == "" || custom == machine ? [] : [$"its machine type '{custom}' is replaced by '{machine}'"]);
        // Without the features, libvirt may select Secure Boot for a guest that never had it.
        return Tag("os", With("firmware", isUefi ? "efi" : null), Tag("type", With("arch", "x86_64"), With("machine", machine), "hvm"),
            !isUefi ? null : Tag("firmware", new[] { "enrolled-keys", "secure-boot" }.Select(feature =>
                Tag("feature", With("enabled", IsSecure ? "yes" : "no"), With("name", feature)))),
            vm.Content.Flag("IsBootMenuEnabled") == true ? Tag("bootmenu", With("enable", "yes"), With("timeout", 30_000)) : null,
            HasSerialConsole ? Tag("bios", With("useserial", "yes")) : null,
            Tag("smbios", With("mode", "sysinfo")));
    }

    /// <remarks>The OVF lacks the cluster's model. A custom one has the form <c>Broadwell,+ssbd,-hle</c>.</remarks>
    object?[] CpuModel() => (host.Cpu ?? (vm.Content.Flag("UseHostCpu") == true ? "host-passthrough" : vm.Content.Field("CustomCpuName")))
        .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) switch
    {
        [] or ["host-model" or "hostModel", ..] => [With("mode", "host-model")],
        ["host-passthrough" or "hostPassthrough", ..] => [With("mode", host.HasKvm ? "host-passthrough" : "host-model")],
        [var model, .. var flags] =>
        [
            With("mode", "custom"), With("check", host.HasKvm ? null : "none"), Tag("model", model),
            flags.Select(flag => Tag("feature", With("policy", flag[0] == '-' ? "disable" : "require"), With("name", flag.Trim('+', '-')))),
        ],
    };

    XAttribute?[] Zone()
    {
        var given = vm.Content.Field("TimeZone");
        if (given is "" or "Etc/GMT" or "Etc/UTC" or "UTC")
        {
            return [With("offset", "utc")];
        }
        // Use the canonical name, because another host may lack an old one such as Asia/Calcutta.
        if ((TZConvert.TryWindowsToIana(given, out var zone) || TZConvert.TryGetIanaCanonicalName(given, out zone)) && host.HasZone(zone))
        {
            return [With("offset", "timezone"), With("timezone", zone)];
        }
        review.Notes.Add($"its time zone '{given}' is unknown on this host, so its clock runs in UTC");
        return [With("offset", "utc")];
    }
}
