namespace OvirtSpm.SpmNode.Cli;

/// <summary>Prints volumes as tables or as JSON.</summary>
static class VolumeOutput
{
    static string[][] GrowthRows(GrowthReply growth) =>
    [
        ["watermark", $"{Exactly(growth.WatermarkBytes)} = max({growth.Factor} × {SizeText.Format((long)growth.BytesPerSecond)}/s × "
            + $"{growth.LatencySeconds * 1000:0.#} ms = {SizeText.Format(growth.AwaitedBytes)}, "
            + (growth.HeadroomBytes > 0 ? $"headroom {SizeText.Format(growth.HeadroomBytes)}, " : "")
            + $"at least {SizeText.Format(growth.MinimumWatermarkBytes)})"],
        ["chunk", $"{Exactly(growth.ChunkBytes)} = max({SizeText.Format((long)growth.BytesPerSecond)}/s × {growth.SpanSeconds:0.#} s = "
            + $"{SizeText.Format(growth.LastingBytes)}, at least {SizeText.Format(growth.MinimumChunkBytes)}, the watermark"
            + (growth.HeadroomBytes > 0 ? " without headroom), " : "), ")
            + $"at most {SizeText.Format(growth.MaximumChunkBytes)}, whole extents"],
        ["", growth.Source],
    ];

    static string Exactly(long bytes) => $"{SizeText.Format(bytes)} ({bytes} bytes)";

    public static void Print(IReadOnlyList<VolumeReply> volumes, bool asJson)
    {
        if (asJson)
        {
            Output.WriteJson(volumes);
            return;
        }
        var id = VolumeIds.Shorten(volumes.Select(volume => volume.Volume), VolumeIds.AmongAll);
        // The alias is the last column, so that a long one does not widen every row.
        Output.WriteTable(
            ["VOLUME", "ROLE", "PARENT", "FORMAT", "VIRTUAL", "ALLOCATED", "STATE", "ACTIVE ON", "ALIAS"],
            volumes.Select(v => new[]
            {
                id(v.Volume), v.Role, v.Parent is { } parent ? id(parent) : "", v.Format,
                SizeText.Format(v.VirtualSizeBytes), SizeText.Format(v.AllocatedBytes), v.State,
                string.Join(", ", DiskSummary.HostsOf(v)), v.Alias ?? "",
            }));
        foreach (var volume in volumes.Where(v => v.Problems.Count > 0))
        {
            foreach (var problem in volume.Problems)
            {
                Console.Error.WriteLine($"spm: {volume.Volume}: {problem}");
            }
        }
    }

    /// <summary>Warns if other volumes have the same alias, because commands refuse an ambiguous one.</summary>
    public static void WarnOfNamesakes(VolumeReply volume)
    {
        if (volume.Namesakes is { Count: > 0 } others)
        {
            Console.Error.WriteLine(
                $"spm: warning: {(others.Count == 1 ? "another volume is" : $"{others.Count} other volumes are")} also named "
                + $"'{volume.Alias}': {string.Join(", ", others.Take(10))}{(others.Count > 10 ? " …" : "")}. Refer to each by its UUID, or "
                + "rename one with 'spm volume rename'.");
        }
    }

    /// <summary>Prints the result of an import or a restore in one line. A script also gets the rows of the volume.</summary>
    /// <param name="done">The start of the sentence, such as "imported".</param>
    public static void PrintResult(string done, VolumeReply volume, bool asJson)
    {
        var name = volume.Alias is { } alias ? $"'{alias}' (volume {volume.Volume})" : $"volume {volume.Volume}";
        var sizes = $"{SizeText.Format(volume.VirtualSizeBytes)}, using {SizeText.Format(volume.AllocatedBytes)}";
        if (volume.Format == "tree")
        {
            sizes = SizeText.Format(volume.AllocatedBytes);
        }
        var facts = volume.From is { Fetched: false } origin ? $"it is copied from {origin.Uri} when it is first needed" : sizes;
        Output.Print(asJson, volume, PlainText.Line($"{done} {name}: {facts}"));
        if (!asJson && Console.IsOutputRedirected)
        {
            PrintOne(volume, asJson: false);
        }
    }

    /// <summary>Scripts still get the volume's rows.</summary>
    public static void PrintDeactivated(VolumeReply volume, bool asJson)
    {
        if (asJson || Console.IsOutputRedirected)
        {
            PrintOne(volume, asJson);
            return;
        }
        Console.Out.WriteLine(PlainText.Line($"deactivated '{volume.Alias ?? volume.Volume}'"));
    }

    public static void PrintOne(VolumeReply volume, bool asJson)
    {
        if (asJson)
        {
            Output.WriteJson(volume);
            return;
        }
        Output.WriteTable(["", ""],
        [
            ["volume", volume.Volume],
            ["image", volume.Image],
            ["role", volume.Parent is null ? volume.Role : $"{volume.Role}, on {volume.Parent}"],
            ["alias", volume.Alias ?? "–"],
            ["format", $"{volume.Format}, {volume.Allocation}{(volume.Flat == true ? ", flat" : "")}"],
            ["virtual size", SizeText.Format(volume.VirtualSizeBytes)],
            ["allocated", $"{SizeText.Format(volume.AllocatedBytes)} of at most {SizeText.Format(volume.MaximumBytes)}"
                + (volume.OwnBytes is { } own ? $", {SizeText.Format(own)} of it exclusive" : "")],
            .. volume.From is { } origin ? (string[][])[["from", $"{origin.Uri}, {origin.Format}"]] : [],
            .. volume.Linked == true ? (string[][])[["linked",
                "reads unallocated data from its template; 'spm volume collapse' removes this dependency"]] : [],
            ["slot", volume.Slot?.ToString() ?? "–"],
            ["state", volume.State],
            .. volume.Legality is { } legality ? (string[][])[["legality", $"{legality}, generation {volume.Generation}"]] : [],
            .. volume.Description is { Length: > 0 } text ? (string[][])[["description", text]] : [],
            ["active on", volume.ActiveOn.Count == 0 ? "no host" : string.Join(", ", volume.ActiveOn)],
            .. volume.Growth is { } growth ? GrowthRows(growth) : [],
            .. volume.Problems.Select(problem => new[] { "problem", problem }),
        ]);
    }
}
