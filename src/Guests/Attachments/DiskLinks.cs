using System.Text.RegularExpressions;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Attachments;

/// <summary>The directory in which each disk has one path for its whole life.</summary>
/// <remarks><code>
/// NAME.DISK-UUID   attached: a link to a volume of the disk; otherwise a <see cref="Placeholder"/>
/// VOLUME-UUID      a link to an active volume, which is where the qcow2 header of its child leads
/// </code></remarks>
/// <param name="folder">As guests' configurations name it.</param>
/// <param name="store">
/// Where it really is. libvirt puts external snapshots beside a disk, and in <c>/run</c> a reboot would lose them.
/// </param>
sealed partial class DiskLinks(string folder, string store)
{
    readonly Lock gate = new();

    public string Folder => folder;

    public static string NameOf(Guid disk, VolumeInfo volume) =>
        $"{Unsafe().Replace(string.Concat((volume.Alias is { Length: > 0 } alias ? alias : "disk").Take(64)), "_")}.{disk}";

    /// <returns>Null for a name that is neither of the two forms.</returns>
    public static (Guid Id, bool IsDisk)? Parse(string name) =>
        name.Length >= 36 && Guid.TryParseExact(name[^36..], "D", out var id) && (name.Length == 36 || name[^37] == '.')
            ? (id, name.Length > 36) : null;

    public string PathOf(string name) => Path.Combine(folder, name);

    public bool Contains(string path) => Path.GetDirectoryName(path) == folder;

    /// <summary>A file that libvirt has created here, such as an external snapshot. Its name may look like a disk's.</summary>
    public bool IsForeign(string path) => Contains(path) && !IsOurs(new FileInfo(path));

    /// <summary>Where one of the links leads; any other path as it is.</summary>
    public string Resolve(string path) => Contains(path) ? new FileInfo(path).LinkTarget ?? path : path;

    /// <summary>Links an active volume under its UUID.</summary>
    public DiskLayer Expose(DiskLayer layer) => layer.IsSocket ? layer : layer with { Path = Link($"{layer.Volume}", layer.Path) };

    /// <returns>The link's path.</returns>
    public string Link(string name, string target) => Replace(name, draft => File.CreateSymbolicLink(draft, target));

    /// <summary>Puts a placeholder in the place of a link.</summary>
    public void Unlink(string name, VolumeInfo volume) => Replace(name, draft => Placeholder.Write(draft, volume.Slot!));

    /// <summary>Creates or renews a placeholder, unless the disk is attached.</summary>
    public void Offer(string name, VolumeInfo volume)
    {
        lock (gate)
        {
            if (new FileInfo(PathOf(name)) is { LinkTarget: null } file && !Placeholder.Matches(file, volume.Slot!))
            {
                Unlink(name, volume);
            }
        }
    }

    /// <summary>Removes the links and placeholders that are not wanted. Other files are never touched.</summary>
    /// <param name="isWanted">Given the name, its UUID, and whether it is a link.</param>
    public void Prune(Func<string, Guid, bool, bool> isWanted)
    {
        lock (gate)
        {
            foreach (var file in Directory.Exists(store) ? new DirectoryInfo(store).GetFiles() : [])
            {
                if (Parse(file.Name) is var (id, _) && !isWanted(file.Name, id, file.LinkTarget is not null) && IsOurs(file))
                {
                    file.Delete();
                }
            }
        }
    }

    static bool IsOurs(FileInfo file) => file.LinkTarget is not null || !file.Exists || Placeholder.Is(file);

    string Replace(string name, Action<string> create)
    {
        lock (gate)
        {
            Create();
            var (path, draft) = (PathOf(name), PathOf(".draft"));
            if (!IsOurs(new FileInfo(path)))
            {
                throw Refusal.Conflict($"{path} was not created by this node, and may hold data. Move it elsewhere.");
            }
            File.Delete(draft);
            create(draft);
            return Native.rename(draft, path) == 0 ? path : throw new IOException($"{path} cannot be replaced.");
        }
    }

    public void Create()
    {
        if (Directory.Exists(folder) && Directory.Exists(store))
        {
            return;
        }
        Directory.CreateDirectory(store);
        if (new FileInfo(folder).LinkTarget is null && !Directory.Exists(folder))
        {
            Directory.CreateSymbolicLink(folder, store);
        }
        // QEMU runs as another user.
        foreach (var directory in new[] { store, Path.GetDirectoryName(store)!, Path.GetDirectoryName(folder)! })
        {
            SocketGroup.LetThrough(directory);
        }
    }

    [GeneratedRegex("[^A-Za-z0-9_@-]")]
    private static partial Regex Unsafe();
}
