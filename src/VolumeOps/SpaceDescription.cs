using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps;

/// <summary>Describes, validates and changes the space rules of a pool.</summary>
static class SpaceDescription
{
    public static SpaceTags Changed(SpaceTags now, SpaceRequest request) => now with
    {
        OvercommitPercent = request.OvercommitPercent switch { null => now.OvercommitPercent, 0 => null, var percent => percent },
        ReservePercent = request.ReservePercent ?? now.ReservePercent,
        ReserveMib = request.ReserveMib ?? now.ReserveMib,
        WarnPercent = request.WarnPercent ?? now.WarnPercent,
        IsQuickTakeover = request.Takeover is null ? now.IsQuickTakeover : request.Takeover == "quick",
        IsClosed = request.State is null ? now.IsClosed : request.State == "closed",
        Discards = request.Discard ?? now.Discards,
        UsesSubclusters = request.Subclusters ?? now.UsesSubclusters,
        MaxDiskBytes = request.MaxDiskBytes ?? now.MaxDiskBytes,
        FormerNames = request.FormerName is { } name ? now.FormerNamesWith(name) : now.FormerNames,
    };

    public static SpaceReply Describe(PoolSpace space, SpaceWatch? watch = null) => new(
        space.SizeBytes, space.FreeBytes, space.PromisedBytes, space.Rules.OvercommitPercent, space.PromiseLimitBytes, space.ReserveBytes, space.Rules.WarnPercent,
        watch?.Level.ToString().ToLowerInvariant(), watch is null ? null : Math.Round(watch.BytesPerSecond),
        watch?.TimeToFull(space) is { } left ? Math.Round(left.TotalSeconds) : null, space.UnseenBytes,
        space.Rules.IsQuickTakeover ? "quick" : null,
        space.Rules.IsClosed ? "closed" : "active", space.Rules.Discards, space.Rules.MaxDiskBytes, space.Rules.UsesSubclusters,
        space.Rules.FormerNames is [] ? null : [.. space.Rules.FormerNames]);

    /// <exception cref="Refusal">The request changes nothing, or has an invalid value.</exception>
    public static void Check(SpaceRequest request, bool isOnLun = false)
    {
        void Between(long? value, long least, long most, string what)
        {
            if (value < least || value > most)
            {
                throw Refusal.Invalid($"{what} of {value} is out of range; use {least} to {most}.");
            }
        }
        if (request == new SpaceRequest())
        {
            throw Refusal.Invalid("no change was specified. Add --overcommit, --reserve, --warn, --state, --discard, --max-disk-size, "
                + "--subclusters or --takeover.");
        }
        DomainRules.Check(request, isOnLun);
        if (request.Takeover is not (null or "proven") && (request.Takeover != "quick" || !isOnLun))
        {
            throw request.Takeover == "quick" ? Refusal.Unsupported("quick takeover is available only for a domain on a LUN.")
                : Refusal.Invalid($"'{request.Takeover}' is not a takeover mode; use quick or proven.");
        }
        Between(request.OvercommitPercent, 0, SpaceTags.MostOvercommitPercent, "an over-commit percentage");
        Between(request.ReservePercent, 0, SpaceTags.MostReservePercent, "a reserve percentage");
        Between(request.ReserveMib, 0, SpaceTags.MostReserveMib, "a reserve in MiB");
        Between(request.WarnPercent, 1, 100, "a warning percentage");
    }
}
