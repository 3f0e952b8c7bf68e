using System.Security.Cryptography;
using System.Text;
using OvirtSpm.Leases;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Storage.Block.Kernel;

namespace OvirtSpm.Files.Tests;

/// <summary>A domain on files as oVirt lays it out, written here line by line: nothing of the product's own texts is used.</summary>
sealed class OvirtShare : IDisposable
{
    const int Area = 1 << 20;

    readonly string above = Directory.CreateTempSubdirectory("spm-ovirt-").FullName;

    OvirtShare() => Path = System.IO.Path.Combine(above, Uuid);

    public const string Uuid = "5b7a2f60-0c6d-4f0e-9a53-0a1b2c3d4e5f", Image = "11111111-aaaa-4bbb-8ccc-000000000001", Volume = "22222222-aaaa-4bbb-8ccc-000000000001";

    public string Path { get; }

    /// <param name="type">NFS: with leases, as 'sanlock direct init' makes them. LOCALFS: without.</param>
    public static async Task<OvirtShare> CreateAsync(string type)
    {
        var share = new OvirtShare();
        Directory.CreateDirectory(share.At("dom_md"));
        Directory.CreateDirectory(share.At($"images/{Image}"));
        string[] lines =
        [
            "ALIGNMENT=1048576", "BLOCK_SIZE=512", "CLASS=Data", "DESCRIPTION=old", "IOOPTIMEOUTSEC=10", "LEASERETRIES=3", "LEASETIMESEC=60", "LOCKPOLICY=", "LOCKRENEWALINTERVALSEC=5",
            "POOL_UUID=", "REMOTE_PATH=nas:/export", "ROLE=Regular", $"SDUUID={Uuid}", $"TYPE={type}", "VERSION=5",
        ];
        var checksum = Convert.ToHexStringLower(SHA1.HashData(Encoding.UTF8.GetBytes(string.Concat(lines))));
        share.Write("dom_md/metadata", string.Join('\n', lines) + $"\n_SHA_CKSUM={checksum}\n");
        foreach (var file in (string[])["ids", "leases", "xleases", "inbox", "outbox"])
        {
            share.Write($"dom_md/{file}", "");
        }
        if (type != "LOCALFS")
        {
            await share.FormatAsync();
        }
        share.Write(
            $"images/{Image}/{Volume}.meta",
            $"CAP=1048576\nCTIME=1546300800\nDESCRIPTION={{\"DiskAlias\":\"old\",\"DiskDescription\":\"\"}}\nDISKTYPE=DATA\nDOMAIN={Uuid}\nFORMAT=RAW\nGEN=0\nIMAGE={Image}\nLEGALITY=LEGAL\nPUUID=00000000-0000-0000-0000-000000000000\nTYPE=SPARSE\nVOLTYPE=LEAF\nEOF\n");
        share.Write($"images/{Image}/{Volume}", new string('o', 1 << 20));
        return share;
    }

    public string At(string path) => System.IO.Path.Combine(Path, path);

    public string FileOf(int disk, int layer) => At($"images/{OvfSample.Image(disk)}/{OvfSample.Volume(disk, layer)}");

    /// <summary>Adds a volume of 8 MiB, whose file is empty. A base is raw.</summary>
    /// <param name="changes">Lines that replace those with the same key.</param>
    public void AddLayer(int disk, int layer, int parent, params string[] changes)
    {
        Directory.CreateDirectory(System.IO.Path.GetDirectoryName(FileOf(disk, layer))!);
        string[] lines =
        [
            .. changes, $"CAP={8 << 20}", "CTIME=1500000000", "DESCRIPTION=", "DISKTYPE=2", $"DOMAIN={Uuid}", "LEGALITY=LEGAL",
            "TYPE=SPARSE",
            $"FORMAT={(parent == 0 ? "RAW" : "COW")}", $"IMAGE={OvfSample.Image(disk)}", $"PUUID={OvfSample.Volume(disk, parent)}",
            "VOLTYPE=LEAF", "EOF",
        ];
        File.WriteAllLines($"{FileOf(disk, layer)}.meta", lines.DistinctBy(line => line.Split('=')[0]));
        using var data = File.Create(FileOf(disk, layer));
        data.SetLength(8 << 20);
    }

    public void AddChain(int disk, int layers)
    {
        for (var layer = 1; layer <= layers; layer++)
        {
            AddLayer(disk, layer, layer - 1, $"VOLTYPE={(layer == layers ? "LEAF" : "INTERNAL")}");
        }
    }

    public void AddStore(int disk, byte[] archive, string updated = "true")
    {
        AddLayer(disk, 1, 0, $$"""DESCRIPTION={"Updated":{{updated}},"Size":{{archive.Length}},"Disk Description":"OVF_STORE"}""");
        File.WriteAllBytes(FileOf(disk, 1), archive);
    }

    /// <summary>Every file with its content's hash, and every folder.</summary>
    public IReadOnlyDictionary<string, string> Snapshot() => Directory.EnumerateFileSystemEntries(Path, "*", SearchOption.AllDirectories)
        .ToDictionary(entry => System.IO.Path.GetRelativePath(Path, entry), entry => Directory.Exists(entry) ? "" : Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(entry))));

    /// <summary>As a host of oVirt that was seen last at that time.</summary>
    public async Task HoldAsync(int hostId)
    {
        using var ids = Lun.Open(At("dom_md/ids"));
        var (area, sector) = (ids.Window(0, ids.SizeBytes), new byte[512]);
        await area.ReadAsync((hostId - 1) * 512, sector);
        Assert.Equal(RecordError.None, LeaderRecord.TryParse(LeaderKind.HostId, sector, out var free));
        (free! with { OwnerId = (ulong)hostId, OwnerGeneration = 1, Timestamp = 4711, Resource = LeaseName.Of("vdsm-host") }).Format(sector);
        await area.WriteAsync((hostId - 1) * 512, sector);
    }

    public void Dispose() => Directory.Delete(above, recursive: true);

    void Write(string path, string text) => File.WriteAllText(At(path), text);

    /// <summary>Byte for byte what sanlock writes with an io timeout of 1 s, which makes joining quick.</summary>
    async Task FormatAsync()
    {
        var geometry = LeaseGeometry.For(512, Area);
        foreach (var (file, areas) in ((string, int)[])[("ids", 1), ("leases", 2)])
        {
            using (var sized = new FileStream(At($"dom_md/{file}"), FileMode.Open))
            {
                sized.SetLength(areas * Area);
            }
            using var opened = Lun.Open(At($"dom_md/{file}"));
            var area = opened.Window(0, opened.SizeBytes);
            await (file == "ids" ? LockspaceFormat.InitialiseAsync(area, geometry, Uuid, _ => 1) : ResourceFormat.InitialiseAsync(area, Area, geometry, Uuid, "SDM"));
        }
    }
}
