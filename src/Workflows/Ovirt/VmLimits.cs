using System.Xml.Linq;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Ovirt;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>The settings of an oVirt VM that cannot be carried over to libvirt.</summary>
static class VmLimits
{
    public const string ByHand = "define the guest by hand";

    const int PassthroughNic = 5, MaxDevices = 1024;

    /// <summary>What prevents the import, with the fix.</summary>
    public static IEnumerable<string> Obstacles(OvirtVm vm, bool allowsNewTpm) => Those(
        (!PortabilityCheck.IsName(vm.Name), $"its name cannot name a guest. Rename it in oVirt, or {ByHand}"),
        (vm.Items.Count - vm.ItemsOf(OvirtVm.Volume).Count() + vm.Disks.Count > MaxDevices, $"it has over {MaxDevices} devices; {ByHand}"),
        (vm.ItemsOf(OvirtVm.Memory).FirstOrDefault().Number("VirtualQuantity") is not > 0, $"its OVF states no memory size; {ByHand}"),
        (!Enum.IsDefined(vm.Firmware), $"its firmware type {vm.Firmware} is unknown; {ByHand}"),
        (IsOtherArchitecture(vm), $"it is not an x86-64 VM; {ByHand} on a host of its architecture"),
        (vm.Content.Flag("IsStateless") == true || HasSnapshot(vm, "STATELESS"),
            $"it is stateless, but libvirt would keep its writes. Shut it down and clear that setting in oVirt, or {ByHand}"),
        (HasSnapshot(vm, "PREVIEW"), "a snapshot is being previewed. Commit or undo the preview in oVirt"),
        (vm.Devices("hostdev").Any(), $"it uses a host device. Remove that in oVirt, or {ByHand}"),
        (vm.Devices("mdev").Any() || PropertyNames(vm).Contains("mdev_type"), $"it uses a vGPU. Remove that in oVirt, or {ByHand}"),
        (vm.ItemsOf(OvirtVm.Nic).Any(nic => OvirtVm.IsPlugged(nic) && nic.Number("ResourceSubType") == PassthroughNic),
            $"it has an SR-IOV network interface. Remove that in oVirt, or {ByHand}"),
        (vm.Devices("tpm").Any() && !allowsNewTpm,
            "it has a TPM, whose state is only in the engine's database. Get the recovery keys of BitLocker or LUKS, then add --new-tpm"));

    /// <summary>What an imported guest lacks.</summary>
    public static IEnumerable<string> Losses(OvirtVm vm)
    {
        bool Has(string field) => vm.Content.Field(field) != "";
        var dropped = Those(
            (vm.Snapshots.Any(snapshot => snapshot.Field("Memory") != ""), "saved memory"),
            (Has("LeaseDomainId"), "the VM lease"),
            ((vm.Section("AffinityGroups") ?? vm.Section("AffinityLabels")) is not null, "affinity"),
            (Has("DedicatedVmForVds") || Has("CpuPinning") || vm.Content.Number("CpuPinningPolicy") > 0, "host and CPU pinning"),
            (vm.Section("NumaNode") is not null, "NUMA nodes"),
            (vm.Content.Number("NumOfIoThreads") > 0, "I/O threads"),
            (vm.Content.Flag("MultiQueuesEnabled") == true || vm.Content.Flag("VirtioScsiMultiQueuesEnabled") == true, "multiqueue"),
            (HasHotPlugRoom(vm), "CPU and memory hot plug"),
            (vm.Devices("video").Count() > 1 || Parameters(vm, "video").Any(video => video.Number("heads") > 1), "further monitors"),
            (Parameters(vm, "rng").Any(rng => rng.Field("source") == "hwrng" || rng.Field("bytes") != ""), "the RNG's source and rate"),
            (vm.Devices("disk").Any(drive => drive.Field("Device") == "floppy"), "the floppy drive"),
            (vm.Content.Flag("IsRunAndPause") == true, "starting paused"),
            (vm.Section("UserDomains") is not null, "permissions"),
            (vm.HasInitialization, "cloud-init and Sysprep settings"),
            (Has("kernel_url"), "direct kernel boot"),
            (vm.Devices("redir").Concat(vm.Devices("smartcard")).Any(), "USB and smart card redirection"),
            (vm.Disks.Any(disk => disk.Element.Flag("incremental-backup") == true), "oVirt's backup checkpoints"),
            (PropertyNames(vm).Any(), $"custom properties ({string.Join(", ", PropertyNames(vm))})")).ToList();
        return Those(
            (dropped is not [], $"not carried over: {string.Join(", ", dropped)}"),
            (HasSnapshot(vm, "NEXT_RUN"), "it has pending changes for its next run, which are not applied"),
            (vm.Firmware >= OvirtFirmware.Q35Uefi, "it gets new UEFI variables, so it needs the fallback boot loader EFI/BOOT/BOOTX64.EFI"),
            (vm.Devices("tpm").Any(), "the keys in its TPM are not carried over"));
    }

    static IEnumerable<string> Those(params (bool Applies, string Text)[] all) => all.Where(one => one.Applies).Select(one => one.Text);

    static IEnumerable<XElement> Parameters(OvirtVm vm, string type) => vm.Devices(type).SelectMany(item => item.Children("SpecParams"));

    static bool HasHotPlugRoom(OvirtVm vm)
    {
        var cpu = vm.ItemsOf(OvirtVm.Cpu).FirstOrDefault();
        var cpus = cpu.Number("num_of_sockets") * cpu.Number("cpu_per_socket") * (cpu.Number("threads_per_cpu") ?? 1);
        var memory = vm.ItemsOf(OvirtVm.Memory).FirstOrDefault().Number("VirtualQuantity");
        return cpu.Number("max_num_of_vcpus") > cpus || vm.Content.Number("MaxMemorySizeMb") > memory;
    }

    static bool HasSnapshot(OvirtVm vm, string type) => vm.Snapshots.Any(snapshot => snapshot.Field("Type") == type);

    static bool IsOtherArchitecture(OvirtVm vm) =>
        new[] { "ppc64", "pseries", "s390" }.Any($"{vm.OperatingSystem} {vm.Content.Field("CustomEmulatedMachine")}".Contains);

    /// <summary>Only the names, because a value can be a secret.</summary>
    static IEnumerable<string> PropertyNames(OvirtVm vm) =>
        $"{vm.Content.Field("PredefinedProperties")};{vm.Content.Field("UserDefinedProperties")}".Split(';')
            .Select(property => property.Split('=')).Where(parts => parts.Length > 1).Select(parts => parts[0]);
}
