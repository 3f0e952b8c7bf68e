namespace OvirtSpm.Guests.Records;

/// <summary>H25: a restart that a host has admitted, whether or not it has succeeded.</summary>
/// <param name="Time">By the clock of that host.</param>
/// <param name="Run">The run that it replaces. While that is still the last one, the guest has not begun to run.</param>
sealed record RestartAttempt(DateTimeOffset Time, string Host, Guid? Run = null)
{
    public const int Limit = 3;

    public static readonly TimeSpan Gap = TimeSpan.FromMinutes(2), Period = TimeSpan.FromHours(24);

    /// <summary>Only a start or a host that runs the guest removes old attempts, so this lasts while the guest is down.</summary>
    public static bool AreExhausted(IReadOnlyList<RestartAttempt>? attempts) => attempts?.Count >= Limit;

    /// <summary>A clock that is far ahead does not delay the next attempt.</summary>
    public static bool IsTooSoon(IReadOnlyList<RestartAttempt>? attempts, DateTimeOffset now) =>
        attempts is [.., var last] && (now - last.Time).Duration() < Gap;

    /// <returns>The same list if all attempts still count, and null if none does.</returns>
    public static IReadOnlyList<RestartAttempt>? Recent(IReadOnlyList<RestartAttempt>? attempts, DateTimeOffset now)
    {
        var recent = attempts?.Where(attempt => now - attempt.Time < Period).ToList();
        if (recent is null or [])
        {
            return null;
        }
        return recent.Count == attempts!.Count ? attempts : recent;
    }
}
