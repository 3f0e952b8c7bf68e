using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.References;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Tools.Bench;

/// <summary>An old pool on a sparse file, with the default timeouts and quick takeover. Each registered guest has one disk.</summary>
/// <param name="Group">The name of the volume group.</param>
/// <param name="Disks">The volumes of the guests' disks.</param>
/// <param name="SegmentsPerExtent">Of these disks.</param>
/// <param name="Fragmented">The volumes of further disks, with one segment per extent.</param>
sealed record SitePool(string Lun, string Group, IReadOnlyList<string> Disks, double SegmentsPerExtent, IReadOnlyList<string> Fragmented)
{
    /// <summary>The name of a disk that no guest has.</summary>
    public const string SpareDisk = "spare";

    const long DiskBytes = 4L << 40;
    const int ExtentsPerGuest = 100, FragmentedDisks = 40, SpecialExtents = 64;

    /// <summary>Kept out of the ageing, for the extends of the benchmark.</summary>
    const int SpareExtents = 8192;

    public static string GuestName(int number) => $"guest{number}";

    public static string DiskName(int number) => $"disk{number}";

    /// <param name="segments">Of the fragmented disks.</param>
    public static async Task<SitePool> CreateAsync(
        RunDirectory run, ChildProcesses children, int guests, int segments, CancellationToken stop)
    {
        var extents = SpecialExtents + SpareExtents + FragmentedDisks + segments + (2 + ExtentsPerGuest) * guests;
        string[] options = [.. BenchDomain.DefaultTimeout, "--takeover", "quick"];
        var lun = await BenchDomain.CreateAsync(run, children, "lun", extents * DomainLimits.ExtentBytes, options, stop);
        using var domain = await PoolDomain.OpenAsync(LunAccess.OpenLun(lun, readOnly: false));
        var pool = new OfflineVolumes(domain);
        var fragmented = Enumerable.Range(0, Math.Min(FragmentedDisks, segments)).Select(number => Disk($"old{number}")).ToList();
        var disks = Enumerable.Range(0, guests).Select(number => Disk(DiskName(number))).ToList();
        var records = Enumerable.Range(0, guests).Select(number => GuestVolume(GuestName(number))).ToList();
        fragmented.Concat(disks).Concat(records).ToList().ForEach(pool.Create);
        AgedDisks.Interleave(pool.Draft, fragmented, segments);
        var spare = Disk(SpareDisk);
        pool.Create(spare);
        OfflineVolumes.Require(pool.Draft.Extend(spare.Name, SpareExtents));
        var segmentsPerExtent = AgedDisks.Age(pool, disks, stop);
        pool.Replace(spare);
        var group = await pool.CommitAsync(stop);

        var image = await EmptyImageAsync(run, children, stop);
        using var file = FuseLuns.OpenShared(lun);
        fragmented.Concat(disks).Append(spare).ToList().ForEach(disk => RandomAccess.Write(file, image, StartOf(group, disk)));
        foreach (var (volume, disk) in records.Zip(disks))
        {
            RandomAccess.Write(file, PortableXml.Revise(null, Definition(volume, disk)).Format(), StartOf(group, volume));
        }
        return new(lun, group.Name, disks.ConvertAll(disk => disk.Name), segmentsPerExtent, fragmented.ConvertAll(disk => disk.Name));
    }

    static VolumeSpec Disk(string alias) => new(Guid.NewGuid(), Guid.NewGuid(), VolumeFormat.Cow, DiskBytes, alias, NoZero: true);

    static VolumeSpec GuestVolume(string name) =>
        new(Guid.NewGuid(), Guid.NewGuid(), VolumeFormat.Raw, GuestLabel.SizeBytes, name + GuestLabel.Suffix, NoZero: true)
        {
            Guest = Guid.NewGuid(),
        };

    static long StartOf(VolumeGroup group, VolumeSpec volume) => VolumeMapping.Map(group, group.Find(volume.Name)!).First().PvOffsetBytes;

    static async Task<byte[]> EmptyImageAsync(RunDirectory run, ChildProcesses children, CancellationToken stop)
    {
        var path = run.At("empty.qcow2");
        var created = await children.RunAsync("qemu-img", ["create", "-f", "qcow2", path, $"{DiskBytes}"], TimeSpan.FromMinutes(1), stop);
        if (created.ExitCode != 0)
        {
            throw Refusal.Unavailable($"qemu-img did not create an image for the benchmark: {created.Message}");
        }
        return await File.ReadAllBytesAsync(path, stop);
    }

    /// <summary>The controllers give it about the size of a definition by virt-install.</summary>
    static DomainXml Definition(VolumeSpec guest, VolumeSpec disk)
    {
        var controllers = Enumerable.Range(1, 24).Select(index => $"""
            <controller type='pci' index='{index}' model='pcie-root-port'>
              <model name='pcie-root-port'/><target chassis='{index}' port='{index}'/>
              <address type='pci' domain='0x0000' bus='0x00' slot='{index}' function='0x0'/>
            </controller>
            """);
        var source = new XElement("source");
        RegisteredSource.Redirect(source, $"{disk.Image}", disk.Alias);
        return DomainXml.Parse($"""
            <domain type='kvm'>
              <name>{guest.Alias![..^GuestLabel.Suffix.Length]}</name><uuid>{guest.Guest}</uuid>
              <memory unit='GiB'>2</memory><os><type machine='q35'>hvm</type></os>
              <devices>
                <disk device='disk'>{source}<target dev='vda' bus='virtio'/></disk>
                {string.Concat(controllers)}
              </devices>
            </domain>
            """);
    }
}
