namespace OvirtSpm.Tools.Demo;

/// <summary>A tool's exit code and output.</summary>
sealed record ToolOutcome(int ExitCode, string Output, string Errors)
{
    /// <summary>setpriv's exit code if the program is not found.</summary>
    public const int Missing = 127;

    public bool IsMissing => ExitCode == Missing;

    /// <summary>The error message of an spm command, without its "spm: " prefix.</summary>
    public string Message =>
        Errors.Trim() is var text && text.StartsWith("spm: ", StringComparison.Ordinal) ? text["spm: ".Length..] : Excerpt;

    /// <summary>The end of the tool's output as one line, for error messages.</summary>
    public string Excerpt
    {
        get
        {
            var text = (Errors + " " + Output).ReplaceLineEndings(" ").Trim();
            return text.Length <= 300 ? text : "…" + text[^300..];
        }
    }
}
