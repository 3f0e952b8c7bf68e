namespace OvirtSpm.Monitor.Guests;

/// <summary>One block node as <c>query-named-block-nodes</c> prints it.</summary>
/// <param name="NodeName">QEMU's name for the node. It has at most 31 characters, which is too few for a UUID.</param>
/// <param name="FileName">For NBD on a Unix socket <c>nbd+unix:///export?socket=/path</c>, or <c>json:{…}</c> with options
/// an address cannot express. A format node repeats the name of the node under it.</param>
/// <param name="WriteThresholdBytes">The write threshold; 0 if none is set or it has fired, and null if it is unknown.</param>
public sealed record NodeDescription(string NodeName, string Driver, string FileName, bool ReadOnly, long? WriteThresholdBytes)
{
    /// <summary>
    /// Describes the protocol node under a guest device. <c>query-block</c> reports only its file, so the driver is inferred.
    /// </summary>
    public static NodeDescription UnderDevice(string nodeName, string fileName, bool readOnly)
    {
        var file = NbdAddress.Innermost(fileName);
        var driver = NbdAddress.SocketPath(file) is not null ? "nbd" : file.StartsWith("/dev/", StringComparison.Ordinal) ? "host_device" : file.StartsWith('/') ? "file" : "";
        return new(nodeName, driver, file, readOnly, null);
    }

    /// <summary>Path of the Unix socket if this node is an NBD client on one; null for every other node.</summary>
    public string? NbdSocketPath => Driver == "nbd" ? NbdAddress.SocketPath(FileName) : null;

    /// <summary>Path of the block device if this node has one open; null for every other node.</summary>
    public string? DevicePath => Driver == "host_device" ? FileName : null;

    /// <summary>Path of the file if this node has one open; null for every other node.</summary>
    public string? FilePath => Driver == "file" ? FileName : null;

    /// <summary>The socket, block device or file that this node has open; null for every other node.</summary>
    public string? OpenPath => NbdSocketPath ?? DevicePath ?? FilePath;
}
