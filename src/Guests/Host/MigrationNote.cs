using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Host;

/// <summary>G13: this host's part in a migration between two nodes. All its nodes read it, and a reboot removes it.</summary>
/// <param name="Domain">The domain whose node has the tunnel.</param>
/// <param name="Peer">The other host's id in that domain.</param>
sealed record MigrationNote(TunnelRequest Migration, bool IsSource, Guid Domain, int Peer)
{
    /// <summary>libvirt had a stored definition of the guest on this host before the migration.</summary>
    public bool WasDefined { get; init; }

    /// <summary>On the source: the guest has writable disks in the pool.</summary>
    public bool HasDisks { get; init; }

    /// <summary>On the source: the paths of its writable files, to which the destination can write without asking.</summary>
    public IReadOnlyList<string> Files { get; init; } = [];

    /// <summary>Their modification times from before libvirt asked the destination to run the guest; null until then.</summary>
    public IReadOnlyList<DateTime>? FileTimes { get; init; }

    /// <summary>On the source: the tunnel has closed, so libvirt cannot complete the migration any more.</summary>
    public bool IsCut { get; init; }

    /// <summary>The node has destroyed this host's copy of the guest.</summary>
    public bool WasKilled { get; init; }

    /// <summary>On the destination: the note is kept only for the source's question.</summary>
    public bool IsSettled { get; init; }

    /// <param name="root">The prefix of libvirt's paths.</param>
    public static List<MigrationNote> ReadAll(string root) => Directory.Exists(FolderOf(root))
        ? [.. Directory.GetFiles(FolderOf(root), "*.migration").Select(TryRead).OfType<MigrationNote>()] : [];

    /// <returns>Null unless the guest has a migration that is not settled yet.</returns>
    public static MigrationNote? FindOpen(string root, Guid? guest) =>
        guest is { } uuid && TryRead(FileOf(root, uuid)) is { IsSettled: false } note ? note : null;

    public MigrationNote Write(string root)
    {
        Directory.CreateDirectory(FolderOf(root));
        FileReplacement.WriteUnflushed(FileOf(root, Migration.Guest), JsonSerializer.Serialize(this, WireJson.Options));
        return this;
    }

    public void Delete(string root) => File.Delete(FileOf(root, Migration.Guest));

    static string FolderOf(string root) => $"{root}/run/libvirt/spm";

    static string FileOf(string root, Guid guest) => $"{FolderOf(root)}/{guest}.migration";

    static MigrationNote? TryRead(string path)
    {
        try
        {
            return JsonSerializer.Deserialize<MigrationNote>(File.ReadAllText(path), WireJson.Options);
        }
        catch (Exception missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }
}
