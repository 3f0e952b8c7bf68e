namespace OvirtSpm.Linux.Processes;

/// <summary>The kernel's preference for killing a process when the memory runs out.</summary>
static class OomScore
{
    /// <summary>A child inherits the node's protection, so the kernel would kill guests rather than a tool or a hook that grows.</summary>
    /// <param name="proc">The mount point of procfs.</param>
    public static void Unprotect(int pid, string proc = "/proc")
    {
        var file = $"{proc}/{pid}/oom_score_adj";
        try
        {
            if (File.ReadAllText(file).StartsWith('-'))
            {
                File.WriteAllText(file, "0");
            }
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // The child has exited, or has become another user.
        }
    }
}
