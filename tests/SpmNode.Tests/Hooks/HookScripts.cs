using OvirtSpm.Linux.Processes;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Hooks;

/// <summary>A folder of hooks for one test, and what they wrote down.</summary>
internal sealed class HookScripts : IDisposable
{
    const UnixFileMode Executable = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    readonly ScratchFile scratch = new(0);

    public HookScripts()
    {
        Tool.Needs("setsid");
        Runner = new HookFolder(Warnings.Add, TimeProvider.System, Folder, Native.geteuid());
    }

    public string Folder => scratch.Beside("hooks.d");

    public HookFolder Runner { get; }

    public List<string> Warnings { get; } = [];

    public string Notes => scratch.Beside("notes");

    public string[] Noted => File.Exists(Notes) ? File.ReadAllLines(Notes) : [];

    /// <param name="name">With its folder, such as <c>before</c>.</param>
    /// <param name="script">For a shell; <c>note</c> writes a line down.</param>
    public string Add(string name, string script, UnixFileMode mode = Executable)
    {
        var path = Path.Combine(Folder, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, $"#!/bin/sh\nnote() {{ echo \"$@\" >> '{Notes}'; }}\n{script}\n");
        File.SetUnixFileMode(path, mode);
        return path;
    }

    public void Dispose() => scratch.Dispose();
}
