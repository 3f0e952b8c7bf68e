using OvirtSpm.Coordination;
using OvirtSpm.Formats.Volume;
using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.Node.Offline;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Offline;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Tools.Bench;

/// <summary>Fills a new domain in a single commit, without the volumes' leases. Creating them one by one would take minutes.</summary>
sealed class OfflineVolumes(PoolDomain domain)
{
    const string Author = "bench";

    readonly DateTimeOffset now = DateTimeOffset.UtcNow;
    readonly List<VolumeSpec> volumes = [];

    public VolumeGroupDraft Draft { get; } = new(domain.Group);

    /// <summary>Creates a volume of one extent.</summary>
    public void Create(VolumeSpec volume)
    {
        volumes.Add(volume);
        Allocate(volume, slot: volumes.Count);
    }

    /// <summary>Frees a volume's extents, and creates it anew.</summary>
    public void Replace(VolumeSpec volume)
    {
        Require(Draft.Remove(volume.Name));
        Allocate(volume, slot: volumes.FindIndex(other => other.Uuid == volume.Uuid) + 1);
    }

    public static void Require(EditOutcome outcome)
    {
        if (outcome is not EditOutcome.Done)
        {
            throw Refusal.Unavailable($"the volumes for the benchmark could not be allocated: {outcome}.");
        }
    }

    public async Task<VolumeGroup> CommitAsync(CancellationToken stop)
    {
        var slots = new SlotStore(domain.Slots, domain.Uuid);
        foreach (var (index, volume) in volumes.Index())
        {
            await slots.WriteAsync(index + 1, volume.Uuid, volume.Slot(domain.Uuid, now));
        }
        var filled = Draft.Build(domain.Group.Seqno + 1, domain.Group.Epoch ?? 0, now, Author, Author);
        // The restore would take the new volumes for deleted ones that return.
        var ports = CommandPorts.Offline() with { Report = _ => { } };
        return await OfflineRestore.RunAsync(domain.Lun, ports, filled, acceptsLoss: true, wait: false, stop);
    }

    void Allocate(VolumeSpec volume, int slot)
    {
        var id = LvmUuid.FromRandomBytes(RandomIdentity.Bytes(ThisHost.Choice, LvmUuid.Length));
        Require(Draft.CreateLinear(volume.Name, id, 1, VolumeTags.Finished(volume.Image, Guid.Empty, slot).ToTags(), now, Author));
    }
}
