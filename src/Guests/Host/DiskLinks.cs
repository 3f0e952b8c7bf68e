using System.Text.RegularExpressions;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Host;

/// <summary>The directory that gives each disk a permanent path.</summary>
/// <remarks>
/// <code>
/// NAME.DISK-UUID   a link to a volume of the disk while it is attached, otherwise to the <see cref="Placeholder"/>
/// VOLUME-UUID      a link to an active volume; it resolves the backing file name in its child's qcow2 header
/// </code>
/// </remarks>
/// <param name="folder">The directory's path in guest configurations.</param>
/// <param name="store">
/// The directory's real, persistent location. It may contain users' files, which a reboot would lose in <c>/run</c>.
/// </param>
sealed partial class DiskLinks(string folder, string store)
{
    const string Draft = ".draft";

    readonly Lock gate = new();
    bool isStopping;

    public string Folder => folder;

    /// <summary>G6: the directory is immutable while the node runs, so that libvirt can neither create nor delete files there.</summary>
    public bool Seals { get; init; }

    /// <summary>Opens the target of a link; null where the volumes are not real files or devices.</summary>
    public Func<string, IImageFile>? OpenImage { get; init; }

    /// <summary>What the last <see cref="Inspect"/> has found.</summary>
    public IReadOnlyList<WarningReply> Warnings { get; private set; } = [];

    string? StateProblem => StateDirectory.Problem(Path.GetDirectoryName(store)!);

    public string PathOf(string name) => Path.Combine(folder, name);

    public bool Contains(string path) => Path.GetDirectoryName(Direct(path)) == folder;

    /// <summary>
    /// Whether the path is a file that another program created in this directory, such as libvirt's external snapshot. Its name may look
    /// like a disk's.
    /// </summary>
    public bool IsForeign(string path) => Contains(path) && !IsOurs(new FileInfo(Direct(path)));

    /// <summary>Returns the target of one of these links, or any other path unchanged.</summary>
    public string Resolve(string path) => Contains(path) ? new FileInfo(Direct(path)).LinkTarget ?? path : path;

    /// <summary>Links an active volume under its UUID.</summary>
    public DiskLayer Expose(DiskLayer layer) => layer.IsSocket ? layer : layer with { Path = Link($"{layer.Volume}", layer.Path) };

    /// <summary>Makes a backing file name such as <c>../IMAGE/VOLUME</c>, which oVirt wrote until 2016, lead to this directory.</summary>
    public void AllowBackingName(string name)
    {
        lock (gate)
        {
            foreach (var image in Detour().Matches($"/{name}").Select(detour => detour.Groups[1].Value))
            {
                if (new FileInfo(Path.Combine(store, "..", image)) is { LinkTarget: null } link)
                {
                    link.CreateAsSymbolicLink(Path.GetFileName(store));
                }
            }
        }
    }

    /// <returns>The link's path.</returns>
    public string Link(string name, string target)
    {
        lock (gate)
        {
            var (path, draft) = (PathOf(name), PathOf(Draft));
            Create();
            if (IsForeign(path))
            {
                throw Refusal.Conflict($"{path} was not created by this node, and may hold data. {MoveAdvice}.");
            }
            // A running guest's path needs no change, so it does not depend on a writable directory.
            if (new FileInfo(path).LinkTarget == target && File.Exists(PathOf(Placeholder.Name)))
            {
                return path;
            }
            Unsealed(() =>
            {
                Placeholder.Create(store);
                File.Delete(draft);
                File.CreateSymbolicLink(draft, target);
                if (Native.rename(draft, path) != 0)
                {
                    throw new IOException($"{path} cannot be replaced.");
                }
            });
            return path;
        }
    }

    public string MoveAdvice => $"To move it elsewhere, run 'chattr -i {Shell.Word(store)}' directly before 'mv'";

    /// <summary>Points a disk's path to the placeholder.</summary>
    public void Unlink(string name)
    {
        // A disk that is served over NBD has no link, so detaching it must not depend on a writable directory.
        if (new FileInfo(PathOf(name)).LinkTarget is null && StateProblem is not null)
        {
            return;
        }
        if (!IsForeign(PathOf(name)))
        {
            Link(name, Placeholder.Name);
        }
    }

