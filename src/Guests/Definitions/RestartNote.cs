using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Definitions;

/// <summary>H19: tells all nodes of this host that a guest's start is a restart, which libvirt cannot pass to its hook.</summary>
/// <param name="Domain">The domain whose node has written the note. That node removes it, also after a crash.</param>
/// <param name="Run">The run that the restart replaces.</param>
/// <param name="MemoryBytes">H24: counts as used while the note exists.</param>
sealed record RestartNote(Guid Guest, Guid Domain, Guid Run, string Host, long MemoryBytes)
{
    public static RestartNote? Read(GuestFolder folder, Guid guest) => TryRead(PathOf(folder, guest));

    public static List<RestartNote> All(GuestFolder folder) => Directory.Exists(folder.StartNotes)
        ? [.. Directory.GetFiles(folder.StartNotes, "*.restart").Select(TryRead).OfType<RestartNote>()] : [];

    public static bool IsOpen(RegisteredGuest guest, Guid run, string host) =>
        guest.Record is { IsRunning: true } record && (record.Run, record.Host) == (run, host) && RestartMark.IsIn(record);

    public void RequireOpenRun(RegisteredGuest guest)
    {
        if (!IsOpen(guest, Run, Host))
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
