using System.Text.Json.Nodes;

namespace OvirtSpm.Terminal;

/// <summary>The tables and JSON of a command that runs once per domain, kept to be printed together.</summary>
sealed class CollectedOutput
{
    static readonly AsyncLocal<CollectedOutput?> current = new();

    public static CollectedOutput? Current { get => current.Value; set => current.Value = value; }

    public List<(string[] Columns, List<string[]> Rows)> Tables { get; } = [];

    public JsonNode? Json { get; set; }

    public CheckReport? Report { get; set; }
}