    /// <summary>Creates a disk's path, unless it exists.</summary>
    public void Offer(string name)
    {
        lock (gate)
        {
            if (new FileInfo(PathOf(name)).LinkTarget is null)
            {
                Link(name, Placeholder.Name);
            }
        }
    }

    /// <summary>Removes the links that are not wanted. Files are never touched.</summary>
    /// <param name="isWanted">Receives the link's name, its UUID, and whether it points to a volume rather than the placeholder.</param>
    public void Prune(Func<string, Guid, bool, bool> isWanted)
    {
        lock (gate)
        {
            foreach (var entry in Entries())
            {
                if (DiskPaths.ParseLink(entry.Name) is var (id, _) && entry.LinkTarget is { } to
                    && !isWanted(entry.Name, id, to != Placeholder.Name))
                {
                    Unsealed(entry.Delete);
                }
            }
        }
    }

    /// <summary>Replaces the placeholder files of earlier releases, seals the directory, and reports the files of other programs.</summary>
    public void Inspect()
    {
        lock (gate)
        {
            var files = Entries().OfType<FileInfo>().Where(file => file is { LinkTarget: null, Name: not (Draft or Placeholder.Name) })
                .ToLookup(IsOurs, file => file.Name);
            files[true].ToList().ForEach(Unlink);
            List<WarningReply> found = [.. files[false].Order().Select(name => new WarningReply(WarningReply.Bad,
                $"{PathOf(name)} is a local file, not a disk of the pool: it is neither shared nor backed up. If a guest uses it, "
                + $"run 'spm guest import GUEST'. {MoveAdvice}"))];
            if (!Seal() && Directory.Exists(store))
            {
                found.Add(new WarningReply(WarningReply.Note, $"{store} cannot be made immutable, so libvirt can create local files there. "
                    + "The node needs CAP_LINUX_IMMUTABLE, and a file system that supports 'chattr +i'"));
            }
            Warnings = found;
        }
    }

    /// <summary>
    /// Clears the immutable flag, so that a stopped node's state directory can be deleted, or used by an earlier release.
    /// </summary>
    public void Stop()
    {
        lock (gate)
        {
            isStopping = true;
            FolderSeal.TrySet(store, isSealed: false);
        }
    }

    static string Direct(string path) => Detour().Replace(path, "");

    static bool IsOurs(FileInfo file) =>
        file.LinkTarget is not null || !file.Exists
        || DiskPaths.ParseLink(file.Name) is (_, IsDisk: true) && Placeholder.IsUnusedImage(file);

    FileSystemInfo[] Entries() => Directory.Exists(store) ? new DirectoryInfo(store).GetFileSystemInfos() : [];

    bool Seal() => !Seals || isStopping || FolderSeal.TrySet(store, isSealed: true);

    void Unsealed(Action change)
    {
        lock (gate)
        {
            FolderSeal.TrySet(store, isSealed: false);
            try
            {
                Explained(change);
            }
            finally
            {
                Seal();
            }
        }
    }

    /// <summary>The kernel's error names a path under <c>/run</c>, although the state directory is the cause.</summary>
    void Explained(Action change)
    {
        try
        {
            change();
        }
        catch (IOException failed) when (StateProblem is { } problem)
        {
            throw new IOException($"the paths of disks cannot be changed: {problem}.", failed);
        }
    }

    public void Create()
    {
        if (Directory.Exists(folder) && Directory.Exists(store))
        {
            return;
        }
        Explained(() => Directory.CreateDirectory(store));
        if (new FileInfo(folder).LinkTarget is null && !Directory.Exists(folder))
        {
            Directory.CreateSymbolicLink(folder, store);
        }
        // QEMU runs as another user.
        foreach (var directory in new[] { store, Path.GetDirectoryName(store)!, Path.GetDirectoryName(folder)! })
        {
            Unsealed(() => SocketGroup.LetThrough(directory));
        }
    }

    [GeneratedRegex(@"/\.\./([0-9a-f-]{36})(?=/)")]
    private static partial Regex Detour();
}
