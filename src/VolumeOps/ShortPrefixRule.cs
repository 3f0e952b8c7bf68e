namespace OvirtSpm.VolumeOps;

/// <summary>Keeps a name such as <c>db01</c>, which no disk has, from selecting another disk whose UUID happens to begin with it.</summary>
static class ShortPrefixRule
{
    /// <summary>A longer prefix contains a hyphen.</summary>
    public static bool MayBePrefix(string? typed) =>
        typed?.Trim() is { Length: >= VolumeReference.ShortestPrefix and <= VolumeReference.SafePrefix } word
        && word.All(char.IsAsciiHexDigit);

    /// <param name="onlyReads">The volume is read or copied, and does not change. Only a former name is refused.</param>
    /// <returns>A warning if the word is accepted as a short prefix; otherwise null.</returns>
    /// <exception cref="Refusal">The word is a disk's former name, or a short prefix of a volume that would change.</exception>
    public static async Task<string?> CheckAsync(IStoragePool pool, string? typed, bool onlyReads = false)
    {
        if (await FindByPrefixAsync(pool, typed) is not { } volume)
        {
            return null;
        }
        var (word, rules) = (typed!.Trim(), (await pool.AskAsync(new GetDomainRequest())).Space);
        RefuseFormerName(word, rules);
        if (word.Length == VolumeReference.SafePrefix)
        {
            return null;
        }
        var match = $"no volume has the alias '{word}'; it is a prefix of {volume.Volume}"
            + (volume.Alias is { } alias ? $" ('{alias}')" : "");
        if (onlyReads)
        {
            return $"{match}.";
        }
        throw Refusal.Invalid(
            $"{match}. A change refuses short prefixes: specify the alias, or at least {VolumeReference.SafePrefix} characters.");
    }

    /// <summary>Checks every existing volume that a request names.</summary>
    public static async Task CheckAsync(IStoragePool pool, IPoolRequest request)
    {
        foreach (var reference in RequestTargets.Of(request).Where(MayBePrefix))
        {
            await CheckAsync(pool, reference, await OnlyReadsAsync(pool, request, reference));
        }
    }

    /// <summary>Whether a volume stays as it is when it becomes a parent. In a shared domain, a disk becomes read-only.</summary>
    public static async Task<bool> KeepsParentAsync(IStoragePool pool, string parent) =>
        await FindByPrefixAsync(pool, parent) is null or { Role: "template" }
        || LocalDomain.Is((await pool.AskAsync(new GetDomainRequest())).Kind);

    /// <summary>Call this only for a word that is no volume's alias.</summary>
    public static void RefuseFormerName(string word, SpaceReply rules)
    {
        if (rules.FormerNames?.Contains(word, StringComparer.OrdinalIgnoreCase) == true)
        {
            throw Refusal.NotFound($"no volume has the alias '{word}'. A disk once had that name, so it is not taken as a UUID prefix. "
                + "'spm disk list' shows all disks.");
        }
    }

    /// <returns>Null unless the word selects a volume by the beginning of its UUID.</returns>
    public static async Task<VolumeReply?> FindByPrefixAsync(IStoragePool pool, string? typed)
    {
        if (!MayBePrefix(typed))
        {
            return null;
        }
        try
        {
            var volume = await pool.AskAsync(new GetVolumeRequest(typed!.Trim()));
            return volume.Alias == typed.Trim() ? null : volume;
        }
        catch (Refusal unknown) when (unknown.Code is RefusalCode.NotFound or RefusalCode.Invalid)
        {
            // The request reports an unknown or ambiguous name itself, unless it repeats one that has removed the volume.
            return null;
        }
    }

    static async Task<bool> OnlyReadsAsync(IStoragePool pool, IPoolRequest request, string reference) => request switch
    {
        FetchTemplateRequest => true,
        CreateVolumeRequest asked when reference == asked.Replaces => false,
        CreateVolumeRequest asked when reference == asked.Parent => await KeepsParentAsync(pool, reference),
        CreateVolumeRequest => true,
        _ => false,
    };
}
