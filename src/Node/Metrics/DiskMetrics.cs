using System.Globalization;
using System.Text;
using OvirtSpm.Formats.Volume;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Node.Metrics;

/// <summary>The gauges of each disk, from the volumes that the domain's owner has in memory.</summary>
/// <remarks>They are written as text, because a metrics registry would keep an object for each of thousands of series.</remarks>
static class DiskMetrics
{
    public static string Render(IReadOnlyList<VolumeInfo> volumes, DateTimeOffset now)
    {
        var finished = volumes.Where(volume => volume is { Slot: not null, Tags.Initializing: false }).ToDictionary(volume => volume.Name);
        var parents = finished.Values.Select(volume => volume.Parent).ToHashSet();
        var map = DiskMap.Of(finished.Values);
        var described = finished.Values.Select(one => VolumeDescription.Describe(one, map, parents.Contains(one.Uuid), 0, []));
        // Prometheus rejects duplicate series, and two clones of a snapshot can have the same image and name.
        var disks = DiskSummary.Of([.. described])
            .Select(disk => (Labels: LabelsOf(disk.Top), Disk: disk)).DistinctBy(one => one.Labels).ToList();
        var page = new StringBuilder();
        Gauge("spm_disk_size_bytes", "Virtual size of a disk.", disk => disk.Top.VirtualSizeBytes);
        Gauge("spm_disk_allocated_bytes", "Space that a disk and its snapshots occupy.", disk => disk.UsedBytes);
        Gauge("spm_disk_snapshots", "Snapshots of a disk.", disk => disk.Snapshots.Count);
        Gauge("spm_disk_oldest_snapshot_age_seconds", "Age of a disk's oldest snapshot; absent without snapshots.", OldestAge);
        return page.ToString();

        long? OldestAge(DiskSummary disk) => disk.Snapshots is not [.., var oldest] ? null
            : Math.Max(0, now.ToUnixTimeSeconds() - (finished[oldest.Volume].Slot!.TakenAt()
                ?? finished[(disk.Snapshots is [.., var above, _] ? above : disk.Top).Volume].Slot!.CreatedUnixSeconds));

        void Gauge(string name, string help, Func<DiskSummary, long?> read)
        {
            var header = $"# HELP {name} {help}\n# TYPE {name} gauge\n";
            foreach (var (labels, disk) in disks)
            {
                if (read(disk) is { } value)
                {
                    page.Append(CultureInfo.InvariantCulture, $"{header}{name}{labels} {value}\n");
                    header = "";
                }
            }
        }
    }

    static string LabelsOf(VolumeReply top) => $"{{disk=\"{Escape(top.Alias ?? top.Image)}\",image=\"{top.Image}\"}}";

    static string Escape(string value) =>
        value.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal).ReplaceLineEndings("\\n");
}
