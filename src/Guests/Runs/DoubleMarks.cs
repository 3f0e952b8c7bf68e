namespace OvirtSpm.Guests.Runs;

/// <summary>The ids of the guests and disks that this host has seen in two domains. A mark counts while a domain is silent.</summary>
/// <param name="folder">The location of the host's <see cref="Store.GuestFolder"/>.</param>
sealed class DoubleMarks(string folder)
{
    public bool Has(Guid id) => File.Exists(PathOf(id));

    public void Add(Guid id)
    {
        Directory.CreateDirectory(folder);
        File.WriteAllBytes(PathOf(id), []);
    }

    /// <summary>Call this once all domains have responded, and only one has the id.</summary>
    public void Remove(Guid id)
    {
        try
        {
            File.Delete(PathOf(id));
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            // There are no marks, or the user is not root. A mark that stays only makes the next check stricter.
        }
    }

    string PathOf(Guid id) => Path.Combine(folder, $".{id}.double");
}
