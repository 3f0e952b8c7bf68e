namespace OvirtSpm.Guests.Definitions;

/// <summary>H33: keeps the record of a guest on this host while a rename has unregistered it, because that may be interrupted.</summary>
static class RenameNote
{
    public static void Write(GuestFolder folder, RegisteredGuest guest) =>
        folder.Write(FileOf(guest.Uuid), Convert.ToBase64String(guest.Record!.Format()));

    /// <returns>The record from before the rename; null if no rename is incomplete.</returns>
    public static GuestRecord? Read(GuestFolder folder, Guid guest) =>
        folder.Read(FileOf(guest)) is { } text ? GuestRecord.Parse(Convert.FromBase64String(text)) : null;

    public static void Delete(GuestFolder folder, Guid guest)
    {
        if (Directory.Exists(folder.Location))
        {
            folder.Delete(FileOf(guest));
        }
    }

    static string FileOf(Guid guest) => $".{guest}.renamed";
}
