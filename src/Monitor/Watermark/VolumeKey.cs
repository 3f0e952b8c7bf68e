namespace OvirtSpm.Monitor.Watermark;

/// <summary>A volume of a pool, by its uuids.</summary>
public readonly record struct VolumeKey(Guid Domain, Guid Volume)
{
    public override string ToString() => $"{Domain:D}/{Volume:D}";
}
