using OvirtSpm.Tools.Demo;

namespace OvirtSpm.Lab.Hosts;

/// <summary>Where a script can run: a virtual host, or a client of a <see cref="LabShare"/>.</summary>
internal interface ILabShell
{
    /// <summary>A directory that it and this machine share, under the same path.</summary>
    string Share { get; }

    /// <summary>Runs a shell script, to its end.</summary>
    Task<ToolOutcome> RunAsync(string script, TimeSpan? patience = null);

    /// <summary>As <see cref="RunAsync"/>, and it must succeed.</summary>
    /// <returns>What it printed.</returns>
    Task<string> DoAsync(string script, TimeSpan? patience = null);
}
