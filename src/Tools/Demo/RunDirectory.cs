using System.Security.Cryptography;

namespace OvirtSpm.Tools.Demo;

/// <summary>A run's temporary files: sockets, node state and, without --keep, its data.</summary>
/// <remarks>
/// The directory is created directly in a temporary directory, with a prefix that <see cref="Leftovers"/> searches for. Its <c>owner</c>
/// file identifies the process and the boot. Child processes have its path in the <see cref="Marker"/> environment variable.
/// </remarks>
sealed class RunDirectory : IDisposable
{
    public const string Prefix = "spm-demo-";
    public const string OwnerFile = "owner";

    /// <summary>Where a run mounts its storage, if it does.</summary>
    public const string MountPoint = "san";

    /// <summary>The environment variable that identifies a child's run.</summary>
    public const string Marker = "SPM_DEMO_RUN";

    /// <summary>A node limits socket paths to 103 bytes, and <c>/N/UUID/UUID.sock</c> is appended to this path.</summary>
    const int LongestPath = 22;

    const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    readonly List<string> temporary = [];

    RunDirectory(string path, string data) => (Path, Data) = (path, data);

    /// <summary>The directory for sockets and node state.</summary>
    public string Path { get; }

    /// <summary>The directory for the LUN and the logs.</summary>
    public string Data { get; }

    /// <summary>The possible parent directories of runs, in order of preference.</summary>
    public static IEnumerable<string> Places()
    {
        var chosen = System.IO.Path.TrimEndingDirectorySeparator(System.IO.Path.GetTempPath());
        return new[] { chosen, "/tmp", "/var/tmp" }.Distinct().Where(Directory.Exists);
    }

    /// <param name="keep">The directory in which to keep the data; null uses a temporary one.</param>
    /// <exception cref="Refusal">The directory to keep already holds a LUN, or there is too little space.</exception>
    public static RunDirectory Create(string? keep, long neededBytes)
    {
        if (!OperatingSystem.IsLinux())
        {
            throw Refusal.Unavailable("this command manages processes with Linux-only features: run it on Linux.");
        }
        var name = UnusedName();
        var place = Places().FirstOrDefault(place => place.Length + 1 + name.Length <= LongestPath)
            ?? throw Refusal.Unavailable("no temporary directory has a short enough path: create /tmp, since the paths of Unix sockets are limited.");
        var path = System.IO.Path.Combine(place, name);
        // Even if TMPDIR is too long for sockets, it is still used for the data.
        var run = new RunDirectory(path, keep is null ? System.IO.Path.Combine(Places().First(), name) : System.IO.Path.GetFullPath(keep));
        try
        {
            run.CreateOwned(path);
            if (keep is null && run.Data != path)
            {
                run.CreateOwned(run.Data);
            }
            run.CheckData(neededBytes);
            return run;
        }
        catch
        {
            run.Dispose();
            throw;
        }
    }

    /// <summary>Returns a short path, for sockets and for files that are never kept.</summary>
    public string At(string name) => System.IO.Path.Combine(Path, name);

    public string Log(string name) => System.IO.Path.Combine(Data, name + ".log");

    public void Dispose() => temporary.ForEach(OwnDirectory.RemoveTree);

    static string UnusedName()
    {
        while (true)
        {
            var name = Prefix + Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(3));
            if (!Places().Any(place => Directory.Exists(System.IO.Path.Combine(place, name))))
            {
                return name;
            }
        }
    }

    void CreateOwned(string directory)
    {
        Directory.CreateDirectory(directory, Private);
        temporary.Add(directory);
        File.WriteAllText(System.IO.Path.Combine(directory, OwnerFile), $"{ProcessIdentity.Own} {OwnDirectory.BootId()}\n");
    }

    void CheckData(long neededBytes)
    {
        if (File.Exists(System.IO.Path.Combine(Data, "lun")))
        {
            throw Refusal.Conflict(
                $"{Data} already contains the LUN of an earlier run: remove it or specify another directory with --keep.");
        }
        Directory.CreateDirectory(Data);
        var free = new DriveInfo(Data).AvailableFreeSpace;
        if (free < neededBytes)
        {
            throw Refusal.NoSpace($"{Data} has {free >> 20} MiB free but {neededBytes >> 20} are needed: free up space, "
                + "or set TMPDIR (or --keep) to a directory on a larger file system.");
        }
    }
}
