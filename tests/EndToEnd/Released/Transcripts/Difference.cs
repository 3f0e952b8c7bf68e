namespace OvirtSpm.EndToEnd.Released.Transcripts;

/// <summary>Something that the last release returned for a line, and that the program does not return.</summary>
sealed record Difference(string Line, string What)
{
    /// <summary>In the form of <c>differences.txt</c>.</summary>
    public override string ToString() => $"$ {Line}\n    {What}";
}
