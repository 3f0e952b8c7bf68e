namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>The lock that makes one process the owner of a local store.</summary>
sealed class StoreLock : IDisposable
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    readonly FileStream held;
    readonly string owner;

    StoreLock(FileStream held, string owner) => (this.held, this.owner) = (held, owner);

    /// <param name="path">The lock file. The owning node's address is stored next to it, with the suffix <c>.owner</c>.</param>
    /// <param name="place">The domain's address, for messages.</param>
    /// <param name="node">
    /// The address of the node that takes the lock; null for a command, which other processes wait for instead of failing.
    /// </param>
    /// <exception cref="Refusal">A node holds the lock.</exception>
    public static async Task<StoreLock> TakeAsync(string path, string place, string? node, CancellationToken stop)
    {
        var owner = path + ".owner";
        while (true)
        {
            FileStream held;
            try
            {
                held = LockFile.Take(path);
            }
            catch (IOException) when (Directory.Exists(Path.GetDirectoryName(path)))
            {
                if (NodeOf(owner) is { } url)
                {
                    throw Refusal.Conflict(node is null
                        ? $"a node is serving {place}: connect to it with --url {url}, and omit --domain."
                        : $"another node is serving {place} at {url}. Stop that one first.");
                }
                await Task.Delay(PollInterval, stop);
                continue;
            }
            catch (UnauthorizedAccessException refused)
            {
                throw Refusal.Unavailable($"{refused.Message} Run this command as root.");
            }
            File.WriteAllText(owner, node ?? "");
            return new StoreLock(held, owner);
        }
    }

    public void Dispose()
    {
        using (held)
        {
            // Clear the address before unlocking, so that no user is referred to a stopped node. The file is missing if the domain was
            // removed.
            if (File.Exists(owner))
            {
                File.WriteAllText(owner, "");
            }
        }
    }

    static string? NodeOf(string owner)
    {
        try
        {
            return File.ReadAllText(owner) is { Length: > 0 } url ? url : null;
        }
        catch (IOException)
        {
            return null; // the owner file is missing or being written
        }
    }
}
