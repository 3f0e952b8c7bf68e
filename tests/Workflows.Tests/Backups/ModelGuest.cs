using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Store;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>A registered guest. Each of its writes puts the next number on all its disks and into its UEFI variables.</summary>
sealed class ModelGuest(string name, Guid uuid)
{
    public string Name { get; set; } = name;

    public Guid Uuid => uuid;

    /// <summary>The disks' ids, by target.</summary>
    public SortedDictionary<string, string> Disks { get; } = new(StringComparer.Ordinal);

    /// <summary>The UUIDs of the snapshots that it reads.</summary>
    public List<string> Snapshots { get; } = [];

    /// <summary>The XML of the devices that are not disks of the pool.</summary>
    public string OtherDevices { get; set; } = "";

    public int Firmware { get; set; }

    public bool IsRegistered { get; set; } = true;

    /// <summary>The disks are as its last run on this host has left them; null if it never ran here.</summary>
    public bool? RanLastHere { get; set; }

    /// <summary>False if this host's libvirt has forgotten the guest.</summary>
    public bool IsDefined { get; set; } = true;

    public bool IsRunning { get; set; }

    /// <summary>A test changes it to show that the guest has run.</summary>
    public Guid Run { get; set; }

    /// <summary>Set while an in-place restore blocks its starts.</summary>
    public Guid? Rollback { get; set; }

    /// <summary>The command that completes a revert or deletion.</summary>
    public string? Unfinished { get; set; }

    public IReadOnlyList<GuestClaim>? Claims { get; set; }

    /// <summary>Grows with each revert and restore.</summary>
    public int Revision { get; set; } = 1;

    /// <summary>The host that ran it last.</summary>
    public string? Host { get; set; } = TestNode.Name;

    /// <summary>Its host has edits that cannot be saved.</summary>
    public bool HasEdits { get; set; }

    /// <summary>Why a host cannot undefine the guest.</summary>
    public string? Obstacle { get; set; }

    /// <summary>The target of a disk that virsh has detached, and that the record still has.</summary>
    public string? UnsavedDetach { get; set; }

    /// <summary>The snapshots in its record.</summary>
    public List<(SnapshotEntry Entry, byte[] Archive)> Entries { get; } = [];

    public static ModelGuest Of(GuestArchive archive)
    {
        var guest = new ModelGuest(archive.Definition.Name, archive.Definition.Uuid);
        guest.Take(archive);
        return guest;
    }

    public void Take(GuestArchive archive)
    {
        Firmware = BitConverter.ToInt32(archive.Firmware.Files["nvram"]);
        Disks.Clear();
        foreach (var disk in PortableXml.WritableDisks(archive.Definition))
        {
            Disks[disk.Target] = $"{ImageReference.Of(disk)?.Id}";
        }
    }

    public DefinitionReply Describe()
    {
        var state = IsRunning ? DefinitionReply.Running : DefinitionReply.Stopped;
        return new(Name, uuid, "", Rollback is null ? state : DefinitionReply.Moving, Host, $"{Revision}", [.. Disks.Values])
        {
            Unfinished = Unfinished,
        };
    }

    /// <param name="imageOf">The image of a disk's id.</param>
    public GuestArchive Export(Func<string, string> imageOf)
    {
        var disks = Disks.Select(disk =>
        {
            var branch = imageOf(disk.Value) == disk.Value ? "" : $" branch='yes' disk='{disk.Value}'";
            return $"<disk type='file' device='disk'><source image='{imageOf(disk.Value)}'{branch}/><target dev='{disk.Key}'/></disk>";
        });
        var devices = $"<devices>{string.Concat(disks)}{OtherDevices}</devices>";
        var xml = $"<domain><name>{Name}</name><uuid>{uuid}</uuid><os firmware='efi'/>{devices}</domain>";
        return new(DomainXml.Parse(xml), new FirmwareState([new("nvram", BitConverter.GetBytes(Firmware))]));
    }
}
