using OvirtSpm.Formats.Volume;
using OvirtSpm.Node.Metrics;

namespace OvirtSpm.SpmNode.Tests.Metrics;

public sealed class DiskMetricsTests
{
    /// <summary>Layers of 10 bytes each, base first. The snapshots were taken at second 100, 101 and so on.</summary>
    internal static List<VolumeInfo> Chain(string name, int snapshots)
    {
        var (image, layers) = (Guid.NewGuid(), new List<VolumeInfo>());
        for (var index = 0; index <= snapshots; index++)
        {
            var (uuid, slot) = (Guid.NewGuid(), new VolumeSlot
            {
                CapacityBytes = 4096, CreatedUnixSeconds = 1, Domain = image, Image = image, Format = VolumeFormat.Cow,
                Allocation = VolumeAllocation.Sparse, Parent = layers.LastOrDefault()?.Uuid ?? default,
            });
            slot = index < snapshots ? slot.AsSnapshot(100 + index) : slot with { Description = DiskAlias.Describe(name) };
            layers.Add(new($"{uuid}", uuid, 10, VolumeTags.Finished(image, slot.Parent, index + 1), slot, []));
        }
        return layers;
    }

    [Fact]
    public void A_disk_is_one_series_that_includes_its_snapshots_and_has_an_escaped_name()
    {
        var chain = Chain("größer \"a\\b\"", snapshots: 2);
        var labels = $$"""{disk="größer \"a\\b\"",image="{{chain[0].Slot!.Image}}"}""";
        Assert.Equal(
            [
                $"spm_disk_size_bytes{labels} 4096", $"spm_disk_allocated_bytes{labels} 30", $"spm_disk_snapshots{labels} 2",
                $"spm_disk_oldest_snapshot_age_seconds{labels} 60",
            ],
            DiskMetrics.Render(chain, DateTimeOffset.FromUnixTimeSeconds(160)).Split('\n').Where(line => line is ['s', ..]));
    }

    [Fact]
    public void A_disk_without_snapshots_has_no_age() => Assert.DoesNotContain("age_seconds", DiskMetrics.Render(Chain("db", 0), default));
}
