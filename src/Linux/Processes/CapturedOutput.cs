using System.Text;

namespace OvirtSpm.Linux.Processes;

/// <summary>What a program says, read while it runs: it would wait for ever for somebody to read it. Only the beginning is kept.</summary>
sealed class CapturedOutput
{
    /// <summary>Something that the program started may have its output open still, and go on for days.</summary>
    static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    readonly StringBuilder text = new();
    readonly Task reading;

    public CapturedOutput(StreamReader output, int mostCharacters = 8192) => reading = ReadAsync(output, mostCharacters);

    /// <summary>Asked when the program has ended.</summary>
    public async Task<string> AllAsync(TimeProvider clock, TimeSpan? patience = null)
    {
        await Task.WhenAny(reading, Task.Delay(patience ?? Patience, clock));
        lock (text)
        {
            return text.ToString().Trim();
        }
    }

    /// <summary>On one line, for a message.</summary>
    public async Task<string> SentenceAsync(TimeProvider clock) =>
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
            // Nobody wants to know any more.
        }
    }
}
