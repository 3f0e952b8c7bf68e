using OvirtSpm.DataPath.Disks;

namespace OvirtSpm.DataPath;

/// <summary>A volume this host serves to a guest.</summary>
/// <param name="Lease">The volume's own lease; null unless the volume was activated exclusively.</param>
sealed record ActiveVolume(Guid Volume, int Slot, bool ReadOnly, ILiveVolume Export, IServedVolume Served, VolumeLease? Lease = null)
{
    /// <summary>This host holds the volume's own lease while the volume is active.</summary>
    public bool IsExclusive => Lease is not null;

    /// <summary>The most that the image needs without fragmentation. It can grow further, up to the export's size (R45).</summary>
    public required long NominalBytes { get; init; }

    public bool IsFlat { get; init; }

    /// <summary>The maximum size that API replies report. A raw LV can be larger than its export.</summary>
    public long MaximumBytes => Math.Max(NominalBytes, Math.Min(Export.SizeBytes, Export.Table.AllocatedBytes));

    /// <summary>The path with its commas doubled, as QEMU options require.</summary>
    string Path => Served.SocketPath.Replace(",", ",,", StringComparison.Ordinal);

    /// <summary>The <c>-blockdev</c> option that opens the volume. Over NBD, QEMU waits for a restarting node and reconnects.</summary>
    public string BlockDevice => Export.OutlivesNode
        ? $"driver=host_device,node-name={NodeName("spm", Volume)},filename={Path},cache.direct=on{(ReadOnly ? ",read-only=on" : "")}"
        : $"driver=nbd,node-name={NodeName("spm", Volume)},server.type=unix,server.path={Path},export={Volume},reconnect-delay={QemuDisk.ReconnectSeconds}{(ReadOnly ? ",read-only=on" : "")}";

    /// <summary>QEMU limits node names to 31 characters, so the UUID is encoded in base64 (22 characters) instead of hex (32).</summary>
    public static string NodeName(string kind, Guid volume) =>
        $"{kind}-{Convert.ToBase64String(volume.ToByteArray(bigEndian: true)).TrimEnd('=').Replace('+', '-').Replace('/', '_')}";
}
