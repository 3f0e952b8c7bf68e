using OvirtSpm.Formats;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Api.Client;

/// <summary>Serializes the volume chain of a move on the source SPM, and parses and validates it on the destination.</summary>
static class DepartingChain
{
    public static DepartingVolumeReply Describe(MovedVolume volume)
    {
        var text = new byte[SlotGeometry.TextBytes];
        return volume.Slot.Write(text) is var error && error == SlotError.None
            ? new DepartingVolumeReply(volume.Uuid, volume.AllocatedBytes, text, volume.Data)
            : throw Refusal.Conflict($"the metadata of volume {volume.Name} cannot be serialized: {Explanation.Of(error, "")}.");
    }

    /// <exception cref="Refusal">The reply does not describe a complete, valid chain.</exception>
    public static IReadOnlyList<MovedVolume> Read(DepartureReply reply)
    {
        var volumes = reply.Volumes is { Count: > 0 and <= ImageChain.LongestChain } some ? some.Select(Read).ToList() : throw Wrong("it has no volumes, or too many");
        for (var index = 0; index < volumes.Count; index++)
        {
            var (volume, below) = (volumes[index], index + 1 < volumes.Count ? volumes[index + 1].Uuid : reply.Template ?? Guid.Empty);
            if (volume.Uuid == Guid.Empty || volume.Slot.Parent != below)
            {
                throw Wrong($"volume {volume.Name} is not based on {below}");
            }
            var hasWholeExtents = reply.ExtentBytes > 0 && volume.AllocatedBytes > 0 && volume.AllocatedBytes % reply.ExtentBytes == 0;
            if (!hasWholeExtents || volume.AllocatedBytes > MaxVolumeBytes)
            {
                throw Wrong($"volume {volume.Name} has {volume.AllocatedBytes} bytes in extents of {reply.ExtentBytes}");
            }
            var end = 0L;
            foreach (var range in volume.Data ?? [])
            {
                end = range is { Length: > 0 } && range.Start >= end && range.Length <= volume.AllocatedBytes - range.Start
                    ? range.Start + range.Length : throw Wrong($"the data ranges of volume {volume.Name} overlap or exceed it");
            }
        }
        return volumes;
    }

    /// <summary>An upper bound for any LV: a fully grown thin volume of the largest disk.</summary>
    const long MaxVolumeBytes = 2 * DomainLimits.LargestDiskBytes;

    static MovedVolume Read(DepartingVolumeReply volume) => volume is { Slot.Length: SlotGeometry.TextBytes } && VolumeSlot.TryParse(volume.Slot, out var slot) == SlotError.None
        ? new MovedVolume(volume.Volume, volume.AllocatedBytes, slot!) { Data = volume.Data }
        : throw Wrong($"the metadata of volume {volume?.Volume} cannot be parsed");

    static Refusal Wrong(string why) => Refusal.Unavailable(
        $"the other pool's SPM returned an invalid volume chain: {why}. Nothing was copied.");
}
