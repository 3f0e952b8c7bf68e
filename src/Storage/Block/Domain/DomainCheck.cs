using OvirtSpm.Formats;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Validates all on-disk structures of a block domain, and reports each problem with its location. Writes nothing.</summary>
static class DomainCheck
{
    public static async Task<CheckReport> RunAsync(ILun lun)
    {
        var findings = new List<Finding>();
        var read = await MetadataReader.SettleAsync(() => lun.ReadGroupAsync());
        foreach (var copy in read.Copies)
        {
            findings.Add(new(copy.State is CopyState.Current or CopyState.Ignored, "metadata", copy.Describe()));
        }
        if (read.Problem is { } problem)
        {
            findings.Add(new(false, "metadata", problem));
        }
        try
        {
            var domain = await StorageDomain.OpenAnyAsync(lun);
            var pool = domain as PoolDomain;
            findings.Add(new(true, "domain",
                $"{domain.Uuid}, version {domain.Description.Version}, " +
                $"{domain.Group.Version}{(pool is null ? "; created by oVirt, not adopted" : "")}"));
            if (domain.Group.SystemId is { Length: > 0 } system)
            {
                findings.Add(new(true, "guard", DomainGuard.Describe(domain, domain.Group).On ? "stock lvm2 refuses to change this domain" : $"stock lvm2 lets only the system '{system}' change this domain; 'spm domain guard' did not set that"));
            }
            findings.AddRange(domain.Devices.Missing().Select(device => new Finding(false, "device",
                $"{device} is not visible on this host")));
            if (pool is not null && pool.SuperblockError != OvirtSpm.Formats.RecordError.None)
            {
                findings.Add(new(false, "spm",
                    $"superblock, byte 0: {Explanation.Of(pool.SuperblockError)}; " +
                    $"the backup at byte {SpmLayout.SuperblockCopyOffsetBytes} is used instead"));
            }
            if (SpaceTags.Parse(domain.Group.Tags).Wrong is { Count: > 0 } wrong)
            {
                findings.Add(new(false, "domain",
                    $"tags {string.Join(", ", wrong)} are not valid: the most conservative setting is used; " +
                    "'spm domain set' rewrites them"));
            }
            await CheckOthersAsync(domain, findings);
            await ControlAreaCheck.HostIdsAsync(domain.Ids, domain.Lockspace, findings);
            await ControlAreaCheck.SpmLeaseAsync(domain.Leases, domain.SpmLeaseOffset, domain.Geometry, findings);
            if (pool is not null)
            {
                await ControlAreaCheck.RecordsAsync(pool, findings);
                await CheckMapsAsync(pool, findings);
            }
            var view = await DomainView.ReadAsync(domain, domain.Group);
            foreach (var volume in view.Volumes)
            {
                var fault = await FaultOfAsync(() =>
                {
                    domain.Devices.RequirePaths(view.Group, volume.Name, "its image cannot be checked");
                    return view.CheckImageAsync(volume);
                });
                var problems = volume.Problems.Select(problem => problem.Text).Append(fault).OfType<string>().ToList();
                findings.Add(problems.Count == 0
                    ? new(true, "volume", $"{volume.Name} in slot {volume.Tags.Slot}")
                    : new(false, "volume", $"{volume.Name}: {string.Join("; ", problems)}"));
            }
        }
        catch (Refusal refusal)
        {
            findings.Add(new(false, "domain", refusal.Message));
        }
        return new CheckReport(findings.All(f => f.Ok), findings);
    }

    /// <summary>
    /// Checks that the other devices' metadata areas are ignored. An active one would keep a stale text, which stock lvm2 warns about.
    /// </summary>
    static async Task CheckOthersAsync(StorageDomain domain, List<Finding> findings)
    {
        foreach (var pv in domain.Group.PhysicalVolumes.Skip(1))
        {
            if (domain.Lun.Others.Metadata(pv.Uuid) is not { } area)
            {
                continue;
            }
            var fault = await FaultOfAsync(async () =>
            {
                domain.Devices.RequirePath(pv, "it cannot be checked");
                var used = (await MetadataReader.ReadAsync([area])).Copies.Where(copy => copy.State is not CopyState.Ignored).ToList();
                return used.Count == 0 ? null : $"{used[0].Describe()}, but only the areas of the first device are kept up to date: "
                    + $"pvchange --metadataignore y {Shell.Word(area.Name)}, while no node runs";
            });
            var text = fault ?? $"{pv.SectionName} ({pv.Uuid}), its metadata areas ignored";
            findings.Add(new(fault is null, "device", $"{area.Name}: {text}"));
        }
    }

    /// <summary>A device that cannot be read must not keep the others from being checked.</summary>
    static async Task<string?> FaultOfAsync(Func<ValueTask<string?>> check)
    {
        try
        {
            return await check();
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            return failed.Message;
        }
    }

    static async Task CheckMapsAsync(PoolDomain domain, List<Finding> findings)
    {
        foreach (var host in (await ActivationMaps.ReadAllAsync(domain)).Unreadable)
        {
            foreach (var (part, at) in host.Parts.Select((part, at) => (part, at)).Where(p => p.part.Sector is null))
            {
                findings.Add(new(false, "spm",
                    $"activation map of host id {host.Host}, byte {domain.Layout.MapOffsetBytes(host.Host, at)}: " +
                    $"{Explanation.Of(part.Error)}; every volume counts as in use, and none can be deleted"));
            }
        }
    }
}
