namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>Makes this process the one that changes a store on this host's own disks.</summary>
sealed class StoreLock : IDisposable
{
    static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(20);

    readonly FileStream held;
    readonly string owner;

    StoreLock(FileStream held, string owner) => (this.held, this.owner) = (held, owner);

    /// <param name="path">Of the lock; beside it stands who has it.</param>
    /// <param name="place">The domain, for people.</param>
    /// <param name="node">The address of the node that takes it, for as long as it runs; null for a command, which other commands wait for.</param>
    /// <exception cref="Refusal">A node has it.</exception>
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
                await Task.Delay(LookInterval, stop);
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
            // First, so that nobody is sent to a node that has gone. Of a domain that was removed nothing is left.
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
            return null; // it is being written
        }
    }
}
