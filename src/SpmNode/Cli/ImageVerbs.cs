using System.CommandLine;
using System.Text.Json;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Linux;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>
/// <c>spm image …</c>: reads qcow2 images without QEMU. The format is never probed, and backing or data files are never opened.
/// </summary>
static class ImageVerbs
{
    static readonly Argument<string> file = new("file") { Description = "a qcow2 image: a file or a block device" };
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Create() => new("image", "Read qcow2 images without QEMU") { Info(), End(), Check(), Map() };

    static Command Info() => OnFile("info", "Show the header of an image.", async (area, parsed) =>
    {
        var reply = await ImageInfoReply.ReadAsync(area);
        if (parsed.GetValue(json))
        {
            Output.WriteJson(reply);
            return 0;
        }
        Output.WriteTable(["", ""],
        [
            ["virtual size", $"{SizeText.Format(reply.VirtualSizeBytes)} ({reply.VirtualSizeBytes} bytes)"],
            ["file size", SizeText.Format(reply.FileSizeBytes)],
            ["format", $"version {reply.Version}, clusters of {SizeText.Format(reply.ClusterSizeBytes)}, refcounts of {reply.RefcountBits} bits"],
            ["features", string.Join(", ", Features(reply).DefaultIfEmpty("none"))],
            ["backing file", reply.BackingFile is null ? "none"
                : $"{reply.BackingFile} ({reply.BackingFormat ?? "format not specified"}), not opened"],
            ["data file", reply.DataFile is null ? "none" : reply.DataFile + ", not opened"],
            ["snapshots", $"{reply.Snapshots}"],
            .. reply.Bitmaps.Select(bitmap => new[] { "bitmap", $"{bitmap.Name}, granularity {SizeText.Format(bitmap.GranularityBytes)}" }),
            .. reply.Problems.Select(problem => new[] { "problem", problem }),
        ]);
        return 0;
    });

    static Command End()
    {
        var optional = new Argument<string?>("file") { Description = file.Description, Arity = ArgumentArity.ZeroOrOne };
        var lun = CommonOptions.Lun();
        var sectorSize = CommonOptions.SectorSize();
        var volume = new Option<string?>("--volume")
        {
            Description = "UUID, unique UUID prefix, or alias; 'all' (the default) for every cow volume",
        };
        var command = new Command("end", "Show the end offset of the used part of an image: a file, or volumes on a LUN (--domain).")
        {
            optional, lun, volume, sectorSize, json,
        };
        command.SetAction(async parsed => (parsed.GetValue(optional), parsed.Location(lun)) switch
        {
            ({ } path, null) => await OnImageAsync(path, async area =>
            {
                Print(parsed, await Qcow2End.FindAsync(area));
                return 0;
            }),
            (null, { } path) => await EndsAsync(path, parsed.GetValue(sectorSize), parsed.GetValue(volume), parsed.GetValue(json)),
            _ => throw Refusal.Invalid("specify either a file, or --domain and --volume."),
        });
        return command.In(DomainScope.Storage);
    }

    static Command Check() => OnFile("check", "Compare the tables of an image with its reference counts. Writes nothing; "
        + "exit code 1 if the image is corrupt.",
        async (area, parsed) =>
    {
        var report = await Qcow2Check.RunAsync(area);
        if (parsed.GetValue(json))
        {
            Output.WriteJson(report);
        }
        else
        {
            foreach (var finding in report.Findings)
            {
                Console.Out.WriteLine(finding);
            }
            Console.Out.WriteLine(
                $"{report.Corruptions} corruptions, {report.Leaks} leaked clusters; {report.AllocatedClusters} of {report.TotalClusters} clusters are allocated, the image ends at {report.EndOffset}");
        }
        return report.Corruptions == 0 ? 0 : 1;
    });

