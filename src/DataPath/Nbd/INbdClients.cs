namespace OvirtSpm.DataPath.Nbd;

/// <summary>R10: QEMU's image lock does not work over NBD, so this decides which of a socket's processes may write.</summary>
/// <remarks>The process id 0 represents all processes that the server cannot see.</remarks>
public interface INbdClients
{
    /// <summary>Called at each connection and disconnection, except while the server is stopping.</summary>
    /// <param name="isReadOnly">The export announces that it is read-only.</param>
    void Changed(IReadOnlyList<int> connected, bool acceptsWrites, bool isReadOnly);

    /// <summary>Whether the process gets a read-only export.</summary>
    bool IsReader(int process);

    /// <summary>Called before each change that the export can accept.</summary>
    /// <returns>False if the process may only read.</returns>
    bool ClaimWriting(int process);
}
