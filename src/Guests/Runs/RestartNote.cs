using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Runs;

/// <summary>H19: tells all nodes of this host that a guest's start is a restart, which libvirt cannot pass to its hook.</summary>
/// <param name="Domain">The domain whose node has written the note. That node removes it, also after a crash.</param>
/// <param name="Run">The run that the restart replaces.</param>
/// <param name="MemoryBytes">H24: counts as used while the note exists.</param>
sealed record RestartNote(Guid Guest, Guid Domain, Guid Run, string Host, long MemoryBytes, bool IsHuge = false)
{
    public static RestartNote? Read(GuestFolder folder, Guid guest) => TryRead(PathOf(folder, guest));

    public static List<RestartNote> All(GuestFolder folder) => Directory.Exists(folder.StartNotes)
        ? [.. Directory.GetFiles(folder.StartNotes, "*.restart").Select(TryRead).OfType<RestartNote>()] : [];

    /// <summary>Whether the record still wants the pool to start the guest in place of this run.</summary>
    public static bool IsWanted(RegisteredGuest guest, Guid run, string host) =>
        WantedGuest.Of(guest) is { IsStartedByPool: true, Down: not DownCause.Unknown } wanted
        && (wanted.Run, wanted.Host) == (run, host);

    public void RequireWanted(RegisteredGuest guest)
    {
        if (!IsWanted(guest, Run, Host) || guest.Valid.Outside is not null)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is not restarted: it was started, stopped or unmarked in the meantime.");
        }
    }

    public void Write(GuestFolder folder) =>
        FileReplacement.WriteUnflushed(PathOf(folder, Guest), JsonSerializer.Serialize(this, WireJson.Options));

    public void Delete(GuestFolder folder) => File.Delete(PathOf(folder, Guest));

    static string PathOf(GuestFolder folder, Guid guest) => $"{folder.StartNotes}/{guest}.restart";

    static RestartNote? TryRead(string path)
    {
        try
        {
            return File.Exists(path) ? JsonSerializer.Deserialize<RestartNote>(File.ReadAllText(path), WireJson.Options) : null;
        }
        catch (Exception gone) when (gone is FileNotFoundException or JsonException)
        {
            return null;
        }
    }
}
