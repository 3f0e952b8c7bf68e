namespace OvirtSpm.Node.Roles;

/// <summary>How many of the others this host reaches, and whether somebody reaches more. Pure.</summary>
/// <remarks>
/// Each host says on the LUN how many others it reaches, and while somebody is missed, again and again: what a host said before it died,
/// or before the same switch failed for everybody, must not count as somebody who does better.
/// </remarks>
/// <param name="Others">Other hosts that live on the LUN and say there how messages reach them.</param>
/// <param name="Reached">How many of them this host reaches, by its own trials and not by what others tell of theirs.</param>
/// <param name="MostReachedElsewhere">The most that one of them that may be SPM said of itself a moment ago; 0 when none did.</param>
sealed record NetworkSight(int Others, int Reached, int MostReachedElsewhere)
{
    /// <summary>While anybody misses another, as far as a host knows, it says this often how many it reaches; at once when there are fewer.</summary>
    public static readonly TimeSpan SaidEvery = TimeSpan.FromSeconds(3);

    /// <summary>The SPM, and a host that misses another, read this often what the others say.</summary>
    public static readonly TimeSpan ReadEvery = TimeSpan.FromSeconds(1);

    /// <summary>What was said longer ago is no answer to what this host sees: two may come late.</summary>
    public static readonly TimeSpan BelievedFor = TimeSpan.FromSeconds(7);

    public static NetworkSight Of(IReadOnlyCollection<SeenHost> others) => new(
        others.Count, others.Count(other => other.IsReached),
        others.Where(other => other.MayLead && other.SaidAgo < BelievedFor).Select(other => other.Reaches).DefaultIfEmpty().Max());
}

/// <summary>Another host that lives on the LUN and says there how messages reach it.</summary>
/// <param name="MayLead">It is not in maintenance.</param>
/// <param name="Reaches">How many others it said that it reaches.</param>
/// <param name="SaidAgo">At most, by this host's clock (<see cref="NetworkReports"/>).</param>
readonly record struct SeenHost(bool IsReached, bool MayLead, int Reaches, TimeSpan SaidAgo);
