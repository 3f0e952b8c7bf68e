namespace OvirtSpm.Interop.Released.Transcripts;

/// <summary>Something that a release returned for a line, and that the program does not return.</summary>
sealed record Difference(string Release, string Line, string What)
{
    /// <summary>In the form of <c>differences.txt</c>.</summary>
    public override string ToString() => $"{Release} $ {Line}\n    {What}";
}
