using System.Text.Json.Nodes;

namespace OvirtSpm.Contracts;

/// <summary>Makes a disk usable on a host for a VM manager, such as Proxmox VE. The request is idempotent.</summary>
/// <param name="As">The attachment mode. Only <c>image</c> is supported: the manager's QEMU opens the image itself.</param>
/// <param name="Incoming">The disk's guest is about to migrate here. The disk follows without another request.</param>
/// <param name="Qmp">
/// The guest's QMP socket, which the node only borrows; it need not exist yet. Required for a writable incoming disk.
/// </param>
/// <param name="IdleSeconds">On a LUN, detach the disk once it has been unused for this long. By default it stays attached.</param>
/// <param name="Pid">With <paramref name="IdleSeconds"/>: a process on that host. The disk counts as used until it exits.</param>
public sealed record AttachRequest(
    string As = "image", bool ReadOnly = false, bool Incoming = false, string? Qmp = null, int? IdleSeconds = null, int? Pid = null)
{
    /// <summary>Reason of a refusal: a guest or program has the disk open, or it was activated by hand.</summary>
    public const string InUse = "IN_USE";

    /// <summary>Reason of a refusal: the disk is active on a host whose node is not running.</summary>
    public const string HostDead = "HOST_DEAD";

    /// <summary>Reason of a refusal: the disk's host does not respond, and a later request can get it fenced.</summary>
    public const string HostSilent = "HOST_SILENT";
}

/// <param name="Disk">The name that survives snapshots: the image's UUID, or the volume's for a snapshot.</param>
/// <param name="State"><c>none</c>, <c>writer</c>, <c>reader</c> or <c>incoming</c>.</param>
/// <param name="Format"><c>qcow2</c> or <c>raw</c>.</param>
/// <param name="Path">A link to the file or block device, or the NBD socket.</param>
/// <param name="Uri">The disk's address for <c>qemu-img</c>.</param>
/// <param name="Blockdev">QEMU's protocol node.</param>
/// <param name="LibvirtType">The <c>type</c> of a libvirt disk element: <c>file</c>, <c>block</c> or <c>network</c>.</param>
public sealed record AttachmentReply(
    string Disk, string Volume, string State, string Format, long VirtualSizeBytes, string Path, string Uri, JsonObject Blockdev,
    string LibvirtType);

/// <summary>One call of libvirt's qemu hook.</summary>
/// <param name="Operation"><c>migrate</c>, <c>restore</c>, <c>prepare</c> or <c>release</c>; others are ignored.</param>
/// <param name="Xml">The XML of the libvirt domain.</param>
public sealed record LibvirtHookRequest(string Operation, string Xml)
{
    /// <summary>True if libvirt starts the domain because its host has booted, and otherwise null.</summary>
    public bool? IsAutostart { get; init; }
}

/// <param name="Directory">The directory on this host that contains the permanent paths of the disks.</param>
/// <param name="Disks">For <c>restore</c>: disk elements that replace those with the same target in the saved XML.</param>
public sealed record LibvirtReply(string Directory, IReadOnlyList<string>? Disks = null)
{
    /// <summary>For a guest that may be registered: the step that the hook must request once all domains have replied.</summary>
    public NextStep? Next { get; init; }
}

/// <summary>The <see cref="DefinitionStep"/> that the hook sends once all domains have answered.</summary>
public enum NextStep { Find, Begin, Arrive }

/// <summary>Adds a disk to a libvirt domain, or updates its disk element.</summary>
/// <param name="Domain">The name or UUID of the libvirt domain.</param>
/// <param name="Bus">
/// <c>virtio</c>, <c>scsi</c>, <c>sata</c>, <c>ide</c> or <c>usb</c>. By default a new disk is on virtio.
/// </param>
public sealed record PlugDiskRequest(string Domain, string Disk, bool Cdrom = false, bool ReadOnly = false, string? Bus = null)
{
    public static IReadOnlyList<string> Buses { get; } = ["virtio", "scsi", "sata", "ide", "usb"];

    /// <summary>The drive, such as <c>sda</c>: a CD-ROM drive whose medium is exchanged, or the name of a new drive.</summary>
    public string? Target { get; init; }
}

/// <param name="Target">The disk's target device in the domain, such as <c>vdb</c>.</param>
/// <param name="Live">The running guest has the disk.</param>
/// <param name="Changed">False if the domain already had the disk in this way.</param>
public sealed record PlugDiskReply(string Domain, string Target, bool Live, bool Changed = true)
{
    /// <summary>The guest's own host, if the request was passed on to it.</summary>
    public string? Host { get; init; }

    /// <summary>The bus of the drive that has got a disk.</summary>
    public string? Bus { get; init; }

    /// <summary>What the user should know about the request's result.</summary>
    public IReadOnlyList<string>? Warnings { get; init; }
}

/// <summary>Removes a disk from a libvirt domain. The disk stays in the pool.</summary>
/// <param name="Domain">The name or UUID of the libvirt domain.</param>
/// <param name="Disk">A disk of the pool, or its target in the domain, such as <c>vdb</c>.</param>
public sealed record UnplugDiskRequest(string Domain, string Disk);

/// <summary>One step of <c>spm guest import</c>.</summary>
/// <param name="Domain">The name or UUID of the libvirt domain.</param>
/// <param name="Step">
/// <c>mirror</c> starts to copy a running guest's disks, and <c>pivot</c> switches it to the copies. <c>define</c> switches a stopped
/// guest to volumes that the caller has filled. <c>wait</c> returns when earlier steps have completed.
/// </param>
/// <param name="Volumes">The UUID of the new volume for each target, such as <c>vda</c>.</param>
public sealed record ImportDisksRequest(string Domain, string Step, IReadOnlyDictionary<string, string> Volumes);
