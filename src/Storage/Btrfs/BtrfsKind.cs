using OvirtSpm.Node.Kinds;
using OvirtSpm.Storage.Local.Hosting;

namespace OvirtSpm.Storage.Btrfs;

/// <summary>Domains on a local btrfs file system.</summary>
sealed class BtrfsKind : IStorageKind
{
    public string Name => LocalDomain.Btrfs;

    public string Summary => "local storage, for many guests from one template";

    public DomainPlace? Find(DomainAddress address) =>
        Directory.Exists(address.Given) && PathOf(address) is var path && File.Exists(Path.Combine(path, BtrfsPlaces.DomainFile))
            ? new BtrfsPlace(path)
            : null;

    public async Task<DomainReply> CreateAsync(DomainAddress address, NewDomain wanted)
    {
        var settings = LocalPlace.SettingsOf(wanted, Name);
        if (address.Devices is { Count: > 1 })
        {
            throw Refusal.Unsupported("specify exactly one --device; 'btrfs device add' adds more to the file system.");
        }
        var options = new BtrfsDomain.Options(wanted.Uuid, settings, address.Devices is [var device] ? device : null, wanted.Wipe);
        if (await BtrfsDomain.CreateAsync(PathOf(address), options) is { } later)
        {
            await Console.Error.WriteLineAsync($"spm: {later}");
        }
        return await new BtrfsPlace(PathOf(address)).Open().AskAsync(new GetDomainRequest());
    }

    static string PathOf(DomainAddress address) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(address.Given));
}
