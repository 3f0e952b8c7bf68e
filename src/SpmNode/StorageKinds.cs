using System.CommandLine;
using OvirtSpm.Storage.Block;
using OvirtSpm.Storage.Btrfs;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.LvmThin;

namespace OvirtSpm.SpmNode;

/// <summary>
/// The port to the storage kinds, which only the <see cref="FullProgram"/> has. Outside their own projects, only this class, the demo and
/// the benchmarks refer to their types.
/// </summary>
static class StorageKinds
{
    /// <summary>
    /// The first kind is the default. Addresses are matched in reverse order, because the earlier kinds accept more of them.
    /// </summary>
    public static IReadOnlyList<IStorageKind> All => FullProgram.IsLinked ? field ??= Create()
        : throw new InvalidOperationException("the command accesses the storage, but it was not routed to the full program.");

    /// <exception cref="Refusal">The address is a directory with no domain, or with several.</exception>
    public static DomainPlace Find(DomainAddress address) =>
        All.Reverse().Select(kind => kind.Find(address)).First(place => place is not null)!;

    public static DomainPlace Find(string given, int? sectorSize = null) => Find(new DomainAddress(given, sectorSize));

    /// <param name="name">The kind's name. Null selects <c>file</c> for a directory, and the default kind otherwise.</param>
    public static IStorageKind Named(string? name, string? location) =>
        All.Single(kind => kind.Name == (name ?? (Directory.Exists(location) ? "file" : All[0].Name)));

    /// <summary>For commands that need leases or an SPM.</summary>
    public static SharedPlace Shared(string given, int? sectorSize) => Find(given, sectorSize) as SharedPlace
        ?? throw Refusal.Unsupported($"{given} is on local storage, and this command needs a shared domain.");

    /// <summary>For commands that work without a node only on local storage.</summary>
    /// <param name="why">Completes the error message "… is a shared domain, which", and suggests an alternative.</param>
    public static DomainPlace Local(string given, string why) =>
        Find(given) is not SharedPlace and var local ? local : throw Refusal.Unsupported($"{given} is a shared domain, which {why}.");

    /// <summary>A command that one of the kinds provides.</summary>
    public static Command Command(string name) => All.Select(kind => kind.CreateCommand(name)).First(command => command is not null)!;

    /// <param name="target">The result of <see cref="CommonOptions.Target"/>.</param>
    /// <param name="wait">The --wait option of a command that changes the pool; null for a read-only command.</param>
    /// <param name="devices">Additional locations to search for the domain's other LUNs.</param>
    public static IStoragePool OpenPool(
        ParseResult parsed, (string? Lun, string? Url) target, Option<int?> sectorSize, Option<bool>? wait = null,
        IReadOnlyList<string>? devices = null)
    {
        var place = target.Lun is { } given ? Find(new DomainAddress(given, parsed.GetValue(sectorSize), devices)) : null;
        return place is null
            ? TokenClient.OfUser(target.Url!) : wait is null ? place.OpenReader() : place.OpenOffline(parsed.GetValue(wait));
    }

    static IStorageKind[] Create() => [new BlockKind(), new DirectoryKind(), new BtrfsKind(), new LvmThinKind()];
}
