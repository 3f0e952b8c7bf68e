namespace OvirtSpm.Storage.Block.Power;

/// <summary>A host's power switch that has just answered. Its actions throw a <see cref="Refusal"/> unless they are confirmed.</summary>
/// <param name="WasOff">Whether it reported that the host has no power.</param>
/// <param name="OffAsync">Returns when no write of the host's current boot can be issued any more.</param>
/// <param name="OnAsync">Restores the power that it had found on. It is not called if <paramref name="WasOff"/>.</param>
sealed record HostSwitch(bool WasOff, Func<Task> OffAsync, Func<Task> OnAsync)
{
    /// <summary>Why a further fence level is used, for the event log; null for the first.</summary>
    public string? Detour { get; init; }
}
