namespace OvirtSpm.Monitor.Qmp;

/// <summary>Connects to one QEMU's monitor. The stream carries QMP in both directions, and the caller owns it.</summary>
public interface IQmpTransport
{
    /// <summary>Identifies the monitor in messages, for example by its socket path.</summary>
    string Name { get; }

    /// <exception cref="IOException">The connection failed; the message gives the address and the cause.</exception>
    ValueTask<Stream> ConnectAsync(CancellationToken stop);
}
