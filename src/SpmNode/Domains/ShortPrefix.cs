using System.CommandLine;
using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>Applies <see cref="ShortPrefixRule"/> to the volumes that a command names, before the command turns them into UUIDs.</summary>
static class ShortPrefix
{
    /// <param name="command">The command, with its domain already chosen.</param>
    /// <exception cref="Refusal">The rule refuses a name.</exception>
    public static async Task CheckAsync(TypedCommand command, DomainScope.OfVolumes scope)
    {
        foreach (var typed in scope.Volumes.Where(ShortPrefixRule.MayBePrefix))
        {
            if (await FindWarningAsync(command, typed.Trim(), scope.OnlyReads || scope.KeepsVolumes) is { } warning && !scope.OnlyReads)
            {
                await Console.Error.WriteLineAsync(PlainText.Line($"spm: warning: {warning}"));
            }
        }
    }

    /// <summary>Checks the parent or the source of a new volume.</summary>
    public static async Task CheckAsync(TypedCommand command, DomainScope.NewVolume scope)
    {
        if ((scope.Parent ?? scope.Source)?.Trim() is not { } word || !ShortPrefixRule.MayBePrefix(word))
        {
            return;
        }
        try
        {
            await using var pool = Open(command.Parsed);
            var onlyReads = scope.Parent is null || await ShortPrefixRule.KeepsParentAsync(pool, word);
            if (await FindWarningAsync(command, word, onlyReads) is { } warning)
            {
                CommandContext.Note($"warning: {warning}");
            }
        }
        catch (Refusal other) when (other.Code is not (RefusalCode.Invalid or RefusalCode.NotFound))
        {
            // The creation reports its own errors.
        }
    }

    static async Task<string?> FindWarningAsync(TypedCommand command, string word, bool onlyReads)
    {
        await using var pool = Open(command.Parsed);
        try
        {
            if (DomainRoute.Current is { All.Count: > 1 } route && await ShortPrefixRule.FindByPrefixAsync(pool, word) is not null)
            {
                // The disk that had this name may have been in another domain than the one with the matching UUID.
                var domains = await DomainQuery.AskAsync(TokenClient.OfUser, route.All, node => node.AskAsync(new GetDomainRequest()));
                foreach (var domain in domains.Select(answer => answer.Value).OfType<DomainReply>())
                {
                    ShortPrefixRule.RefuseFormerName(word, domain.Space);
                }
            }
            return await ShortPrefixRule.CheckAsync(pool, word, onlyReads);
        }
        catch (Refusal former) when (former.Code == RefusalCode.NotFound && command.Has("--request"))
        {
            // R24: the command may repeat the request that has deleted the disk with this name, which only the SPM knows.
            return null;
        }
    }

    static IStoragePool Open(ParseResult parsed)
    {
        Option<T>? Find<T>(string name) => TypedCommand.OptionOf(parsed.CommandResult.Command, name) as Option<T>;
        if (Find<string>("--lun") is { } lun && parsed.Location(lun) is { } location)
        {
            return StorageKinds.Find(location, Find<int?>("--sector-size") is { } size ? parsed.GetValue(size) : null).OpenReader();
        }
        return CommonOptions.NodeAt(parsed, Find<string>("--url")!);
    }
}
