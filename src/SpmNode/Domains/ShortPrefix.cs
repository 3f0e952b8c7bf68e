using System.CommandLine;
using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>Applies <see cref="ShortPrefixRule"/> to the volumes that a command names, before the command turns them into UUIDs.</summary>
/// <remarks>Scripts may rely on short prefixes, so they get a warning. On a terminal, a destructive command asks first.</remarks>
static class ShortPrefix
{
    static readonly string[] destructive = ["delete", "forget", "merge", "collapse", "template", "set", "move", "revert"];

    /// <param name="command">The command, with its domain already chosen.</param>
    /// <exception cref="Refusal">The rule refuses a name, or the user declined.</exception>
    public static async Task CheckAsync(TypedCommand command, DomainScope.OfVolumes scope)
    {
        foreach (var typed in scope.Volumes.Where(ShortPrefixRule.MayBePrefix))
        {
            if (await FindWarningAsync(command, typed.Trim(), scope.OnlyReads || scope.KeepsVolumes) is not { } warning || scope.OnlyReads)
            {
                continue;
            }
            await Console.Error.WriteLineAsync(PlainText.Line($"spm: warning: {warning}"));
            var isDestructive = destructive.Contains(command.Parsed.CommandResult.Command.Name) || command.Has("--force");
            if (isDestructive && !Console.IsInputRedirected && !Console.IsErrorRedirected && !Output.Confirm())
            {
                throw Refusal.Conflict("nothing was changed.");
            }
        }
    }

    /// <summary>Warns of a prefix in the source of a new volume. The SPM decides whether it is accepted.</summary>
    public static async Task WarnAsync(TypedCommand command, string? source)
    {
        if (!ShortPrefixRule.MayBePrefix(source))
        {
            return;
        }
        try
        {
            if (await FindWarningAsync(command, source!.Trim(), onlyReads: true) is { } warning)
            {
                CommandContext.Note($"warning: {warning}");
            }
        }
        catch (Refusal)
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
