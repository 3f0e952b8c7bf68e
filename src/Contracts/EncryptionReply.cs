namespace OvirtSpm.Contracts;

/// <summary>Whether a device of the domain is encrypted, as seen by this host.</summary>
/// <param name="Format">cryptsetup's name of the format, such as <c>LUKS2</c>; null if the device is not encrypted.</param>
/// <param name="Lun">The device that holds the encrypted data; null if the device is not encrypted.</param>
public sealed record EncryptionReply(string Device, string? Format, string? Lun)
{
    public static string Summarize(IReadOnlyList<EncryptionReply> devices) => devices.All(device => device.Format is null)
        ? "none"
        : string.Join(", ", devices.Select(one => one.Format is null ? $"none on {one.Device}" : $"{one.Format} on {one.Lun}"));
}
