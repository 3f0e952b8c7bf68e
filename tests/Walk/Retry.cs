using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;

namespace OvirtSpm.Walk;

/// <summary>A failed command or an unmet condition. It becomes a fault only if it outlasts the <see cref="Walker"/>'s patience.</summary>
sealed class Retry(string message) : Exception(message)
{
    static readonly ConcurrentDictionary<object, string> pending = [];

    public static string Pending => string.Join('\n', pending.Values);

    public static void Unless([DoesNotReturnIf(false)] bool holds, string message)
    {
        if (!holds)
        {
            throw new Retry(message);
        }
    }

    public static void Run(string goal, Action attempt)
    {
        var key = new object();
        pending[key] = goal;
        for (var delayMilliseconds = 100; Try(attempt) is { } failed; delayMilliseconds = Math.Min(delayMilliseconds * 2, 3000))
        {
            if (pending[key] != $"{goal}: {failed.Message}")
            {
                Transcript.Add($"# waiting: {pending[key] = $"{goal}: {failed.Message}"}");
            }
            Thread.Sleep(delayMilliseconds);
        }
        pending.TryRemove(key, out _);
    }

    /// <summary>Polls a condition that is cheap to test.</summary>
    public static void Until(string goal, Func<bool> holds) => Run(goal, () =>
    {
        while (!holds())
        {
            Thread.Sleep(20);
        }
    });

    /// <returns>Null on success.</returns>
    public static Retry? Try(Action attempt)
    {
        try
        {
            attempt();
            return null;
        }
        catch (Retry failed)
        {
            return failed;
        }
    }
}
