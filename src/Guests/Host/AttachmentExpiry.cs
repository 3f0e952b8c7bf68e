namespace OvirtSpm.Guests.Host;

/// <summary>When an unused attachment ends. Not a record: each request's instance is a change, and restarts the idle time.</summary>
/// <param name="pids">Processes that may still open the disk, such as a restore that fills one disk after another.</param>
sealed class AttachmentExpiry(int idleSeconds, IReadOnlyList<int> pids)
{
    public int IdleSeconds => idleSeconds;

    public IReadOnlyList<int> Pids => pids;

    /// <remarks>A reused process id only delays the expiry.</remarks>
    public IEnumerable<int> RunningPids() => Pids.Where(pid => Directory.Exists($"/proc/{pid}"));

    /// <summary>All callers share one attachment, so it also waits for the processes of earlier requests.</summary>
    public AttachmentExpiry After(AttachmentExpiry? earlier) => new(IdleSeconds, [.. Pids.Union(earlier?.RunningPids() ?? [])]);
}