    static Command Map() => OnFile("map", "List which ranges of the virtual disk are allocated in an image, and at which offsets.",
        async (area, parsed) =>
    {
        var image = await Qcow2Image.OpenAsync(area);
        var (asJson, separator) = (parsed.GetValue(json), "[");
        await foreach (var extent in Qcow2Map.ReadAsync(image))
        {
            Console.Out.WriteLine(asJson
                ? separator + JsonSerializer.Serialize(ImageMapReply.Of(extent, image.Extensions.BackingFile is not null), WireJson.Options)
                : $"{extent.Start,16} {extent.Length,16} {extent.Kind.ToString().ToLowerInvariant(),-11} {extent.Offset}".TrimEnd());
            separator = ",";
        }
        if (asJson)
        {
            Console.Out.WriteLine(separator == "[" ? "[]" : "]");
        }
        return 0;
    });

    static async Task<int> EndsAsync(string path, int? sectorSize, string? volume, bool asJson)
    {
        DomainAddress.RefuseDirectory(path,
            "stores each volume in a file: 'spm volume info' shows its path, and 'spm image end FILE' reads it");
        var ends = await StorageKinds.Find(path, sectorSize).FindImageEndsAsync(volume is null or "all" ? null : volume);
        if (asJson)
        {
            Output.WriteJson(ends);
        }
        else
        {
            var id = VolumeIds.Shorten(ends.Select(end => end.Volume), VolumeIds.AmongSome);
            Output.WriteTable(
                ["VOLUME", "END", "ALLOCATED", "READS", "METHOD", "ACTIVE ON", "ALIAS"],
                ends.Select(end => new[]
                {
                    id(end.Volume), end.EndOffset?.ToString() ?? "–", SizeText.Format(end.AllocatedBytes), $"{end.Reads}", end.Method?.ToString().ToLowerInvariant() ?? "",
                    string.Join(", ", end.ActiveOn), end.Alias ?? "",
                }));
        }
        foreach (var end in ends)
        {
            if (end.Problem is { } problem)
            {
                await Console.Error.WriteLineAsync($"spm: {end.Volume}: {problem}.");
            }
            else if (end.ActiveOn.Count > 0)
            {
                await Console.Error.WriteLineAsync($"spm: {end.Volume} is open on {string.Join(", ", end.ActiveOn)}: QEMU may not have "
                    + "flushed everything yet, so the real end offset can be higher than shown.");
            }
        }
        return ends.Any(end => end.Problem is not null) ? 1 : 0;
    }

    static Command OnFile(string name, string what, Func<IImageFile, ParseResult, Task<int>> act)
    {
        var command = new Command(name, what) { file, json };
        command.SetAction(parsed => OnImageAsync(parsed.GetValue(file)!, area => act(area, parsed)));
        return command;
    }

    static async Task<int> OnImageAsync(string path, Func<IImageFile, Task<int>> act)
    {
        using var area = ImageFile.Open(path);
        try
        {
            return await act(area);
        }
        catch (Qcow2Refused refused)
        {
            throw Refusal.Damaged($"{path}: {refused.Message}. {Advice(refused.Fault)}");
        }
    }

    static void Print(ParseResult parsed, ImageEnd end)
    {
        if (parsed.GetValue(json))
        {
            Output.WriteJson(end);
            return;
        }
        Console.Out.WriteLine($"{end.EndOffset} ({SizeText.Format(end.EndOffset)}), {end.Reads} reads, by {(end.Method == EndMethod.Walk ? "all tables" : "refcounts")}{(end.Dirty ? ", not closed" : "")}");
    }

    static IEnumerable<string> Features(ImageInfoReply reply)
    {
        foreach (var (has, name) in new[]
        {
            (reply.LazyRefcounts, "lazy refcounts"), (reply.ExtendedL2, "extended L2"), (reply.CompressionType != "zlib", reply.CompressionType),
            (reply.Encryption != "none", reply.Encryption), (reply.DataFileRaw, "raw data file"),
        })
        {
            if (has)
            {
                yield return name;
            }
        }
    }

    static string Advice(Qcow2Fault fault) => fault switch
    {
        Qcow2Fault.NotQcow2 => "Specify the format in which it was created.",
        Qcow2Fault.Truncated => "The file is truncated. Copy it again; nothing was changed.",
        Qcow2Fault.UnknownVersion or Qcow2Fault.UnknownFeature => "Use the version of QEMU that created it.",
        _ => "Run 'qemu-img check' on it; nothing was changed.",
    };
}
