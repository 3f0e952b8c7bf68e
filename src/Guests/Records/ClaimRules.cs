namespace OvirtSpm.Guests.Records;

/// <summary>H35: how the claims in a guest's record change, and which steps they allow.</summary>
static class ClaimRules
{
    /// <returns>The claims of other attempts that cannot exist beside the wanted one.</returns>
    public static List<GuestClaim> RivalsOf(IReadOnlyList<GuestClaim>? held, GuestClaim wanted) =>
    [
        .. (held ?? []).Where(one => one.Attempt != wanted.Attempt && (one.Copy is null || wanted.Copy is null || one.Copy == wanted.Copy)),
    ];

    /// <returns>The same claims if one of the rivals has come since the caller looked.</returns>
    public static IReadOnlyList<GuestClaim>? Take(IReadOnlyList<GuestClaim>? held, RecordStep.Claim step)
    {
        if (RivalsOf(held, step.Wanted).Exists(rival => !step.Replaces.Contains(rival.Attempt)))
        {
            return held;
        }
        return [.. (held ?? []).Where(one => !step.Replaces.Contains(one.Attempt) && one.Attempt != step.Wanted.Attempt), step.Wanted];
    }

    /// <summary>An unsettled claim stays without its task, so that the next operation ends its steps first.</summary>
    public static IReadOnlyList<GuestClaim>? Release(IReadOnlyList<GuestClaim>? held, RecordStep.Release step)
    {
        var own = (held ?? []).Where(one => one.Attempt == step.Attempt).ToList();
        List<GuestClaim> left = [.. (held ?? []).Except(own), .. own.Where(_ => !step.IsSettled).Select(one => one with { Task = null })];
        return left is [] ? null : left;
    }

    public static bool IsHeld(IReadOnlyList<GuestClaim>? held, Guid attempt) =>
        held?.Any(one => one.Attempt == attempt && one.Task is not null) == true;

    /// <param name="attempt">Null for a step that needs no claim.</param>
    public static void Require(IReadOnlyList<GuestClaim>? held, Guid? attempt, string guest)
    {
        if (attempt is { } own && !IsHeld(held, own))
        {
            throw Refusal.Conflict($"this operation has lost guest '{guest}' to another one, or was cancelled. "
                + $"'spm guest info {Shell.Name(guest)}' shows the guest's state.");
        }
    }

    /// <summary>For a step that would set or lift a block without a claim.</summary>
    public static void RefuseClaimed(IReadOnlyList<GuestClaim>? held, string guest)
    {
        if (held?.FirstOrDefault(one => one.Task is not null) is { } other)
        {
            throw Busy(other, guest);
        }
    }

    public static Refusal Busy(GuestClaim other, string guest) => Refusal.Conflict(
        $"guest '{guest}' is busy, because '{other.Command}' is running on '{other.Host}'. Wait for it with "
        + $"'spm task wait {other.Task}', or end it with 'spm task cancel {other.Task}'.").Because(GuestRequest.Busy);
}
