using OvirtSpm.Formats.Volume;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Protects destructive commands from a name such as <c>db01</c> that matches no alias but happens to be a UUID prefix.</summary>
/// <remarks>
/// Scripts may rely on short prefixes, so confirmation is required only on a terminal. A domain rule can refuse them altogether.
/// </remarks>
static class ShortPrefix
{
    /// <param name="open">Opens the pool for reading; called only for what could be a short prefix.</param>
    /// <exception cref="Refusal">The domain refuses short prefixes, or the user declined.</exception>
    public static async Task CheckAsync(string typed, Func<IStoragePool> open)
    {
        typed = typed.Trim();
        if (typed.Length is < VolumeReference.ShortestPrefix or >= VolumeReference.SafePrefix || !typed.All(char.IsAsciiHexDigit))
        {
            return;
        }
        await using var pool = open();
        if (await FindAsync(pool, typed) is not { } volume || volume.Alias == typed)
        {
            return;
        }
        var match = $"no volume has the alias '{typed}'; it is a prefix of {volume.Volume}"
            + (volume.Alias is { } alias ? $" ('{alias}')" : "");
        if ((await pool.AskAsync(new GetDomainRequest())).Space.RefusesShortPrefixes == true)
        {
            throw Refusal.Invalid(
                $"{match}. This domain refuses short prefixes: specify the alias, or at least {VolumeReference.SafePrefix} characters.");
        }
        if (!Console.IsInputRedirected && !Console.IsErrorRedirected)
        {
            await Console.Error.WriteLineAsync(PlainText.Line($"spm: {match}."));
            if (!Output.Confirm())
            {
                throw Refusal.Conflict("nothing was changed.");
            }
        }
    }

    static async Task<VolumeReply?> FindAsync(IStoragePool pool, string typed)
    {
        try
        {
            return await pool.AskAsync(new GetVolumeRequest(typed));
        }
        catch (Refusal gone) when (gone.Code == RefusalCode.NotFound)
        {
            // Leave an unknown volume to the command, which may be repeating a request that has already removed it.
            return null;
        }
    }
}
