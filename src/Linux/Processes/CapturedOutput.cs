using System.Text;

namespace OvirtSpm.Linux.Processes;

/// <summary>Drains a child process's output so that it never blocks on the pipe, and keeps the beginning.</summary>
sealed class CapturedOutput
{
    /// <summary>Limits the wait for end of file, because a descendant may keep the pipe open indefinitely.</summary>
    static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    readonly StringBuilder text = new();
    readonly Task reading;

    public CapturedOutput(StreamReader output, int mostCharacters = 8192) => reading = ReadAsync(output, mostCharacters);

    /// <summary>Returns the captured text. Call it after the process has exited.</summary>
    public async Task<string> AllAsync(TimeProvider clock, TimeSpan? timeout = null)
    {
        await Task.WhenAny(reading, Task.Delay(timeout ?? DrainTimeout, clock));
        lock (text)
        {
            return text.ToString().Trim();
        }
    }

    /// <summary>Joins the first four lines into one, for a message.</summary>
    public async Task<string> SummaryAsync(TimeProvider clock) =>
        string.Join("; ", (await AllAsync(clock)).Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Take(4)).TrimEnd('.');

    async Task ReadAsync(StreamReader output, int mostCharacters)
    {
        var buffer = new char[1024];
        try
        {
            while (await output.ReadAsync(buffer) is > 0 and var count)
            {
                lock (text)
                {
                    text.Append(buffer, 0, Math.Min(count, mostCharacters - text.Length));
                }
            }
        }
        catch (Exception closed) when (closed is IOException or ObjectDisposedException or OperationCanceledException)
        {
            // The stream was closed; keep what has been read.
        }
    }
}
