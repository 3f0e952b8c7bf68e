namespace OvirtSpm.Contracts;

/// <summary>The commands that messages advise, if they change data or a definition. Each is in quotes.</summary>
/// <remarks>Sources: virsh(1) and virt-xml(1) of Debian 12, and qemu-img(1) 7.2.</remarks>
static class Advice
{
    /// <summary>For a volume that is active on a host. The volumes of an attached disk are deactivated when its guest stops.</summary>
    public const string FreeVolume = "Stop the guest that uses it, or else deactivate it there.";

    /// <summary>Merges a running guest's external snapshot into the image directly below it.</summary>
    /// <remarks>
    /// Without --shallow, libvirt commits into the bottom of the chain, which may be a template. The file selects the disk instead of
    /// its target, so that a repeated command fails and does not go on to merge the pool's own volume.
    /// </remarks>
    /// <param name="file">The snapshot's file; null if it is unknown.</param>
    public static string MergeExternalSnapshot(string? guest, string? file) =>
        $"'virsh blockcommit {Shell.Domain(guest ?? "GUEST")} {Shell.Word(file ?? "SNAPSHOT-FILE")} --active --shallow --pivot --delete'";

    /// <summary>The same for a stopped guest. qemu-img commits into the image directly below.</summary>
    public static string CommitFile(string file) => $"'qemu-img commit -f qcow2 {Shell.Word(file)}'";

    public static string RepairImage(string file) => $"'qemu-img check -f qcow2 -r all {Shell.Word(file)}'";

    /// <remarks>Without --security-info, the definition would lose the passwords of its displays.</remarks>
    public static string MakePersistent(Guid uuid) => $"'virsh dumpxml {uuid} --security-info | virsh define /dev/stdin'";

    /// <remarks>Without these options, libvirt refuses a guest with an NVRAM, snapshots or checkpoints, and deletes a TPM.</remarks>
    public static string Undefine(string guest) =>
        $"'virsh undefine {Shell.Domain(guest)} --keep-nvram --keep-tpm --snapshots-metadata --checkpoints-metadata'";

    public static string DiscardSavedMemory(string guest) => $"'virsh managedsave-remove {Shell.Domain(guest)}'";

    /// <summary>For a registered guest. It also works while the guest's host is away, and after <c>virsh save</c>.</summary>
    public static string DiscardMemory(string guest) => $"'spm guest discard-memory {Shell.Name(guest)}'";

    /// <remarks>Without --config, virsh fails for a stopped guest.</remarks>
    public static string RemoveDrive(string guest, string target) =>
        $"'virsh detach-disk {Shell.Domain(guest)} {Shell.Word(target)} --config'";

    /// <remarks>Without a unit, virsh takes the size for KiB.</remarks>
    public static string Resize(Guid uuid, string target, long sizeBytes) =>
        $"'virsh blockresize {uuid} {Shell.Word(target)} {sizeBytes}B'";

    /// <remarks>Without --metadata, libvirt would also change the images.</remarks>
    /// <param name="kind"><c>snapshot</c> or <c>checkpoint</c>.</param>
    public static string Forget(string kind, string guest, string name) =>
        $"'virsh {kind}-delete {Shell.Domain(guest)} {Shell.Word(name)} --metadata'";

    public static string Rename(string guest) => $"'virsh domrename {Shell.Domain(guest)} NAME'";

    public static string EnableAutostart(string guest) => $"'virsh autostart {Shell.Domain(guest)}'";

    public static string SetGenerationId(string guest, Guid uuid) => $"'{EditDefinition(guest, $"--edit --metadata genid={uuid}")}'";

    public static string SetCpuModel(string guest) => $"'{EditDefinition(guest, "--edit --cpu clearxml=yes,model=MODEL")}'";

    /// <summary>This command is not in quotes. Like virsh, virt-xml takes digits for an id, but it has no option <c>--domain</c>.</summary>
    public static string EditDefinition(string guest, string options) =>
        "virt-xml " + (guest.StartsWith('-') ? Shell.Name(guest, options) : $"{Shell.Domain(guest)} {options}");

    /// <summary>A fence comes first, because it cannot release the disks of a host that still writes to them.</summary>
    public static string ReleaseHost(string host) =>
        $"If that host has failed, run 'spm host fence {Shell.Word(host)}'. If it cannot be fenced, power it off and run "
        + $"'spm host confirm-dead {Shell.Word(host)}'";

    /// <summary>R65: the state of a host that has withdrawn, and the way back.</summary>
    public static string Withdrawn(string host) =>
        $"'{host}' has lost its storage, and has withdrawn from this domain. Repair its paths, move its other guests away with "
        + $"'spm host evacuate {Shell.Word(host)}', and reboot it";

    /// <summary>R65: for a host that has lost its storage, and has not withdrawn.</summary>
    public static string RepairPaths(string host) =>
        $"That host answers, but has lost its storage. Repair its paths, and its guests resume. 'spm host fence {Shell.Word(host)}' "
        + "ends them instead, so that they can start elsewhere";

    public static string AllowHost(string guest, IReadOnlyList<string> allowed, string host)
    {
        var limit = allowed is [] ? $"it is unknown which host has the devices and directories of guest '{guest}'. If '{host}' has them"
            : $"the pool may run guest '{guest}' only on {string.Join(", ", allowed)}. If '{host}' has the same devices and directories";
        var hosts = Shell.Word(string.Join(',', allowed.Append(host)));
        return $"{limit}, allow it with 'spm guest set {Shell.Name(guest, "--hosts " + hosts)}'";
    }
}
