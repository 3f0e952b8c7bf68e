using OvirtSpm.Formats;

namespace OvirtSpm.VolumeOps;

/// <summary>Validates the aliases and descriptions that requests store. They end up in paths, terminals and libvirt's XML.</summary>
static class TextRules
{
    /// <param name="target">The volume that the request acts on. An alias that it already has is accepted.</param>
    public static void Check(IPoolRequest request, VolumeInfo? target)
    {
        switch (request)
        {
            case CreateVolumeRequest { Alias: { } alias }:
                CheckAlias(alias);
                break;
            case AddTemplateRequest { Alias: { } alias }:
                CheckAlias(alias);
                break;
            case VolumeChange.Rename asked:
                CheckAlias(asked.Alias);
                break;
            case VolumeChange.Set { Description: { } description }:
                CheckDescription(description, target?.Alias);
                break;
        }
    }

    /// <summary>Whether the text has no control characters, and nothing else that XML forbids.</summary>
    public static bool IsPrintable(string text) => !text.Any(char.IsControl) && PlainText.Xml(text) == text;

    /// <param name="slot">The slot in which the alias would be stored.</param>
    /// <exception cref="Refusal">The alias is invalid, or does not fit.</exception>
    public static void CheckAlias(string alias, VolumeSlot slot)
    {
        CheckAlias(alias);
        var error = (slot with { Description = DiskAlias.Describe(alias) }).Longest().Write(new byte[SlotGeometry.TextBytes]);
        if (error != SlotError.None)
        {
            throw Refusal.Invalid($"the name '{Shown(alias)}' is too long, with {alias.Length} characters. Choose a shorter one.");
        }
    }

    /// <summary>The beginning of a rejected text, for an error message.</summary>
    public static string Shown(string? text) =>
        PlainText.Xml(new([.. (text ?? "").Take(60).Select(c => char.IsControl(c) ? '?' : c), .. text?.Length > 60 ? "…" : ""]));

    static void CheckAlias(string? alias)
    {
        if (string.IsNullOrWhiteSpace(alias) || alias != alias.Trim() || alias.Any(char.IsControl))
        {
            throw Refusal.Invalid($"alias '{Shown(alias)}' is not valid: an alias must be one non-empty line with no leading or trailing "
                + "space. Choose another alias, or omit it.");
        }
        if (alias is "." or "..")
        {
            // These cannot be used as a URL path segment.
            throw Refusal.Invalid($"alias '{alias}' is not valid: it cannot be used in requests. Choose another one.");
        }
        if (!IsPrintable(alias))
        {
            throw Refusal.Invalid($"alias '{Shown(alias)}' contains invalid Unicode. Choose another one.");
        }
    }

    static void CheckDescription(string description, string? formerAlias)
    {
        if (!IsPrintable(description.Replace('\t', ' ')))
        {
            throw Refusal.Invalid($"the description '{Shown(description)}' is not valid: it must be one line, without control characters "
                + "or invalid Unicode.");
        }
        if (DiskAlias.Of(description) is { } alias && alias != formerAlias)
        {
            CheckAlias(alias);
        }
    }
}
