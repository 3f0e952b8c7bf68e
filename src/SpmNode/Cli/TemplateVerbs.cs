using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm template …</c>: manages the read-only images from which disks are created.</summary>
static class TemplateVerbs
{
    static readonly Option<string> lun = CommonOptions.Lun();
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Argument<string> reference = new("template") { Description = "UUID, unique UUID prefix, or alias" };

    public static Command Create() => new("template", "Read-only images from which disks are created")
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
            Output.Print(parsed.GetValue(json), fetched, $"{fetched.Alias ?? fetched.Volume} is on this host; 'spm disk create NAME "
                + $"--template {Shell.Word(fetched.Alias ?? fetched.Volume)}' creates a disk from it");
        }).ReportsChangeOf(ChangeReports.Volume(reference)),
        Verb("forget", "Remove a template from this host. Volumes created from it are kept.", [reference], async (pool, parsed, _) =>
        {
            var gone = await pool.AskAsync(new ForgetTemplateRequest(parsed.GetValue(reference)!));
            Output.Print(parsed.GetValue(json), gone, $"{gone.Alias ?? gone.Volume} was removed from this host");
        }),
        DiskDeleteVerb.Create(isTemplate: true),
        FullCommands.Create("template serve"),
    };

    /// <summary>Fetches a template with a progress bar. Creating a volume would fetch it too, but without showing progress.</summary>
    public static async Task FetchIfElsewhereAsync(IStoragePool pool, string template, bool asJson, CancellationToken stop)
    {
        if (DomainRoute.Current is { Origin: { } here, Chosen: { } there })
        {
            await CommandContext.RunAsync("copying", asJson, stop, context =>
                new DomainPair(context, here.Url, there.Url).ReplicateAsync(template));
        }
        else if (await pool.AskAsync(new GetVolumeRequest(template)) is { From.Fetched: false } known)
        {
            await TerminalProgress.RunAsync($"fetching {known.Alias ?? known.Volume}", asJson, progress => pool.AskAsync(new FetchTemplateRequest(known.Volume), progress, stop));
        }
    }

    static Command Add()
    {
        var uri = new Argument<string>("uri")
        {
            Description = "an http(s):// address, a path, nbd://HOST/EXPORT, nbd+unix:///EXPORT?socket=PATH, spm://HOST:PORT/VOLUME, "
                + "or a scheme with a handler in /etc/spm/schemes",
        };
        var format = new Option<string>("--format")
        {
            Description = "source format: raw, qcow2, ova, vhd (vpc) or vmdk; tree: a tar archive of a container's root file system. "
                + "For nbd and spm sources the default is raw",
        };
        format.AcceptOnlyFromAmong("raw", "qcow2", "vhd", "vpc", "vmdk", "ova", "tree");
        var alias = new Option<string>("--alias", "--name") { Description = "alias of the template" };
        var uuid = new Option<string>("--uuid")
        {
            Description = "the template's UUID; repeating the command with the same UUID creates only one template",
        };
        var devices = new Option<bool>("--allow-devices") { Description = "for a tree: allow device nodes" };
        var size = new Option<string>("--size") { Description = "for an image that is imported: a virtual size larger than its own" };
        var command = new Command("add", "Add a template. A file or a download is imported now. "
            + "On local storage, a plain file and other sources are copied when they are first needed.")
            { uri, format, ImportOptions.Checksum, ImportOptions.Disk, size, alias, uuid, IfAbsent.Option, devices, lun, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (typed, bytes) = (parsed.GetValue(uri)!, parsed.GetValue(size) is { } given ? Sizes.Parse(given) : 0);
            var asked = new AddTemplateRequest(
                parsed.GetValue(uuid) ?? $"{Guid.NewGuid()}", Full(typed), parsed.GetValue(format) ?? "", parsed.GetValue(alias),
                parsed.GetValue(devices));
            if (await IfAbsent.ReportPresentAsync(
                parsed, asked.Alias, () => OpenReader(parsed), template => IfAbsent.IsTemplate(template, asked.Uri), parsed.GetValue(json)))
            {
                return;
            }
            var context = CommandContext.Create(parsed.GetValue(json), stop);
            var file = FileOf(typed);
            using var image = ImportOptions.Stage(context, parsed, file ?? typed, asked.Format, bytes);
            await RefuseTakenNameAsync(parsed, asked);
            DiskCatalog.WarnOfSnapshotName(context, asked.Alias);
            // A custom http or https handler takes precedence over the built-in download, unless a checksum is given.
            var hasHandler = WebDownload.AddressOf(typed) is { } web && File.Exists($"/etc/spm/schemes/{web.Scheme}")
                && parsed.GetValue(ImportOptions.Checksum) is null;
            var mayRegister = bytes == 0 && (hasHandler || !image.IsNeeded);
            var mayImport = (file is not null || hasHandler) && asked.Format != "tree";
            // Only local storage fetches a source later.
            if (mayRegister && (!mayImport || await IsLocalAsync(parsed)))
            {
                await RegisterAsync(parsed, asked, stop);
                return;
            }
            var (place, node) = CommonOptions.Target(parsed, lun, url);
            var created = asked.Format is "" ? throw Refusal.Invalid("specify the format of the image with --format, e.g. qcow2.")
                : await new TemplateImport(context, place is null ? null : StorageKinds.Find(place), node)
                    .RunAsync(image, asked, bytes, stop);
            VolumeOutput.PrintResult("added template", created, parsed.GetValue(json));
        });
        return command.ReportsChangeOf(ChangeReports.NewVolume(uuid))
            .In(parsed => IfAbsent.NameOf(parsed, parsed.GetValue(alias)) is { } name
                ? new DomainScope.NewVolume(UniqueAlias: name) { IsForHome = true } : DomainScope.Home);
    }

    static IStoragePool OpenReader(ParseResult parsed)
    {
        var (place, node) = CommonOptions.Target(parsed, lun, url);
        return place is null ? TokenClient.OfUser(node!) : StorageKinds.Find(place).OpenReader();
    }

    /// <returns>The path of a source on this host; null for any other source.</returns>
    static string? FileOf(string typed)
    {
        if (!typed.Contains(':', StringComparison.Ordinal) || File.Exists(typed))
        {
            return typed;
        }
        return Uri.TryCreate(typed, UriKind.Absolute, out var address) && address is { IsFile: true, Host: "" } ? address.LocalPath : null;
    }

    static async Task<bool> IsLocalAsync(ParseResult parsed)
    {
        await using var pool = OpenReader(parsed);
        return LocalDomain.Is((await pool.AskAsync(new GetDomainRequest())).Kind);
    }

    static async Task RegisterAsync(ParseResult parsed, AddTemplateRequest asked, CancellationToken stop)
    {
        await using var pool = Open(CommonOptions.Target(parsed, lun, url));
        if (Uri.TryCreate(asked.Uri, UriKind.Absolute, out var address) && address.IsFile)
        {
            await SourceFile.CheckAsync(address.LocalPath, isRaw: asked.Format == "raw", stop);
        }
        VolumeOutput.PrintResult("added template", await pool.AskAsync(asked), parsed.GetValue(json));
    }

    /// <summary>Only on local storage may templates share an alias, which then refers to the newest one.</summary>
    static async Task RefuseTakenNameAsync(ParseResult parsed, AddTemplateRequest asked)
    {
        if (asked.Alias is not { } name)
        {
            return;
        }
        await using var pool = OpenReader(parsed);
        var hasVersions = LocalDomain.Is((await pool.AskAsync(new GetDomainRequest())).Kind);
        var rivals = (await pool.AskAsync(ListVolumesRequest.WithoutSizes)).Where(volume => !hasVersions || volume.Role != "template");
        DiskCatalog.RefuseTakenName(name, asked.Template, rivals,
            advice: "Choose another name. A script that may run again should add --if-absent.");
        await NamesOnHost.RefuseTakenAsync(name, asked.Template);
    }

    static IStoragePool Open((string? Lun, string? Url) target) => target.Lun is null ? TokenClient.OfUser(target.Url!)
        : StorageKinds.Local(target.Lun, "does not support templates by URI: 'spm volume import' imports an image, "
            + "and 'spm volume template' turns it into a template").OpenOffline(wait: false);

    /// <summary>Converts a path to an absolute file URI, because the node may have a different working directory.</summary>
    static string Full(string typed) => typed.Contains(':', StringComparison.Ordinal) && !File.Exists(typed) ? typed
        : $"file://{string.Join('/', Path.GetFullPath(typed).Split('/').Select(Uri.EscapeDataString))}";

    static Command Verb(string name, string what, Argument[] arguments, Func<IStoragePool, ParseResult, CancellationToken, Task> act)
    {
        var command = new Command(name, what);
        foreach (var argument in arguments)
        {
            command.Add(argument);
        }
        foreach (var option in (Option[])[lun, url, json])
        {
            command.Add(option);
        }
        command.SetAction(async (parsed, stop) =>
        {
            var (place, node) = CommonOptions.Target(parsed, lun, url);
            await using var pool = name == "list" && place is not null ? StorageKinds.Find(place).OpenReader() : Open((place, node));
            await act(pool, parsed, stop);
        });
        return command.In(arguments is [] ? _ => DomainScope.All : DomainScope.OfSource(reference, _ => name == "fetch"));
    }
}
