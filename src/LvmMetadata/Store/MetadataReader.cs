using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>Reads the newest valid metadata, and reports the copies that disagree with it.</summary>
public static class MetadataReader
{
    /// <param name="pvs">All physical volumes of the group; devices without a label are reported.</param>
    /// <param name="notBelow">R5: the newest version seen so far. Older metadata is rejected.</param>
    /// <param name="othersElsewhere">
    /// Allow physical volumes other than the first to be omitted. In oVirt's layout their metadata areas are ignored; the caller is
    /// responsible for checking their extents.
    /// </param>
    /// <param name="verifiesAll">
    /// False to read a text only once if several headers have its size and checksum. Damage to the other copies' texts is then missed.
    /// </param>
    /// <param name="earlier">The result of an earlier call, whose unchanged volumes are not parsed again.</param>
    /// <exception cref="IOException">A device failed.</exception>
    public static async ValueTask<VolumeGroupRead> ReadAsync(
        IReadOnlyList<IPvArea> pvs, MetadataVersion? notBelow = null, bool othersElsewhere = false, bool verifiesAll = true,
        VolumeGroup? earlier = null)
    {
        var reports = new List<CopyReport>();
        var groups = new List<VolumeGroup?>();
        var problems = new List<string>();
        var labels = new List<PvLabel?>();
        CopyRead? known = null;
        for (var index = 0; index < pvs.Count; index++)
        {
            var (label, problem) = await PvScan.ReadLabelAsync(pvs[index]);
            labels.Add(label);
            if (label is null)
            {
                problems.Add(problem);
                continue;
            }
            var copies = await CopyReader.ReadAsync(pvs[index], label.MetadataAreas, known, verifiesAll, earlier);
            foreach (var (area, read) in label.MetadataAreas.Zip(copies))
            {
                known = read.Group is null ? known : read;
                groups.Add(read.Group);
                var text = read.Text.Length > 0 && read.Text.Span[^1] == 0 ? read.Text[..^1] : read.Text;
                reports.Add(new CopyReport(
                    index, pvs[index].Name, area.OffsetBytes, area.SizeBytes, read.State, read.Location, read.Group?.Version, text));
            }
        }
        var best = CopyChoice.Choose(groups, reports, problems);
        if (problems.Count > 0 && labels is [{ MetadataAreas: [_, var second] }, ..] && await PvScan.HasMovedAsync(pvs[0], second))
        {
            // R42: the copy was moved during this read, and its old location may already belong to a volume.
            return await ReadAsync(pvs, notBelow, othersElsewhere, verifiesAll, earlier);
        }
        if (best is not null && notBelow is { } floor && best.Version < floor)
        {
            // R5: old metadata from a stale path or a restored snapshot must not undo acknowledged changes.
            problems.Add($"the newest metadata on disk is {best.Version}, but {floor} was seen before: the device is stale or was restored from a copy. Its metadata is not used");
            best = null;
        }
        var deviceProblems = new List<string>();
        if (best is not null)
        {
            CheckDevices(best, pvs, labels, deviceProblems, othersElsewhere);
            problems.AddRange(deviceProblems);
        }
        var ring = best is null ? await RingSearch.SearchAsync(pvs, reports) : [];
        return new VolumeGroupRead(best, reports, problems.Count == 0 ? null : string.Join("; ", problems), ring)
        {
            Labels = labels,
            WriteProblem = deviceProblems.Count == 0 ? null : string.Join("; ", deviceProblems),
        };
    }

    /// <summary>R56: reads once more if a copy is stale, so that a commit in progress is not taken for a fault.</summary>
    public static async ValueTask<VolumeGroupRead> SettleAsync(Func<ValueTask<VolumeGroupRead>> read)
    {
        var first = await read();
        return first.StaleCopy is null ? first : first.SettledBy(await read());
    }

    /// <summary>Reads only the headers, and returns true if any differs from <paramref name="known"/>.</summary>
    /// <exception cref="IOException">A device failed.</exception>
    public static async ValueTask<bool> PollAsync(IReadOnlyList<IPvArea> pvs, VolumeGroupRead known)
    {
        foreach (var copy in known.Copies)
        {
            if (await HasMovedAsync(pvs[copy.PvIndex], copy))
            {
                return true;
            }
        }
        return false;
    }

    internal static async ValueTask<bool> HasMovedAsync(IPvArea pv, CopyReport copy)
    {
        if (copy.AreaOffsetBytes > pv.SizeBytes - copy.AreaSizeBytes || copy.AreaOffsetBytes % pv.SectorSize != 0)
        {
            return false;
        }
        var read = await HeaderRead.ReadAsync(pv, new DiskArea(copy.AreaOffsetBytes, copy.AreaSizeBytes));
        return copy.Location is { } location
            ? read.Error != HeaderError.None || read.Header.Committed != location
            : read.Error == HeaderError.None;
    }

    /// <returns>Why the devices cannot hold this group; null if they can.</returns>
    internal static string? DeviceProblem(VolumeGroup group, IReadOnlyList<IPvArea> pvs, IReadOnlyList<PvLabel?> labels, bool othersElsewhere)
    {
        var problems = new List<string>();
        CheckDevices(group, pvs, [.. labels], problems, othersElsewhere);
        return problems.Count == 0 ? null : string.Join("; ", problems);
    }

    /// <summary>
    /// Checks that the devices are present and their extents fit. lvm2 does not enforce the size, and writes beyond a device's end would
    /// fail.
    /// </summary>
    private static void CheckDevices(VolumeGroup group, IReadOnlyList<IPvArea> pvs, List<PvLabel?> labels, List<string> problems, bool othersElsewhere)
    {
        foreach (var pv in group.PhysicalVolumes)
        {
            var index = labels.FindIndex(label => label?.PvUuid == pv.Uuid);
            if (index < 0 && othersElsewhere && pv.Index > 0)
            {
                continue;
            }
            if (index < 0)
            {
                problems.Add(
                    $"physical volume {pv.SectionName} ({pv.Uuid}, last seen as '{pv.DeviceHint}') is not among the specified devices");
                continue;
            }
            var end = pv.ExtentStartBytes + (pv.ExtentCount * group.ExtentSizeBytes);
            if (end > pvs[index].SizeBytes)
            {
                problems.Add($"{pvs[index].Name}: its extents end at byte {end}, but the device ends at {pvs[index].SizeBytes}");
            }
            foreach (var area in labels[index]!.MetadataAreas)
            {
                if (area.OffsetBytes < end && pv.ExtentStartBytes < area.OffsetBytes + area.SizeBytes)
                {
                    problems.Add($"{pvs[index].Name}: the metadata area at byte {area.OffsetBytes} overlaps the extents, which end at byte {end}");
                }
            }
        }
    }
}
