namespace OvirtSpm.Walk;

static class Extensions
{
    public static T Pick<T>(this Random random, IReadOnlyList<T> items) => items[random.Next(items.Count)];

    public static bool OneIn(this Random random, int cases) => random.Next(cases) == 0;

    /// <summary>Empty if the field is absent.</summary>
    public static string Text(this JsonNode? node, string field) => $"{node?[field]}";

    public static long Number(this JsonNode? node, string field) => long.Parse(node.Text(field));

    public static List<JsonNode> Items(this JsonNode? node) => [.. node?.AsArray().OfType<JsonNode>() ?? []];
}
