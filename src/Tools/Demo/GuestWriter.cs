using System.Diagnostics;
using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Tools.Demo;

/// <summary>Simulates a guest: writes the pattern through QEMU's NBD export, and records latencies and errors.</summary>
sealed class GuestWriter(NbdClient disk, PatternData pattern, WritePlan plan)
{
    readonly Lock gate = new();
    long nextOffset;
    long writtenBytes;
    long errors;
    double slowestMilliseconds;

    /// <summary>The bytes acknowledged to the guest.</summary>
    public long WrittenBytes => Interlocked.Read(ref writtenBytes);

    public long TotalBytes => plan.TotalBytes;

    public long Errors => Interlocked.Read(ref errors);

    public double SlowestMilliseconds
    {
        get { lock (gate) return slowestMilliseconds; }
    }

    /// <summary>A description of the first error.</summary>
    public string? FirstError { get; private set; }

    /// <summary>Stops issuing new writes; those in progress are completed and flushed.</summary>
    public void FinishEarly()
    {
        lock (gate) nextOffset = plan.TotalBytes;
    }

    /// <summary>Writes the initial data, before the node watches the guest.</summary>
    public Task WriteHeadAsync(CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, plan.Depth).Select(_ => WorkAsync(plan.HeadBytes, 0, Task.CompletedTask, stop)));

    /// <param name="unpacedStart">The unpaced writes wait for this task as well as for the paced time.</param>
    public async Task RunAsync(Task unpacedStart, CancellationToken stop)
    {
        var began = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, plan.Depth).Select(_ => WorkAsync(plan.TotalBytes, began, unpacedStart, stop)));
        await CountAsync("flush", () => disk.FlushAsync(stop));
    }

    async Task WorkAsync(long endBytes, long began, Task unpacedStart, CancellationToken stop)
    {
        var buffer = new byte[plan.RequestBytes];
        while (TakeOffset(endBytes) is { } offset)
        {
            pattern.Fill(offset, buffer);
            var early = plan.DueAt(offset) - Stopwatch.GetElapsedTime(began);
            if (early > TimeSpan.Zero)
            {
                await Task.Delay(early, stop);
            }
            if (offset >= plan.PacedBytes)
            {
                await unpacedStart.WaitAsync(stop);
            }
            if (await CountAsync($"write of {buffer.Length} bytes at {offset}", () => disk.WriteAsync(offset, buffer, stop)))
            {
                Interlocked.Add(ref writtenBytes, buffer.Length);
            }
        }
    }

    long? TakeOffset(long endBytes)
    {
        lock (gate)
        {
            if (nextOffset >= endBytes)
            {
                return null;
            }
            nextOffset += plan.RequestBytes;
            return nextOffset - plan.RequestBytes;
        }
    }

    async Task<bool> CountAsync(string what, Func<Task<uint>> request)
    {
        var began = Stopwatch.GetTimestamp();
        string? trouble;
        try
        {
            var error = await request();
            trouble = error == 0 ? null : $"{what}: error {error}";
        }
        catch (IOException gone)
        {
            trouble = $"{what}: {gone.Message}";
        }
        var milliseconds = Stopwatch.GetElapsedTime(began).TotalMilliseconds;
        lock (gate)
        {
            slowestMilliseconds = Math.Max(slowestMilliseconds, milliseconds);
            FirstError ??= trouble;
        }
        if (trouble is not null)
        {
            Interlocked.Increment(ref errors);
        }
        return trouble is null;
    }
}
