using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux;

/// <summary>The machine id, which survives reboots and is unique unless the machine was cloned.</summary>
/// <remarks>R30: it is part of the name under which a host id is held, so that two machines are not mistaken for one.</remarks>
public static class MachineId
{
    static readonly string[] SystemPaths = ["/etc/machine-id", "/var/lib/dbus/machine-id"];

    /// <param name="stateDirectory">Where an id is kept for a system that has none (containers, tiny distributions); created if missing.</param>
    /// <exception cref="IOException">Neither the system nor the state directory has a usable id.</exception>
    public static Guid Read(string stateDirectory) => Read(SystemPaths, stateDirectory);

    /// <summary>
    /// For callers without a state directory. If the system has no id, each call returns a new one, so a host id that was left held can be
    /// reacquired only after the full wait for a dead host.
    /// </summary>
    public static Guid ReadOrRandom() => ReadOrRandom(SystemPaths);

    /// <summary>Like <see cref="Read(string)"/>, but stores no id.</summary>
    public static Guid ReadOrRandom(string stateDirectory) => ReadOrRandom([.. SystemPaths, Path.Combine(stateDirectory, "machine-id")]);

    internal static Guid ReadOrRandom(IEnumerable<string> systemPaths) => systemPaths.Select(TryRead).FirstOrDefault(id => id is not null) ?? Guid.NewGuid();

    internal static Guid Read(IEnumerable<string> systemPaths, string stateDirectory)
    {
        foreach (var path in systemPaths)
        {
            if (TryRead(path) is { } id)
            {
                return id;
            }
        }

        var own = Path.Combine(stateDirectory, "machine-id");
        if (TryRead(own) is { } kept)
        {
            return kept;
        }

        // Never replace a corrupt id: under a new name, this machine would not recognize its own lease. Reread it first, because a
        // concurrently starting node may just have created it.
        if (File.Exists(own) && new FileInfo(own).Length > 0)
        {
            return TryRead(own)
                ?? throw new IOException($"{own} does not contain a machine id (32 hexadecimal digits). Restore it, "
                    + "or remove it while no node is running here.");
        }

        return Create(own);
    }

    static Guid Create(string path)
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            var draft = $"{path}.{Guid.NewGuid():N}";
            using (var file = new FileStream(draft, FileMode.Create, FileAccess.Write, FileShare.None))
            {
                file.Write(System.Text.Encoding.ASCII.GetBytes(Guid.NewGuid().ToString("N") + "\n"));
                FileFlush.ToStorage(file);
            }

            // Nodes that start together must agree, so the first id wins and both read it back. Unlike rename, link never replaces.
            var linked = Libc.link(draft, path) == 0;
            File.Delete(draft);
            if (!linked && !File.Exists(path))
            {
                throw new IOException("the file cannot be moved into place.");
            }
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"This system has no /etc/machine-id, and an id cannot be stored in {path}: "
                + $"{problem.Message} Run systemd-machine-id-setup, or make the directory writable.", problem);
        }

        return TryRead(path) ?? throw new IOException($"{path} was written but does not read back as a machine id. Remove it and start again.");
    }

    static Guid? TryRead(string path)
    {
        try
        {
            using var file = new StreamReader(path);
            Span<char> start = stackalloc char[64];
            var text = start[..file.ReadBlock(start)].Trim();
            return Guid.TryParseExact(text, "N", out var id) && id != Guid.Empty ? id : null;
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
