using System.CommandLine;
using OvirtSpm.Api.Http;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume move</c>: from one domain to another, by the SPMs of both or as the SPM of both.</summary>
static class MoveVerb
{
    static readonly Argument<string> reference = new("volume")
    {
        Description = "UUID, unique UUID prefix, or alias; its parents move with it",
    };
    static readonly Option<string> url = new("--url")
    {
        Description = "a node of the source pool; defaults to SPM_URL, then to this host's node",
    };
    static readonly Option<string> toUrl = new("--to-url") { Description = "a node of the destination pool; the same node by default" };
    static readonly Option<string> lun = new("--lun", "--domain") { Description = "without nodes: LUN or directory of the source domain" };
    static readonly Option<string> toLun = new("--to-lun", "--to-domain")
    {
        Description = "without nodes: LUN or directory of the destination domain",
    };
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<string> speed = RunningGuest.Speed();
    static readonly Option<bool> wait = CommonOptions.Wait();
    static readonly Option<bool> json = CommonOptions.Json();

    const string Mover = "mover";

    public static Command Create()
    {
        var command = new Command(
            "move", "Move a volume and its parents to another domain. If it is interrupted, repeat the command.") { reference, url, toUrl, lun, toLun, speed, sectorSize, wait, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (asJson, volume) = (parsed.GetValue(json), parsed.GetValue(reference)!);
            var (from, to, run) = Ends(parsed) switch
            {
                ({ } here, { } there, null, null) => (here, there, (Func<IProgress<double>, Task<VolumeReply>>)(progress => MoveAsync(here, there, volume, progress, stop))),
                (null, null, { } here, { } there) =>
                    (here, there, progress => StorageKinds.Shared(here, parsed.GetValue(sectorSize)).MoveAsync(
                    StorageKinds.Shared(there, parsed.GetValue(sectorSize)), volume, parsed.GetValue(wait), progress, stop)),
                _ => throw Refusal.Invalid("use --url and --to-url while nodes are running, or --lun and --to-lun while none is."),
            };
            await ShortPrefix.CheckAsync(volume, () => StorageKinds.OpenPool(parsed, (Ends(parsed).Lun, Ends(parsed).Url), sectorSize));
            var moved = await RunningGuest.TryChangeAsync(Ends(parsed).Url, new GuestWork.Move(to, RunningGuest.SpeedOf(parsed, speed)) { Disks = [volume] }, asJson, stop)
                ?? await TerminalProgress.RunAsync("moving", asJson, run);
            Output.Say(asJson, moved, $"moved {moved.Volume}, {SizeText.Format(moved.AllocatedBytes)}, from {from} to {to}");
        });
        return command;
    }

    /// <summary>Of two nodes one may be left out: it is the usual one, as for every command.</summary>
    static (string? Url, string? ToUrl, string? Lun, string? ToLun) Ends(ParseResult parsed)
    {
        var isAsked = parsed.GetValue(url) is not null || parsed.GetValue(toUrl) is not null;
        return (isAsked ? CommonOptions.UrlOf(parsed, url) : null, isAsked ? CommonOptions.UrlOf(parsed, toUrl) : null, parsed.GetValue(lun), parsed.GetValue(toLun));
    }

    static async Task<VolumeReply> MoveAsync(string from, string to, string volume, IProgress<double> progress, CancellationToken stop)
    {
        await using var source = TokenClient.OfUser(from);
        // As the hosts know it: what this host calls it may be another machine to the one that does the work.
        var spm = (await source.StatusAsync()).LeaderUrl is { Length: > 0 } known
            ? known : throw Refusal.Unavailable($"the pool of {from} currently has no SPM. Try again in a few seconds.");
        await using var target = TokenClient.OfUser(to);
        // Whoever listens between here and there must not get it.
        var (name, token) = target.IsPlain && !ThisHost.IsHere(target.Address) ? ("", null) : await AllowAsync(source);
        var isOver = true;
        try
        {
            return await target.AskAsync(new ArrivalRequest(spm, volume, new RequestIds(0, Guid.NewGuid()).Next(), token), progress, stop);
        }
        catch (Exception unknown) when (unknown is not (Refusal { Silence: null } or OperationCanceledException))
        {
            // It may go on without us, and needs the token.
            isOver = false;
            throw;
        }
        finally
        {
            if (token is not null && isOver)
            {
                await ForbidAsync(source, name);
            }
        }
    }

    static async Task ForbidAsync(NodeClient source, string name)
    {
        try
        {
            await source.AskAsync(new RemoveGrantRequest(name, Mover));
        }
        catch (Refusal)
        {
            // It ends by itself, and the volume has moved.
        }
    }

    /// <summary>For as long as the largest disk may take: the other pool may ask this one for volumes.</summary>
    /// <returns>Without a token when nodes of the source know none: they are older, and answer everybody or only their own host.</returns>
    static async Task<(string Name, string? Token)> AllowAsync(NodeClient source)
    {
        var (name, secret) = ($"move-{Guid.NewGuid():N}"[..13], AccessToken.NewSecret());
        try
        {
            var grant = await source.AskAsync(new AddGrantRequest(name, Mover, AccessToken.HashOf(secret), DateTimeOffset.UtcNow + PoolRoutes.LongestMove));
            return (name, grant.Pin is { } pin ? new AccessToken(pin, grant.Number, secret).Reveal() : null);
        }
        catch (Refusal old) when (old.IsUnknownThere)
        {
            return (name, null);
        }
    }
}
