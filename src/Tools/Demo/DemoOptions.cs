namespace OvirtSpm.Tools.Demo;

/// <summary>The options of <c>spm demo</c>.</summary>
/// <param name="Hosts">Node processes, 2 to 16.</param>
/// <param name="Writing">
/// The duration of the paced writes, after which the last quarter of the data is written at full speed. The SPM is killed after a third of
/// this time.
/// </param>
/// <param name="Lun">
/// An empty file or block device to use instead of a temporary sparse file. For a file domain, the directory in which to create it.
/// </param>
/// <param name="Keep">The directory in which to keep the LUN and the logs; null removes them at the end.</param>
/// <param name="Json">Print only the summary on stdout, as one line of JSON.</param>
public sealed record DemoOptions(int Hosts, TimeSpan Writing, string? Lun, string? Keep, bool Json)
{
    /// <summary>The domain is a directory instead of a LUN.</summary>
    public bool OnFiles { get; init; }

    /// <summary>Default timeouts and quick takeover, instead of short timeouts.</summary>
    public bool IsQuick { get; init; }

    public const int DefaultHosts = 3;
    public const int DefaultSeconds = 30;

    /// <exception cref="Refusal">A value is out of range.</exception>
    public DemoOptions Validated()
    {
        if (Hosts is < 2 or > 16)
        {
            throw Refusal.Invalid($"--hosts {Hosts}: the demo needs 2 to 16 hosts, since one of them is killed and another takes over.");
        }
        if (Writing.TotalSeconds is < 5 or > 3600)
        {
            throw Refusal.Invalid($"--seconds {Writing.TotalSeconds:0}: specify 5 to 3600 seconds.");
        }
        return this;
    }
}
