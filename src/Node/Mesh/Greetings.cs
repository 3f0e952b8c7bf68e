namespace OvirtSpm.Node.Mesh;

/// <summary>Decides when a follower tries to open its connection to the SPM. Its requests use HTTP until then.</summary>
/// <remarks>Hundreds of simultaneous handshakes would delay a new SPM's first extends, time out together, and begin again.</remarks>
sealed class Greetings
{
    static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(250), FirstPause = TimeSpan.FromSeconds(5);

    /// <summary>Several attempts fit into <see cref="MessageOutage.Delay"/>.</summary>
    static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(20);

    Peer? greeted;
    bool hasGreeted;
    TimeSpan dueAt, pause;

    /// <param name="place">See <see cref="IMeshDirectory.Place"/>.</param>
    public bool IsDue(TimeSpan now, Peer spm, bool isLinked, int place)
    {
        if (spm != greeted)
        {
            (greeted, hasGreeted) = (spm, false);
            WaitForTurn(now, place);
        }
        if (isLinked && hasGreeted)
        {
            WaitForTurn(now, place);
            return false;
        }
        if (now < dueAt)
        {
            return false;
        }
        (hasGreeted, dueAt) = (true, now + pause);
        if (pause < LongestPause)
        {
            pause *= 2;
        }
        return true;
    }

    void WaitForTurn(TimeSpan now, int place) => (dueAt, pause) = (now + (Math.Max(0, place - Candidate.Leading) * Turn), FirstPause);
}
