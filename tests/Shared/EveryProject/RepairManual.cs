using System.Text.RegularExpressions;

namespace OvirtSpm.Tests.Shared;

/// <summary>The procedures of docs/repair.md, so that tests run them as they are written.</summary>
static class RepairManual
{
    /// <returns>The commands of the first code block under the heading, without comments and with the placeholders replaced.</returns>
    public static string[] Commands(string heading, params (string Placeholder, string Value)[] values)
    {
        var block = File.ReadAllText(Clone.At("docs/repair.md")).Split($"\n## {heading}\n")[1].Split("```")[1].Trim();
        return
        [
            .. block.Split('\n').Select(line => Regex.Replace(line.Split('#')[0].Trim(), @"\b[A-Z]{3,}\b",
                word => values.Single(one => one.Placeholder == word.Value).Value)),
        ];
    }
}
