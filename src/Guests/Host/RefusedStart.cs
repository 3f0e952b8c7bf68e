using System.Text.Json;

namespace OvirtSpm.Guests.Host;

/// <summary>Carries the hook's refusal to the node that asked libvirt for the start. libvirt itself passes on only text.</summary>
static class RefusedStart
{
    const string Folder = "/run/libvirt/spm";

    public static void Record(Guid guest, Refusal refusal)
    {
        try
        {
            Directory.CreateDirectory(Folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            var reply = new ErrorReply(refusal.Message, $"{refusal.Code}", refusal.Reason, refusal.Host);
            File.WriteAllBytes(PathOf(guest), JsonSerializer.SerializeToUtf8Bytes(reply, GeneratedJson.Of<ErrorReply>()));
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // The node then reports libvirt's own message.
        }
    }

    /// <returns>The refusal that the hook has recorded since that time; null if there is none.</returns>
    public static ErrorReply? Find(Guid guest, DateTime since)
    {
        try
        {
            return File.GetLastWriteTimeUtc(PathOf(guest)) >= since
                ? JsonSerializer.Deserialize<ErrorReply>(File.ReadAllBytes(PathOf(guest)), WireJson.Options) : null;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or JsonException)
        {
            return null;
        }
    }

    static string PathOf(Guid guest) => $"{Folder}/{guest}.refused";
}
