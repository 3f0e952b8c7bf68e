namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>The domain <c>vm</c> without an operating system. Tests write to its disks through QEMU's monitor.</summary>
static class IdleGuest
{
    public const string Install = "virt-install --memory 32 --osinfo generic --virt-type qemu --machine pc --import --noautoconsole "
        + "--nonetworks --graphics none --console none --controller usb,model=none";

    /// <summary>Runs commands while the node cannot see the managed save, as if they were typed while its host was away.</summary>
    public static string Unnoticed(string commands) =>
        $"save=/var/lib/libvirt/qemu/save/vm.save; mv $save $save.hidden; {commands}; mv $save.hidden $save";

    /// <summary>A command that fills one MiB of a virtio disk with a byte.</summary>
    public static string Write(int disk, int mebibyte, int value) => $"""
        for io in 'write -P {value} {mebibyte}M 1M' flush; do
            virsh qemu-monitor-command vm --hmp "qemu-io -d /machine/peripheral/virtio-disk{disk}/virtio-backend \"$io\""
        done
        """;

    /// <summary>A command that succeeds if the first MiBs of a stopped disk are filled with these bytes.</summary>
    public static string Verify(string disk, params int[] values) => $"spm volume export {disk} /run/guest/out --format raw --force; "
        + $"qemu-io -r -f raw /run/guest/out {string.Join(' ', values.Select((value, at) => $"-c 'read -P {value} {at}M 1M'"))}";
}
