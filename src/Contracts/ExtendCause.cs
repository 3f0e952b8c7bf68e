namespace OvirtSpm.Contracts;

static class ExtendCause
{
    /// <summary>Why an extend was refused, for a message that has already named the volume.</summary>
    public static string Of(string refusal, string volume)
    {
        string[] openings = [$"volume {volume} was not extended: ", $"volume {volume} cannot be extended: "];
        var opening = Array.Find(openings, one => refusal.StartsWith(one, StringComparison.Ordinal));
        return refusal[(opening?.Length ?? 0)..];
    }
}
