using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace OvirtSpm.Tools.Bench;

/// <summary>Passes requests on after a delay, in order and on a thread of its own. The runtime's timers are too coarse.</summary>
sealed partial class DelayLine : IDisposable
{
    readonly BlockingCollection<(LunRequest Request, long Added, TimeSpan Delay)> waiting = [];

    public DelayLine(Action<LunRequest> deliver) => new Thread(() => Run(deliver)) { IsBackground = true }.Start();

    public void Add(LunRequest request, TimeSpan delay) => waiting.Add((request, Stopwatch.GetTimestamp(), delay));

    public void Dispose() => waiting.CompleteAdding();

    void Run(Action<LunRequest> deliver)
    {
        foreach (var (request, added, delay) in waiting.GetConsumingEnumerable())
        {
            while (delay - Stopwatch.GetElapsedTime(added) is { TotalMicroseconds: >= 1 } left)
            {
                _ = usleep((uint)left.TotalMicroseconds);
            }
            deliver(request);
        }
    }

    [LibraryImport("libc")]
    private static partial int usleep(uint microseconds);
}
