using OvirtSpm.Storage.Local.Hosting;

namespace OvirtSpm.Storage.Btrfs;

/// <summary>A domain in a directory on btrfs.</summary>
sealed class BtrfsPlace(string path) : LocalPlace
{
    public override string Path => path;

    public override async Task<IEnumerable<string>> RemoveAsync(bool yes, bool wait, CancellationToken stop)
    {
        await BtrfsDomain.RemoveAsync(path, yes, stop);
        return [];
    }

    protected override Task<ILocalStore> ReadAsync() => Task.FromResult<ILocalStore>(BtrfsStore.Read(path));

    protected override async Task<ILocalStore> OwnAsync(string? node, CancellationToken stop) =>
        await BtrfsStore.OpenAsync(path, node, stop);
}
