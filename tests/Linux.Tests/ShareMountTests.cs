using OvirtSpm.Contracts;
using OvirtSpm.Linux;

namespace OvirtSpm.Linux.Tests;

/// Where the locks of one host do not keep others out, two guests could write one disk.
public sealed class ShareMountTests
{
    static readonly string[] Mounts =
    [
        "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw",
        "40 22 0:50 / /srv/nas rw,relatime shared:9 - nfs4 nas:/export rw,vers=4.2,hard,local_lock=none",
        "41 22 0:51 / /srv/old rw - nfs nas:/old rw,vers=3,local_lock=none",
        "42 22 0:52 / /srv/own rw - nfs4 nas:/own rw,vers=4.1,local_lock=all",
        "43 22 0:53 / /srv/with\\040blank rw - ceph mon:/ rw",
    ];

    [Theory]
    [InlineData("/srv/nas/pool", 20)]
    [InlineData("/srv/own", null)]
    [InlineData("/srv/old", null)]
    public void The_lease_time_is_that_of_the_visible_mount(string directory, int? seconds)
    {
        string[] statistics =
        [
            "device nas:/hidden mounted on /srv/nas with fstype nfs4 statvers=1.1", "\tnfsv4:\tbm0=0xfd,lease_time=90,lease_expired=0",
            "device nas:/export mounted on /srv/nas with fstype nfs4 statvers=1.1", "\tnfsv4:\tbm0=0xfd,lease_time=20,lease_expired=0",
            "device nas:/own mounted on /srv/own with fstype nfs4 statvers=1.1", "\tnfsv4:\tbm0=0xfd,sessions,pnfs=not configured",
            "device nas:/other mounted on /srv/other with fstype nfs4 statvers=1.1", "\tnfsv4:\tbm0=0xfd,lease_time=30,lease_expired=0",
        ];

        Assert.Equal(seconds, ShareMount.Of(directory, Mounts, []).LeaseSecondsIn(statistics));
    }

    [Theory]
    [InlineData("/srv/nas/pool", "nfs4", "NFS", null)]
    [InlineData("/srv/nasty", "ext4", "LOCALFS", null)]
    [InlineData("/srv/old", "nfs", "NFS", "NFS 3")]
    [InlineData("/srv/own", "nfs4", "NFS", "local_lock")]
    [InlineData("/srv/with blank/x", "ceph", "POSIXFS", "ceph")]
    public void The_mount_that_has_a_directory_says_whether_its_locks_are_for_all_hosts(string directory, string fileSystem, string type, string? why)
    {
        var mount = ShareMount.Of(directory, Mounts, []);
        Assert.Equal((fileSystem, type, "LOCALFS"), (mount.FileSystem, mount.TypeFor(oneHost: false), mount.TypeFor(oneHost: true)));
        if (why is null)
        {
            Assert.Null(mount.WhyNotShared());
        }
        else
        {
            Assert.Contains(why, mount.WhyNotShared(), StringComparison.Ordinal);
        }
    }

    /// Otherwise the disk below the mount point is filled, and its domain is gone as soon as the share comes.
    [Fact]
    public void A_share_that_is_not_mounted_where_fstab_names_it_is_refused()
    {
        string[] fstab = ["# nas:/away /srv/gone nfs4 defaults 0 0", "UUID=1 / ext4 defaults 0 1", "nas:/export /srv/nas/ nfs4 defaults 0 0", "nas:/x /srv/away nfs4 defaults 0 0", "/dev/sdb none swap sw 0 0"];
        Assert.Equal("nfs4", ShareMount.Of("/srv/nas", Mounts, fstab).FileSystem);
        Assert.Equal("ext4", ShareMount.Of("/srv/gone", Mounts, fstab).FileSystem);
        Assert.Contains("mount /srv/away", Assert.Throws<Refusal>(() => ShareMount.Of("/srv/away/pool", Mounts, fstab)).Message, StringComparison.Ordinal);
    }
}
