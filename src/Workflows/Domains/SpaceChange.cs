namespace OvirtSpm.Workflows.Domains;

/// <summary>Changes a pool's rules, and detects an SPM of an earlier release.</summary>
/// <remarks>Such an SPM ignores the rules that it does not know, and refuses a request that contains only those as empty.</remarks>
static class SpaceChange
{
    public static async Task<SpaceReply> RunAsync(IStoragePool pool, SpaceRequest request)
    {
        SpaceReply space;
        try
        {
            space = await pool.AskAsync(request);
        }
        catch (Refusal refused) when (refused.Code == RefusalCode.Invalid && HasOnlyLaterRules(request))
        {
            space = (await pool.AskAsync(new GetDomainRequest())).Space;
            if (space.State is not null && KnowsAll(space, request))
            {
                throw;
            }
            throw await RefusalAsync(pool, request);
        }
        return KnowsAll(space, request) ? space : throw await RefusalAsync(pool, request);
    }

    static bool HasOnlyLaterRules(SpaceRequest request) =>
        request != new SpaceRequest() && request is { OvercommitPercent: null, ReservePercent: null, ReserveMib: null, WarnPercent: null };

    /// <summary>An SPM reports the value of each rule that it knows.</summary>
    static bool KnowsAll(SpaceReply space, SpaceRequest request)
    {
        if (request.Subclusters is not null && space.Subclusters is null)
        {
            return false;
        }
        return space.State is not null || request is { Takeover: not "quick", State: null, Discard: null, MaxDiskBytes: null };
    }

    static Task<Refusal> RefusalAsync(IStoragePool pool, SpaceRequest request) =>
        EarlierSpm.RefusalAsync(pool, request.Takeover is null ? "does not have this rule" : "has no quick takeover");
}
