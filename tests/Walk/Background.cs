using System.Runtime.ExceptionServices;

namespace OvirtSpm.Walk;

/// <summary>Threads whose first exception ends the walk.</summary>
static class Background
{
    static ExceptionDispatchInfo? first;

    public static Task Start(Action action) => Task.Factory.StartNew(() =>
    {
        try
        {
            action();
        }
        catch (Exception failed)
        {
            Interlocked.CompareExchange(ref first, ExceptionDispatchInfo.Capture(failed), null);
        }
    }, TaskCreationOptions.LongRunning);

    public static void ThrowIfFailed() => first?.Throw();
}
