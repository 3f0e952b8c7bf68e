using System.Diagnostics;

namespace OvirtSpm.Qemu;

/// <summary>Starts QEMU's tools so that none of them outlives this process, whatever ends it.</summary>
/// <remarks>
/// After <c>kill -9</c> a tool that goes on would keep a file or the half of an export open that nobody waits for. One whose death signal
/// was not yet set when this process died is found by <see cref="ScratchDirectory.RemoveLeftovers"/>.
/// </remarks>
static class QemuProcess
{
    static readonly ProcessRunner.Parent parent = new("QEMU's tools");

    /// <param name="directory">Where it works: it reaches the sockets there by their names alone, whoever may enter the directories above.</param>
    /// <param name="otherwise">What to say when the program is not installed.</param>
    /// <param name="talks">It is driven through its standard input.</param>
    /// <param name="makesFiles">It writes a file of the person who asked, so it needs that person's rights. It must be given no image but a raw one.</param>
    /// <exception cref="Refusal">It cannot be started.</exception>
    public static Process Start(string program, IEnumerable<string> arguments, string directory, string otherwise, bool talks = false, bool makesFiles = false)
    {
        // setpriv would be started in any case, and only its exit code would tell.
        var found = Find(program) ?? throw Refusal.Unavailable(otherwise);
        return parent.StartAsync([.. makesFiles ? [] : ToolUser.Options, "--", found, .. arguments],
            $"a killed spm would leave {program} behind", directory, talks: talks).GetAwaiter().GetResult();
    }

    public static string? Find(string program) => ProcessRunner.Find(program);
}
