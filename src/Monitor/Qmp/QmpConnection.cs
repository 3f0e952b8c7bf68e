using System.Runtime.CompilerServices;

namespace OvirtSpm.Monitor.Qmp;

/// <summary>Keeps a monitor connected: opens a new session whenever one ends, with backoff after failures.</summary>
public sealed class QmpConnection(IQmpTransport transport, QmpLimits limits, BackOff backOff, TimeProvider clock)
{
    /// <summary>Why there is no session, for display; empty while there is one.</summary>
    public string Trouble { get; private set; } = "not connected yet";

    /// <summary>Raised when <see cref="Trouble"/> changed; must not block.</summary>
    public event Action? Changed;

    /// <summary>Yields successive sessions until cancelled. Each one is disposed when the caller requests the next.</summary>
    public async IAsyncEnumerable<QmpSession> SessionsAsync([EnumeratorCancellation] CancellationToken stop)
    {
        var failures = 0;
        while (!stop.IsCancellationRequested)
        {
            if (await TryOpenAsync(stop) is { } session)
            {
                var opened = clock.GetTimestamp();
                await using (session)
                    yield return session;
                // Count a short session as a failure, to avoid a tight loop with a QEMU that greets and then disconnects.
                failures = clock.GetElapsedTime(opened) < backOff.Longest ? failures + 1 : 1;
                Report("the session was closed; reconnecting");
            }
            else
            {
                failures++;
            }
            try
            {
                await Task.Delay(backOff.After(failures), clock, stop);
            }
            catch (OperationCanceledException)
            {
                yield break;
            }
        }
    }

    private async ValueTask<QmpSession?> TryOpenAsync(CancellationToken stop)
    {
        try
        {
            var stream = await transport.ConnectAsync(stop);
            var session = await QmpSession.OpenAsync(stream, limits, clock, stop);
            Report("");
            return session;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return null;
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            Report($"{transport.Name}: {error.Message}");
            return null;
        }
    }

    private void Report(string trouble)
    {
        Trouble = trouble;
        Changed?.Invoke();
    }
}
