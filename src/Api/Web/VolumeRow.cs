namespace OvirtSpm.Api.Web;

/// <summary>A volume as the page needs it: there are thousands, so the usual is left out. Sizes are bytes.</summary>
/// <param name="Size">Of the disk that a guest sees.</param>
/// <param name="State">Null when it is ready.</param>
sealed record VolumeRow(
    string? Alias, long Size, long Allocated, long Maximum, string Format, string? Role, string? State, IReadOnlyList<string>? On, IReadOnlyList<string>? Problems)
{
    public static VolumeRow Of(VolumeReply volume) => new(
        volume.Alias, volume.VirtualSizeBytes, volume.AllocatedBytes, volume.MaximumBytes, volume.Format, volume.Role == "leaf" ? null : volume.Role,
        volume.State == "ready" ? null : volume.State, volume.ActiveOn is { Count: > 0 } on ? on : null, volume.Problems is { Count: > 0 } wrong ? wrong : null);
}
