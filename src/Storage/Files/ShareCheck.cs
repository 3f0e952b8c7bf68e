using OvirtSpm.Formats;

namespace OvirtSpm.Storage.Files;

/// <summary>Checks a file domain's records and volumes, and reports each problem with its location. Changes nothing.</summary>
static class ShareCheck
{
    public static async Task<CheckReport> RunAsync(Func<Task<FileStorage>> open, Func<Task<FileDomain>> pool)
    {
        var findings = new List<Finding>();
        try
        {
            var storage = await open();
            findings.Add(new(true, "domain", $"{storage.Uuid}, version {storage.Description.Version}, "
                + $"epoch {storage.Settings?.Pool.Epoch ?? 0}{(storage.Settings is null ? "; created by oVirt, not adopted" : "")}"));
            if (storage.Settings is { Space.Wrong: { Count: > 0 } wrong })
            {
                findings.Add(new(false, "domain", $"{string.Join(", ", wrong)} in {DomainFiles.Settings} are not valid: "
                    + "the most conservative setting is used; 'spm domain set' rewrites them"));
            }
            if (storage.Settings is not null && storage.Description.Version == DomainLimits.Version)
            {
                await CheckRecordsAsync(await pool(), findings);
            }
            var volumes = await storage.VolumesAsync();
            foreach (var volume in volumes.All)
            {
                var file = volumes.File(volume.Uuid)!;
                var fault = await CheckImageAsync(storage, volumes, file);
                var problems = volume.Problems.Select(problem => problem.Text).Append(fault).OfType<string>().ToList();
                findings.Add(new(problems.Count == 0, "volume", problems.Count == 0 ? volume.Name : $"{volume.Name}: {string.Join("; ", problems)}"));
            }
        }
        catch (Refusal refusal)
        {
            findings.Add(new(false, "domain", refusal.Message));
        }
        return new CheckReport(findings.All(finding => finding.Ok), findings);
    }

    static async Task CheckRecordsAsync(FileDomain domain, List<Finding> findings)
    {
        if (domain.Reading.FirstError is var error && error != RecordError.None)
        {
            findings.Add(new(false, "spm",
                $"superblock, byte 0: {Explanation.Of(error)}; the copy at byte {SpmLayout.SuperblockCopyOffsetBytes} is used instead"));
        }
        await ControlAreaCheck.HostIdsAsync(domain.Ids, domain.Lockspace, findings);
        await ControlAreaCheck.SpmLeaseAsync(domain.Leases, ((IControlArea)domain).SpmLeaseOffset, domain.Geometry, findings);
        await ControlAreaCheck.RecordsAsync(domain, findings);
    }

    /// <returns>Why this program or QEMU would refuse the image; null if it is sound, or if its file or metadata is missing.</returns>
    public static async Task<string?> CheckImageAsync(FileStorage storage, FileTable volumes, FileVolume file)
    {
        var fault = await HeaderFaultAsync(storage, volumes, file) ?? await ForeignOverlay.FaultAsync(storage, file);
        if (fault is not null || file.Info.Slot?.Format != VolumeFormat.Cow || file.Info.Has(VolumeProblemKind.NoFile))
        {
            return fault;
        }
        using var open = storage.Share.OpenFile(file.Path, readOnly: true, storage.Description.BlockSize, 0);
        var image = new VolumeImage(new SegmentTable([new VolumeSegment(open.Data, 0, open.Data.SizeBytes)], 0, 0));
        return await VolumeHeader.QemuRefusalAsync(image, file.Info, volumes.Find);
    }

    /// <returns>Why the image must not be opened; null if it is sound, or if its file or metadata is missing.</returns>
    public static async Task<string?> HeaderFaultAsync(FileStorage storage, FileTable volumes, FileVolume file)
    {
        var volume = file.Info;
        if (volume.Slot is not { Format: VolumeFormat.Cow } || volume.Has(VolumeProblemKind.NoFile))
        {
            return await TruncationAsync(storage, file);
        }
        using var open = storage.Share.OpenFile(file.Path, readOnly: true, storage.Description.BlockSize, 0);
        return open.Data.SizeBytes == 0 ? "its file is empty"
            : await VolumeHeader.FaultAsync(
                new VolumeImage(new SegmentTable([new VolumeSegment(open.Data, 0, open.Data.SizeBytes)], 0, 0)), volume, volumes.Find)
                ?? await TruncationAsync(storage, file);
    }

    public static async Task<string?> TruncationAsync(FileStorage storage, FileVolume file)
    {
        if (file.Info.Slot is null || file.Info.Has(VolumeProblemKind.NoFile))
        {
            return null;
        }
        using var open = storage.Share.OpenFile(file.Path, readOnly: true, storage.Description.BlockSize, 0);
        var size = open.Data.SizeBytes;
        var fault = size == 0 ? "its file is empty" : await VolumeHeader.TruncationAsync(
            new VolumeImage(new SegmentTable([new VolumeSegment(open.Data, 0, size)], 0, 0)), file.Info.Slot);
        // A guest may have grown the file meanwhile.
        using var again = fault is null ? null : storage.Share.OpenFile(file.Path, readOnly: true, storage.Description.BlockSize, 0);
        return again?.Data.SizeBytes == size ? fault : null;
    }
}
