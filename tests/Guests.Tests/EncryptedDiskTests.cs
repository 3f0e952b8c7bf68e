using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Attachments;
using static OvirtSpm.Guests.Tests.TestVolumes;

namespace OvirtSpm.Guests.Tests;

/// <summary>A raw disk with libvirt's own <c>encryption</c> element.</summary>
public sealed class EncryptedDiskTests
{
    [Fact]
    public void A_guest_starts_unless_the_disk_has_a_snapshot_and_the_refusal_names_the_encryption()
    {
        Assert.Single(Verify("raw", [Raw(Volume(1, below: 0, "db"))]));

        var refusal = Assert.Throws<Refusal>(() => Verify("qcow2", [Raw(Volume(1, below: 0, "db@first")), Volume(2, below: 1, "db")]));
        Assert.Matches("<encryption>.*'spm snapshot list db'", refusal.Message);
        Assert.Matches("while the guest ran.*would corrupt.*'spm snapshot revert'.*Then delete", refusal.Message);
    }

    static VolumeInfo Raw(VolumeInfo volume) => volume with { Slot = volume.Slot! with { Format = VolumeFormat.Raw } };

    static IReadOnlyList<VolumeInfo> Verify(string format, VolumeInfo[] all)
    {
        var domain = DomainXml.Parse($"""
            <domain><name>db</name><uuid>{Uuid(7)}</uuid><devices><disk type='file'><driver type='{format}'/>
              <source file='/absent/disks/db.{Image}'><encryption format='luks'/></source><target dev='vda'/>
            </disk></devices></domain>
            """);
        return DomainDisks.Verify(domain, Assert.Single(PoolDisks.Of(domain)), all);
    }
}
