namespace OvirtSpm.Monitor.Guests;

/// <summary>Port: the source of sessions with one guest, which is its QMP socket or libvirt.</summary>
public interface IGuestMonitor
{
    string Name { get; }

    /// <summary>Why there is no session now. It is not read once a session has been polled.</summary>
    string Trouble { get; }

    /// <summary>Raised when <see cref="Trouble"/> has changed; must not block.</summary>
    event Action? Changed;

    /// <summary>Yields successive sessions until cancelled. The caller may use each one until it requests the next.</summary>
    IAsyncEnumerable<IGuestSession> SessionsAsync(CancellationToken stop);
}
