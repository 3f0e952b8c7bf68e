using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Files.Kernel;

/// <summary>What a failed system call means for a change to a share.</summary>
static class ShareErrors
{
    public static MoveOutcome OutcomeOf(int errno, string what) => errno switch
    {
        Errno.ENOENT or Errno.ESTALE or Errno.ENOTDIR => MoveOutcome.NotThere,
        Errno.EEXIST or Errno.ENOTEMPTY => MoveOutcome.InTheWay,
        _ => throw Failed(errno, what),
    };

    /// <returns>A refusal if the call certainly had no effect; otherwise an IOException, which means that the outcome is unknown.</returns>
    public static Exception Failed(int errno, string what) => errno switch
    {
        Errno.ENOSPC or Errno.EDQUOT => Refusal.NoSpace($"{what}: {Errno.Text(errno)}. Delete volumes, or enlarge the file system."),
        Errno.EROFS or Errno.EACCES or Errno.EPERM => Refusal.Unavailable(
            $"{what}: {Errno.Text(errno)}. Mount it read-write, with write access for the user that this program runs as."),
        _ => new IOException($"{what}: {Errno.Text(errno)}.", errno),
    };
}
