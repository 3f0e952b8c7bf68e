using System.Globalization;
using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>
/// Stores a volume's metadata as LV tags, which change in the same commit as the LV, and which <c>vgcfgrestore</c> restores with it.
/// </summary>
/// <remarks>
/// <code>
/// SPM_THIN_UUID            on the group: the domain that it contains
/// SPM_POOL_UUID            on the domain's thin pool
/// SPM_KNOWN_UUID/TAG       on the pool: a tag of an unfetched template or a lost volume
/// SPM_VOLUME_UUID          on each of the domain's volumes
/// SPM_UNFINISHED           the volume is an unpublished draft
/// SPM_EDITION=TEXT         the template version that a linked volume was created from
/// SPM_TURN=2               of two published LVs with one UUID, the higher is current
/// SPM_ALIAS=web&amp;32&amp;7       a value in oVirt's encoding; a long one continues in SPM_ALIAS.2=
/// </code>
/// </remarks>
static class ThinTags
{
    public const string Domain = "SPM_THIN_", Pool = "SPM_POOL_", Volume = "SPM_VOLUME_", Known = "SPM_KNOWN_", Unfinished = "SPM_UNFINISHED";

    const string Prefix = "SPM_", Turn = "TURN", Alias = "ALIAS", Description = "DESCRIPTION", Created = "CREATED", Origin = "ORIGIN",
        Template = "SPM_TEMPLATE", Whole = "SPM_WHOLE", Retired = "SPM_RETIRED",
        Resets = "SPM_RESETS", Linked = "SPM_LINKED", From = "FROM", Format = "FORMAT", AllowDevices = "SPM_ALLOW_DEVICES", Size = "SIZE", Edition = "EDITION";

    /// <summary>The maximum length of the value in one tag. Some versions of lvm2 allow more, but that cannot be relied on.</summary>
    const int LongestValue = 900;

    public static IReadOnlyList<string> Of(VolumeNotes notes)
    {
        List<string> tags = [Volume + notes.Name];
        Add(tags, Alias, notes.Alias);
        Add(tags, Description, notes.Description);
        Add(tags, Created, notes.Created.UtcDateTime.ToString("O", CultureInfo.InvariantCulture));
        Add(tags, Origin, notes.Origin == Guid.Empty ? null : $"{notes.Origin}");
        Add(tags, From, notes.From?.Uri);
        Add(tags, Format, notes.From?.Format);
        Add(tags, Edition, notes.Edition);
        AddIf(tags, Template, notes.IsTemplate);
        AddIf(tags, Whole, notes.IsWhole);
        AddIf(tags, Retired, notes.IsRetired);
        AddIf(tags, Resets, notes.Resets);
        AddIf(tags, Linked, notes.IsLinked);
        AddIf(tags, AllowDevices, notes.From is { AllowDevices: true });
        return tags;
    }

    /// <param name="sizeBytes">The size of the LV.</param>
    /// <returns>Null if the tags do not describe a volume of the domain.</returns>
    public static VolumeNotes? Parse(IReadOnlyCollection<string> tags, long sizeBytes) => IdOf(tags, Volume) is not { } uuid ? null : new VolumeNotes(uuid, VolumeContent.Disk, sizeBytes)
    {
        Alias = ValueOf(tags, Alias),
        Description = ValueOf(tags, Description),
        Created = DateTimeOffset.TryParse(ValueOf(tags, Created), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var created) ? created : default,
        Origin = Guid.TryParse(ValueOf(tags, Origin), out var origin) ? origin : Guid.Empty,
        IsTemplate = tags.Contains(Template),
        IsWhole = tags.Contains(Whole),
        IsRetired = tags.Contains(Retired),
        Resets = tags.Contains(Resets),
        IsLinked = tags.Contains(Linked),
        Edition = ValueOf(tags, Edition),
        From = ValueOf(tags, From) is { } uri ? new TemplateOrigin(uri, ValueOf(tags, Format) ?? "raw", tags.Contains(AllowDevices)) : null,
    };

    /// <summary>The pool tags that describe an unfetched template or a lost volume.</summary>
    public static IReadOnlyList<string> OfKnown(VolumeNotes notes)
    {
        List<string> tags = [.. Of(notes)];
        Add(tags, Size, notes.SizeBytes == 0 ? null : notes.SizeBytes.ToString(CultureInfo.InvariantCulture));
        return [.. tags.Select(tag => $"{Known}{notes.Uuid}/{tag}")];
    }

    /// <param name="tags">The tags of the pool.</param>
    public static IReadOnlyList<VolumeNotes> ParseKnown(IEnumerable<string> tags) =>
    [
        .. tags.Where(tag => tag.StartsWith(Known, StringComparison.Ordinal) && tag.Contains('/')).GroupBy(tag => tag[..tag.IndexOf('/')], tag => tag[(tag.IndexOf('/') + 1)..])
            .Select(its => Parse([.. its], long.TryParse(ValueOf([.. its], Size), out var size) ? size : 0)).OfType<VolumeNotes>(),
    ];

    /// <summary>Selects the pool tags that describe the given volume.</summary>
    public static IEnumerable<string> KnownOf(IEnumerable<string> tags, Guid volume) => tags.Where(tag => tag.StartsWith($"{Known}{volume}/", StringComparison.Ordinal));

    public static Guid? IdOf(IEnumerable<string> tags, string prefix) =>
        tags.Where(tag => tag.StartsWith(prefix, StringComparison.Ordinal)).Select(tag => Guid.TryParseExact(tag[prefix.Length..], "D", out var uuid) ? uuid : (Guid?)null).FirstOrDefault();

    public static string OfTurn(int turn) => $"{Prefix}{Turn}={turn}";

    /// <returns>0 for an LV that has not replaced another.</returns>
    public static int TurnOf(IReadOnlyCollection<string> tags) => int.TryParse(ValueOf(tags, Turn), out var turn) ? turn : 0;

    public static void Add(ICollection<string> tags, string key, string? value)
    {
        var coded = DomainTag.Encode(value ?? "");
        for (var (at, part) = (0, 1); at < coded.Length; at += LongestValue, part++)
        {
            tags.Add($"{Prefix}{key}{(part == 1 ? "" : $".{part}")}={coded[at..Math.Min(at + LongestValue, coded.Length)]}");
        }
    }

    /// <returns>Null if the value is absent or cannot be decoded.</returns>
    public static string? ValueOf(IReadOnlyCollection<string> tags, string key)
    {
        var coded = "";
        for (var part = 1; ; part++)
        {
            var prefix = $"{Prefix}{key}{(part == 1 ? "" : $".{part}")}=";
            if (tags.FirstOrDefault(tag => tag.StartsWith(prefix, StringComparison.Ordinal)) is not { } tag)
            {
                return coded.Length > 0 && DomainTag.TryDecode(coded, out var value) ? value : null;
            }
            coded += tag[prefix.Length..];
        }
    }

    static void AddIf(List<string> tags, string tag, bool isSo)
    {
        if (isSo)
        {
            tags.Add(tag);
        }
    }
}
