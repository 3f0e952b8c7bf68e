using OvirtSpm.Linux;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Files.Hosting;
using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.Storage.Files.Offline;

namespace OvirtSpm.Storage.Files;

/// <summary>Domains that are files in a directory, usually on NFS.</summary>
sealed class DirectoryKind : IStorageKind
{
    static readonly (string Option, string Instead)[] unsuitable =
    [
        ("--device", "grow the file system when it is full"), ("--extent-size", "files grow on demand"),
        ("--wipe", "remove an existing domain with 'spm domain remove'"),
    ];

    public string Name => "file";

    public string Summary => "files in a directory, local or on NFS 4";

    /// <summary>Accepts every directory: the domain's own, or the one above it.</summary>
    public DomainPlace? Find(DomainAddress address)
    {
        if (!Directory.Exists(address.Given))
        {
            return null;
        }
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(address.Given));
        if (IsDomain(path))
        {
            return new DirectoryPlace(path);
        }
        string[] below;
        try
        {
            below = [.. Directory.EnumerateDirectories(path)
                .Where(folder => Guid.TryParseExact(Path.GetFileName(folder), "D", out _) && IsDomain(folder))];
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            throw Refusal.Unavailable($"{path} cannot be read: {refused.Message}");
        }
        return below switch
        {
            [var only] => new DirectoryPlace(only),
            [] => throw Refusal.NotFound($"{path} contains no storage domain. If it is a share, check that it is mounted. 'spm domain "
                + $"create --kind file --domain {Shell.Word(path)}' creates a new domain there."),
            _ => throw Refusal.Invalid($"{path} contains {below.Length} storage domains. Specify one of them: {string.Join(", ", below)}."),
        };
    }

    public Task<HostPreparation> PrepareHostAsync(string? given, int? sectorSize, bool isNew)
    {
        var lease = isNew && Directory.Exists(given) ? ShareMount.Of(given).ReadLeaseSeconds() : null;
        return Task.FromResult(HostPreparation.Of(given!) with { LeaseSeconds = lease });
    }

    public async Task<DomainReply> CreateAsync(DomainAddress address, NewDomain wanted)
    {
        var where = address.Given;
        if (Array.Find(unsuitable, one => wanted.Typed.Contains(one.Option)) is ({ } option, var instead))
        {
            throw Refusal.Unsupported($"{option} does not apply to a file domain: {instead}. Omit the option.");
        }
        if (!Directory.Exists(where))
        {
            throw Refusal.Invalid(File.Exists(where) || where.StartsWith(DomainAddress.WwidPrefix, StringComparison.Ordinal)
                ? $"{where} is not a directory. Omit --kind file to create a domain on a LUN."
                : $"the directory {where} does not exist. Create it (mkdir), or mount the share that belongs there.");
        }
        var mount = ShareMount.Of(where);
        if (!wanted.OneHost && mount.WhyNotShared() is { } why)
        {
            throw Refusal.Unsupported($"{where}: {why}: two hosts could write to the same disk. Mount it with NFS 4 and without 'nolock'. "
                + "If only this host will ever use it, specify --one-host.");
        }
        var type = mount.TypeFor(wanted.OneHost);
        var path = await CreateAsync(where, new FileDomainOptions(
            wanted.Uuid, wanted.Description, wanted.WithLease(mount.ReadLeaseSeconds()).IoTimeoutSeconds,
            wanted.Typed.Contains("--watchdog-timeout") ? wanted.WatchdogTimeoutSeconds : 0,
            address.SectorSize ?? DirectSectors.Of(where), type, type == "LOCALFS" ? Path.GetFullPath(where) : mount.Source,
            wanted.PoolVersion));
        await using var made = new DirectoryPlace(path).OpenReader();
        return await made.AskAsync(new GetDomainRequest());
    }

    /// <returns>The new domain's own directory.</returns>
    public static async Task<string> CreateAsync(string parent, FileDomainOptions options)
    {
        using var share = new LinuxShare(parent);
        return Path.Combine(share.Path, await new FileDomainCreator(share, ThisHost.BootClock, ThisHost.Choice).CreateAsync(options));
    }

    public async Task<bool> FinishRemovalAsync(DomainAddress address)
    {
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(address.Given));
        if (Path.GetDirectoryName(path) is not { } above || !Directory.Exists(above))
        {
            return false;
        }
        using var parent = new LinuxShare(above);
        return await OfflineShareRemoval.FinishAsync(parent, Path.GetFileName(path));
    }

    static bool IsDomain(string path) => File.Exists(Path.Combine(path, DomainFiles.Metadata));
}
