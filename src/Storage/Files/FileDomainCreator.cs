using System.Text;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Storage.Files;

/// <summary>The parameters of a new file domain.</summary>
/// <param name="Type">The storage type: NFS, POSIXFS or LOCALFS.</param>
/// <param name="Source">The mount source, which is recorded as oVirt's REMOTE_PATH.</param>
sealed record FileDomainOptions(
    Guid Domain, string Description = "", int IoTimeoutSeconds = 10, int WatchdogTimeoutSeconds = 0, int SectorSize = 512,
    string Type = "LOCALFS", string Source = "", int PoolVersion = Superblock.NewestVersion);

/// <summary>
/// Creates a domain as one subdirectory, which appears atomically when it is complete. The parent may have other contents.
/// </summary>
/// <param name="parent">The directory in which to create the domain.</param>
sealed class FileDomainCreator(IShare parent, TimeProvider clock, IChoice choice)
{
    const long MailboxBytes = 16L << 20;

    /// <returns>The domain's folder.</returns>
    /// <exception cref="Refusal">An option is invalid, or the domain already exists.</exception>
    public async Task<string> CreateAsync(FileDomainOptions options)
    {
        var description = Describe(options);
        if (description.Problem() is { } problem)
        {
            throw Refusal.Invalid($"cannot create the domain: {problem}.");
        }
        CheckTimeouts(options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds);
        FileDomain.RefuseUnshared(parent, description);
        await RefuseTakenAsync(options.Domain);
        var (folder, draft) = (options.Domain.ToString(), $".spm-new-{options.Domain}");
        await parent.RemoveAsync(draft); // left by an interrupted creation
        try
        {
            foreach (var made in (string[])["", "/" + DomainFiles.Folder, "/" + DomainFiles.Images, "/" + DomainFiles.StagingRoot,
                "/" + DomainFiles.Uses])
            {
                await parent.CreateFolderAsync(draft + made);
            }
            await parent.CreateFileAsync($"{draft}/{DomainFiles.Inbox}", MailboxBytes);
            await parent.CreateFileAsync($"{draft}/{DomainFiles.Outbox}", MailboxBytes);
            await FormatAsync(draft, options);
            await parent.WriteAsync($"{draft}/{DomainFiles.Settings}", SettingsOf(options).ToBytes());
            await parent.WriteAsync($"{draft}/{DomainFiles.Metadata}", Encoding.UTF8.GetBytes(description.ToLines()));
            return await parent.MoveAsync(draft, folder) == MoveOutcome.Done ? folder
                : throw Refusal.Conflict($"{parent.Path}: directory {folder} has appeared in the meantime. Nothing was created.");
        }
        catch
        {
            await parent.RemoveAsync(draft);
            throw;
        }
    }

    /// <exception cref="Refusal">A timeout is out of range.</exception>
    public static void CheckTimeouts(int ioSeconds, int watchdogSeconds)
    {
        if (!PoolTags.AreValidTimeouts(ioSeconds, watchdogSeconds))
        {
            throw Refusal.Invalid(
                "the io timeout must be 1 to 255 s and the watchdog timeout 0 to 3600 s; 10 and 0 are typical for a file domain.");
        }
    }

    /// <summary>The initial contents of <c>spm.conf</c>.</summary>
    public static PoolSettings SettingsOf(FileDomainOptions options) => new(
        new PoolTags(0, options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds, NotForOvirt: false), SpaceTags.Default);

    async Task FormatAsync(string draft, FileDomainOptions options)
    {
        var geometry = LeaseGeometry.For(options.SectorSize, (int)DomainLimits.AlignmentBytes);
        var areas = new List<IControlDevice>();
        try
        {
            foreach (var (file, bytes) in DomainFiles.OfLeases(geometry).Append((DomainFiles.Spm, SpmLayout.VolumeBytes)))
            {
                await parent.CreateFileAsync($"{draft}/{file}", bytes);
                areas.Add(parent.OpenRecords($"{draft}/{file}", readOnly: false, options.SectorSize));
            }
            ILeaseArea Whole(int index) => areas[index].Window(0, areas[index].SizeBytes);
            await new NewControlArea(Whole(0), Whole(1), Whole(2), Whole(3), options.Domain, RandomIdentity.Guid(choice))
                .FormatAsync(options.PoolVersion, options.IoTimeoutSeconds, clock.GetUtcNow());
        }
        finally
        {
            areas.ForEach(area => area.Dispose());
        }
    }

    /// <summary>Rejects a duplicate UUID and a domain nested in another; both would be ambiguous.</summary>
    async Task RefuseTakenAsync(Guid domain)
    {
        if (await parent.StatAsync(DomainFiles.Metadata) is not null)
        {
            throw Refusal.Conflict($"{parent.Path} is a domain itself. Specify the directory that will contain the new one; "
                + "a directory can hold several domains.");
        }
        if (await parent.StatAsync(domain.ToString()) is not null)
        {
            throw Refusal.Conflict($"{parent.Path}/{domain} already exists. Nothing was changed; specify another --uuid.");
        }
    }

    static DomainMetadata Describe(FileDomainOptions options) => new()
    {
        Domain = options.Domain,
        Type = options.Type,
        Description = options.Description,
        VolumeGroupUuid = "",
        BlockSize = options.SectorSize,
        IoOperationTimeoutSeconds = options.IoTimeoutSeconds,
        Others = [new("REMOTE_PATH", options.Source)],
    };
}
