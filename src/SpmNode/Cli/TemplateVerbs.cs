using System.CommandLine;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm template …</c>: images that live elsewhere, of which a host makes its machines.</summary>
static class TemplateVerbs
{
    static readonly Option<string> lun = CommonOptions.Lun();
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Argument<string> reference = new("template") { Description = "UUID, unique UUID prefix, or alias" };

    public static Command Create() => new("template", "Externally stored images, for domains on local storage")
    {
        Add(),
        Verb("list", "List the templates of a domain.", [], async (pool, parsed, _) =>
        {
            var templates = (await pool.AskAsync(new ListVolumesRequest())).Where(volume => volume.Role == "template").ToList();
            if (parsed.GetValue(json))
            {
                Output.WriteJson(templates);
                return;
            }
            var id = VolumeIds.Shorten(templates.Select(template => template.Volume), VolumeIds.AmongAll);
            Output.WriteTable(["TEMPLATE", "STATE", "FORMAT", "SIZE", "SOURCE", "ALIAS"], templates.Select(template => new[]
            {
                id(template.Volume), template.State, template.From?.Format ?? template.Format, template.State == "ready" ? SizeText.Format(template.Format == "tree" ? template.AllocatedBytes : template.VirtualSizeBytes) : "",
                template.From?.Uri ?? "a volume", template.Alias ?? "",
            }));
        }),
        Verb("fetch", "Copy a template to this host now, instead of when the first volume is created from it.",
            [reference], async (pool, parsed, stop) =>
        {
            var fetched = await TerminalProgress.RunAsync("fetching", parsed.GetValue(json), progress => pool.AskAsync(new FetchTemplateRequest(parsed.GetValue(reference)!), progress, stop));
            Output.Say(parsed.GetValue(json), fetched, $"{fetched.Alias ?? fetched.Volume} is on this host; 'spm volume create "
                + $"--parent {fetched.Alias ?? fetched.Volume}' creates a volume from it");
        }),
        Verb("forget", "Remove a template from this host. Volumes created from it are kept.", [reference], async (pool, parsed, _) =>
        {
            var gone = await pool.AskAsync(new ForgetTemplateRequest(parsed.GetValue(reference)!));
            Output.Say(parsed.GetValue(json), gone, $"{gone.Alias ?? gone.Volume} was removed from this host");
        }),
        StorageKinds.Command("template serve"),
    };

    /// <summary>The creation of a volume would fetch it, too, but in silence.</summary>
    public static async Task FetchIfElsewhereAsync(IStoragePool pool, string template, bool asJson, CancellationToken stop)
    {
        if (await pool.AskAsync(new GetVolumeRequest(template)) is { From.Fetched: false } known)
        {
            await TerminalProgress.RunAsync($"fetching {known.Alias ?? known.Volume}", asJson, progress => pool.AskAsync(new FetchTemplateRequest(known.Volume), progress, stop));
        }
    }

    static Command Add()
    {
        var uri = new Argument<string>("uri")
        {
            Description = "a path, nbd://HOST/EXPORT, nbd+unix:///EXPORT?socket=PATH, spm://HOST:PORT/VOLUME, "
                + "or a scheme with a handler in /etc/spm/schemes",
        };
        var format = new Option<string>("--format")
        {
            Description = "source format: raw, qcow2, vhd (vpc) or vmdk; tree: a tar archive of a container's root file system. For nbd "
                + "and spm sources the default is raw",
        };
        format.AcceptOnlyFromAmong("raw", "qcow2", "vhd", "vpc", "vmdk", "tree");
        var alias = new Option<string>("--alias", "--name") { Description = "alias of the template" };
        var uuid = new Option<string>("--uuid")
        {
            Description = "the template's UUID; repeating the command with the same UUID creates only one template",
        };
        var devices = new Option<bool>("--allow-devices") { Description = "for a tree: allow device nodes" };
        return Verb("add", "Register an image as a template for new volumes. It is copied once, when it is first needed.",
            [uri], async (pool, parsed, stop) =>
        {
            var source = Full(parsed.GetValue(uri)!);
            if (Uri.TryCreate(source, UriKind.Absolute, out var address) && address.IsFile)
            {
                await SourceFile.CheckAsync(address.LocalPath, isRaw: parsed.GetValue(format) == "raw", stop);
            }
            var made = await pool.AskAsync(new AddTemplateRequest(
                parsed.GetValue(uuid) ?? $"{Guid.NewGuid()}", source, parsed.GetValue(format) ?? "", parsed.GetValue(alias),
                parsed.GetValue(devices)));
            VolumeOutput.PrintOne(made, parsed.GetValue(json));
            var namesakes = await Task.WhenAll((made.Namesakes ?? []).Select(other => pool.AskAsync(new GetVolumeRequest(other))));
            // Among templates the newest one has the name.
            if (Array.Exists(namesakes, other => other.Role != "template"))
            {
                VolumeOutput.WarnOfNamesakes(made);
            }
        }, format, alias, uuid, devices);
    }

    /// <summary>A node may run in another directory.</summary>
    static string Full(string typed) => typed.Contains(':', StringComparison.Ordinal) && !File.Exists(typed) ? typed
        : $"file://{string.Join('/', Path.GetFullPath(typed).Split('/').Select(Uri.EscapeDataString))}";

    static Command Verb(string name, string what, Argument[] arguments, Func<IStoragePool, ParseResult, CancellationToken, Task> act, params Option[] more)
    {
        var command = new Command(name, what);
        foreach (var argument in arguments)
        {
            command.Add(argument);
        }
        foreach (var option in more.Concat([lun, url, json]))
        {
            command.Add(option);
        }
        command.SetAction(async (parsed, stop) =>
        {
            var (place, node) = CommonOptions.Target(parsed, lun, url);
            await using IStoragePool pool = place is null ? TokenClient.OfUser(node!) : StorageKinds.Local(place,
                "does not support templates by URI: 'spm volume import' imports an image, "
                + "and 'spm volume template' turns it into a template").OpenOffline(wait: false);
            if (name == "forget")
            {
                await ShortPrefix.CheckAsync(
                    parsed.GetValue(reference)!, () => place is null ? TokenClient.OfUser(node!) : StorageKinds.Find(place).OpenReader());
            }
            await act(pool, parsed, stop);
        });
        return command;
    }
}
