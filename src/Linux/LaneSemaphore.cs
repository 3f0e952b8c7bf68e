using System.Diagnostics;

namespace OvirtSpm.Linux;

/// <summary>Counts a lane's requests for its threads. They spin before they sleep only while requests follow each other closely.</summary>
/// <remarks><see cref="SemaphoreSlim"/> always spins, which took a sixth of an idle node's CPU time.</remarks>
sealed class LaneSemaphore
{
    const int Spins = 140, BusyStreak = 4;

    static readonly TimeSpan Gap = TimeSpan.FromMilliseconds(5);

    readonly object gate = new();
    int count, streak;
    long releasedAt;

    public void Release()
    {
        var now = Stopwatch.GetTimestamp();
        lock (gate)
        {
            streak = Stopwatch.GetElapsedTime(releasedAt, now) < Gap ? Math.Min(streak + 1, BusyStreak) : 0;
            releasedAt = now;
            count++;
            System.Threading.Monitor.Pulse(gate);
        }
    }

    public void Wait()
    {
        var spinner = default(SpinWait);
        while (Volatile.Read(ref streak) == BusyStreak && Volatile.Read(ref count) == 0 && spinner.Count < Spins)
        {
            spinner.SpinOnce(sleep1Threshold: -1);
        }
        lock (gate)
        {
            while (count == 0)
            {
                System.Threading.Monitor.Wait(gate);
            }
            count--;
        }
    }
}
