using Microsoft.Win32.SafeHandles;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Walk.Checks;

/// <summary>Reads the storage without the program: lvm2 locates the volumes, and qemu-img follows their backing chains.</summary>
sealed class StorageCheck
{
    const string Copies = "tmp/volumes";

    readonly Pool pool;
    readonly Dictionary<string, (SafeFileHandle Loop, SafeFileHandle File)> devices = [];

    public StorageCheck(Pool pool)
    {
        this.pool = pool;
        foreach (var lun in Pool.Luns)
        {
            // Detaching an open loop device takes effect when it is closed, so that even a killed walk leaves none behind.
            var device = Tool.Run("losetup", "--show", "--find", "--read-only", $"luns/{lun}");
            devices[device] = (File.OpenHandle(device), FuseLuns.OpenShared($"luns/{lun}"));
            Tool.Run("losetup", "--detach", device);
        }
    }

    string Images => $"share/{Pool.Uuid(Pool.Spare)}/images";

    public void CheckMetadata()
    {
        foreach (var domain in pool.Domains.Where(domain => pool.IsBlock(domain) && !(domain == Pool.Main && pool.IsGuarded)))
        {
            Lvm("vgck", Pool.Uuid(domain));
        }
    }

    /// <summary>Guests must be idle.</summary>
    public void Run(List<Volume> volumes, IEnumerable<Disk> disks)
    {
        var segments = ReadSegments();
        var files = pool.IsBlock(Pool.Spare) ? [] : Directory.GetFiles(Images, "*", SearchOption.AllDirectories);
        var stored = segments.Select(group => group.Key).Concat(files.Select(file => (Pool.Uuid(Pool.Spare), Path.GetFileName(file))))
            .Where(key => Guid.TryParse(key.Item2, out _)).ToHashSet();
        stored.SymmetricExceptWith(volumes.Select(KeyOf));
        Retry.Unless(stored.Count == 0, $"the storage and the list of volumes differ in {string.Join(", ", stored)}");
        foreach (var disk in disks)
        {
            var chain = disk.Top!.Chain(volumes);
            Directory.CreateDirectory(Copies);
            var paths = chain.ConvertAll(volume =>
                pool.IsBlock(disk.Domain) ? Copy(volume, [.. segments[KeyOf(volume)]]) : $"{Images}/{volume.Image}/{volume.Uuid}");
            foreach (var (volume, path, expected) in chain.Zip(paths, disk.Snapshots.Append(new(disk.Name, [disk.Content])).Reverse()))
            {
                if (volume.Format == "cow")
                {
                    var endBytes = Image.Check($"{volume}", path);
                    var isTemporary = volume.Alias?.EndsWith("@spm-compact", StringComparison.Ordinal) == true;
                    if (volume != disk.Top && !isTemporary && pool.IsBlock(disk.Domain) && pool.Layout.ReducesSnapshots)
                    {
                        CheckSpareExtents(volume, endBytes);
                    }
                }
                expected.Verify($"{volume}", volume.Format == "cow" ? Image.Read(path, "qcow2") : File.ReadAllBytes(path));
            }
            Directory.Delete(Copies, recursive: true);
        }
    }

    static void CheckSpareExtents(Volume snapshot, long endBytes)
    {
        var spare = (snapshot.AllocatedBytes - endBytes) / ExtentBytes;
        Retry.Unless(spare <= 1, $"{snapshot} has {spare} spare extents: its image ends at {endBytes} of {snapshot.AllocatedBytes}");
    }

    static (string, string) KeyOf(Volume volume) => (Pool.Uuid(volume.Domain), volume.Uuid);

    ILookup<(string, string), JsonNode> ReadSegments()
    {
        foreach (var device in devices.Keys.Where(_ => pool.HasExtraLun))
        {
            Tool.Run("losetup", "--set-capacity", device);
        }
        var report = Lvm("pvs", "--segments", "--foreign", "--units", "b", "--nosuffix", "--reportformat", "json",
            "-o", "vg_name,lv_name,lv_size,lv_tags,seg_start,pv_name,pe_start,pvseg_start,pvseg_size");
        return JsonNode.Parse(report)!["report"]![0]!.AsObject().Single().Value.Items()
            .ToLookup(row => (row.Text("vg_name"), row.Text("lv_name")));
    }

    string Copy(Volume volume, List<JsonNode> segments)
    {
        Retry.Unless(segments[0].Number("lv_size") == volume.AllocatedBytes
            && segments[0].Text("lv_tags").Split(',').Contains($"PU_{(volume.Parent == "" ? Guid.Empty : volume.Parent)}"),
            $"lvm2 reports another size or parent for {volume}: {segments[0]}");
        var (path, extent) = ($"{Copies}/{volume.Uuid}", new byte[ExtentBytes]);
        using var copy = File.Create(path);
        foreach (var segment in segments.OrderBy(segment => segment.Number("seg_start")))
        {
            for (var index = 0; index < segment.Number("pvseg_size"); index++)
            {
                var offsetBytes = segment.Number("pe_start") + (segment.Number("pvseg_start") + index) * ExtentBytes;
                RandomAccess.Read(devices[segment.Text("pv_name")].File, extent, offsetBytes);
                copy.Write(extent);
            }
        }
        return path;
    }

    string Lvm(params string[] line) => Tool.Run(
    [
        .. line, "--driverloaded", "n", "--devices", string.Join(',', devices.Keys),
        "--config", "devices{hints=\"none\" obtain_device_list_from_udev=0} backup{backup=0 archive=0}",
    ]);
}
