using System.Diagnostics.CodeAnalysis;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Terminal;

/// <summary>
/// The managed program, which has the node, the gateway and the storage kinds. The package's <c>spm</c> is compiled to native code without
/// them, and replaces itself with the full program for a command that needs them.
/// </summary>
/// <remarks>The native program is <c>native/spm</c> in the full program's folder, so that an upgrade switches both at once.</remarks>
static class FullProgram
{
    const string Switch = "OvirtSpm.IsFullProgram";

    /// <summary>False in the native program, whose compiler leaves out the code that this guards.</summary>
    [FeatureSwitchDefinition(Switch)]
    public static bool IsLinked => !AppContext.TryGetSwitch(Switch, out var isLinked) || isLinked;

    /// <summary>Returns only in the full program. The command starts anew, so it must not have read, printed or changed anything.</summary>
    public static void Require()
    {
        if (IsLinked)
        {
            return;
        }
        var path = Path.GetFullPath("../spm", Path.GetDirectoryName(Environment.ProcessPath)!);
        var why = ProcessImage.Replace(path);
        throw Refusal.Unavailable($"this command needs {path}, which cannot be started: {why}. Install the package ovirt-spm again.");
    }
}
