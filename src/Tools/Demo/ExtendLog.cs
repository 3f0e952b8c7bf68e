namespace OvirtSpm.Tools.Demo;

/// <summary>The extends that the nodes report, each with the span of time in which it must have happened.</summary>
/// <remarks>Nodes report latencies but no timestamps, so frequent polling supplies a lower and an upper bound.</remarks>
sealed class ExtendLog
{
    readonly Dictionary<(string Guest, string Volume), (int Count, TimeSpan LookedAt)> seen = [];
    readonly List<Extend> extends = [];

    /// <param name="NotBefore">The earliest time, since the run began, at which the threshold event can have arrived.</param>
    /// <param name="NotAfter">The latest time at which the guest can have received the space.</param>
    sealed record Extend(double Milliseconds, TimeSpan NotBefore, TimeSpan NotAfter);

    /// <param name="now">The time since the run began, taken after the reply arrived.</param>
    public void Observe(IEnumerable<GuestReply> guests, TimeSpan now)
    {
        lock (extends)
        {
            foreach (var (guest, disk) in guests.SelectMany(guest => guest.Disks.Select(disk => (guest, disk))))
            {
                var key = (guest.Name, disk.Volume);
                var (count, polledAt) = seen.GetValueOrDefault(key);
                foreach (var milliseconds in disk.LatenciesMilliseconds.Skip(count))
                {
                    extends.Add(new(milliseconds, polledAt - TimeSpan.FromMilliseconds(milliseconds), now));
                }
                seen[key] = (disk.LatenciesMilliseconds.Count, now);
            }
        }
    }

    public int Count
    {
        get { lock (extends) return extends.Count; }
    }

    /// <summary>The latencies of extends inside and outside a span of time.</summary>
    public (IReadOnlyList<double> Outside, IReadOnlyList<double> Overlapping) Split(TimeSpan from, TimeSpan until)
    {
        lock (extends)
        {
            var overlapping = extends.ToLookup(extend => extend.NotAfter >= from && extend.NotBefore <= until, extend => extend.Milliseconds);
            return ([.. overlapping[false]], [.. overlapping[true]]);
        }
    }
}
