using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume move</c>: moves a volume between domains, through their SPMs or offline as the SPM of both.</summary>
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
    static readonly Option<string> lun =
        new("--lun", "--domain") { Description = "the source domain: its name or, without nodes, its path" };
    static readonly Option<string> toLun = new("--to-lun", "--to-domain")
    {
        Description = "the destination domain: its name or, without nodes, its path",
    };
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<string> speed = LiveOptions.Speed();
    static readonly Option<bool> drop = LiveOptions.Drop();
    static readonly Option<bool> wait = CommonOptions.Wait();
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Create()
    {
        var command = new Command(
            "move", "Move a volume and its parents to another domain. If it is interrupted, repeat the command.")
            { reference, url, toUrl, lun, toLun, speed, drop, sectorSize, wait, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (asJson, volume) = (parsed.GetValue(json), parsed.GetValue(reference)!);
            var ends = Ends(parsed);
            var (from, to) = ends switch
            {
                ({ } here, { } there, null, null) => (here, there),
                (null, null, { } here, { } there) => (here, there),
                _ => throw Refusal.Invalid("use --url and --to-url while nodes are running, or --domain and --to-domain while none is."),
            };
            var moved = await CommandContext.RunAsync("moving", asJson, stop, context =>
            {
                if (ends.Url is null)
                {
                    var source = StorageKinds.Shared(from, parsed.GetValue(sectorSize));
                    var target = StorageKinds.Shared(to, parsed.GetValue(sectorSize));
                    return source.MoveAsync(target, volume, parsed.GetValue(wait), context.Progress, stop);
                }
                // A command that is not routed moves the volume between two pools.
                var pair = new DomainPair(context, from, to)
                {
                    UpdatesLibvirt = DomainRoute.Current is not null, DropsInternalSnapshots = LiveOptions.DropOf(parsed, drop),
                };
                return pair.MoveAsync(volume, LiveOptions.SpeedOf(parsed, speed));
            });
            (from, to) = (DomainRoute.Current?.NameAt(from) ?? from, DomainRoute.Current?.NameAt(to) ?? to);
            Output.Print(asJson, moved, $"moved {moved.Volume}, {SizeText.Format(moved.AllocatedBytes)}, from {from} to {to}");
        });
        return command.In(parsed => new DomainScope.OfVolumes([parsed.GetValue(reference)!], Destination: parsed.GetValue(toLun)));
    }

    /// <summary>If only one of --url and --to-url is given, the other is the default node.</summary>
    static (string? Url, string? ToUrl, string? Lun, string? ToLun) Ends(ParseResult parsed)
    {
        var destination = DomainRoute.Current?.Destination?.Url;
        var (here, there) = (CommandTarget.Of(parsed)?.Url ?? parsed.GetValue(url), destination ?? parsed.GetValue(toUrl));
        var usesNodes = (here ?? there) is not null;
        return (usesNodes ? CommonOptions.UrlOf(here) : null, usesNodes ? CommonOptions.UrlOf(there) : null,
            parsed.Location(lun), destination is null ? parsed.GetValue(toLun) : null);
    }
}
