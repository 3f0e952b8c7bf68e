namespace OvirtSpm.SpmNode.Composition;

/// <summary>R62: tells a restart of the node from a stop. systemd sends SIGHUP for a restart, and so does a terminal that closes.</summary>
static class RestartSignal
{
    /// <summary>This process is a node that was started without a terminal.</summary>
    public static bool IsExpected { get; private set; }

    /// <param name="first">The settings with which this node starts.</param>
    /// <param name="read">Reads them again, as the next process will.</param>
    /// <returns>Tells a stopping node whether a process follows that will use the same host id.</returns>
    public static Func<bool> Expect(NodeOptions first, Func<NodeOptions> read, Func<bool> hasHungUp)
    {
        IsExpected = !HasTerminal();
        var identity = IdentityOf(() => first);
        var isUnchanged = new Lazy<bool>(() => IdentityOf(read) is { } next && next == identity);
        return () => IsExpected && hasHungUp() && isUnchanged.Value;
    }

    /// <returns>Null if no node would start with the settings.</returns>
    static (string? Name, string State, int HostId, string? Lun)? IdentityOf(Func<NodeOptions> read)
    {
        try
        {
            var options = read();
            return (options.Name, options.State, options.HostId, options.Lun);
        }
        catch (Exception unusable) when (Defects.IsExpected(unusable))
        {
            return null;
        }
    }

    static bool HasTerminal()
    {
        try
        {
            File.OpenHandle("/dev/tty", share: FileShare.ReadWrite).Dispose();
            return true;
        }
        catch (Exception none) when (none is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
