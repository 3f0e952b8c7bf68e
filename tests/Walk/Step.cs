namespace OvirtSpm.Walk;

/// <summary>Operations and at most one failure that run concurrently, written as <c>compact d1 4711 &amp; kill-node - 815</c>.</summary>
sealed record Step(IReadOnlyList<Step.Part> Parts)
{
    public const string NoDisk = "-";

    const StringSplitOptions Words = StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries;

    public static List<Step> Parse(IEnumerable<string> lines) =>
    [
        .. lines.Select(line => line.Split('#')[0].Split('&', Words)).Where(parts => parts is not [])
            .Select(parts => new Step([.. parts.Select(ParsePart)])),
    ];

    public override string ToString() => string.Join(" & ", Parts.Select(part => $"{part.Operation.Name} {part.Disk} {part.Seed}"));

    static Part ParsePart(string text) =>
        text.Split([' ', '\t'], Words) is [var name, var disk, var number] && int.TryParse(number, out var seed)
        && Array.Find(Operation.All, operation => operation.Name == name) is { } known
            ? new Part(known, disk, seed) : throw new FormatException($"'{text}' is not OPERATION DISK SEED.");

    /// <param name="Seed">Determines the host, the options and new names, so that a part is independent of earlier steps.</param>
    public sealed record Part(Operation Operation, string Disk, int Seed);
}
