using System.Text.RegularExpressions;

namespace OvirtSpm.Tests.Shared;

/// <summary>The manual's procedures for damaged storage, so that tests run them as they are written.</summary>
static class RepairManual
{
    /// <returns>
    /// The commands of the first code block under the heading, without comments and with the placeholders replaced. The caller stops and
    /// starts the nodes.
    /// </returns>
    public static string[] Commands(string heading, params (string Placeholder, string Value)[] values)
    {
        var pages = File.ReadAllText(Clone.At("docs/guides/recovery.md")) + File.ReadAllText(Clone.At("docs/reference/repair.md"));
        var block = pages.Split($"\n## {heading}\n")[1].Split("```")[1].Replace("/dev/mapper/", "", StringComparison.Ordinal);
        var lines = block.TrimEnd().Split('\n').Skip(1).Select(line => line.Split('#')[0].Trim(' ', '$'));
        return
        [
            .. lines.Where(line => !line.StartsWith("systemctl ", StringComparison.Ordinal))
                .Select(line => Regex.Replace(line, @"\b[A-Z]{3,}\b", word => values.Single(one => one.Placeholder == word.Value).Value)),
        ];
    }
}
