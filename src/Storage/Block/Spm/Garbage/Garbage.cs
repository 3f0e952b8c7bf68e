using System.Collections.Immutable;

namespace OvirtSpm.Storage.Block.Spm.Garbage;

/// <summary>A finding of the garbage survey: an object in the domain that is, or appears to be, unused.</summary>
/// <param name="Reason">A human-readable explanation of the finding.</param>
abstract record Garbage(string Kind, string Place, string Reason)
{
    /// <summary>Describes the cleanup; null if the object is only reported, because it is not proven to be unused.</summary>
    public virtual string? Action => null;

    public GarbageItem Describe() => new(Kind, Place, Reason, Action);

    /// <summary>An LV from an abandoned creation or removal that no activation map lists.</summary>
    public sealed record Leftover(VolumeInfo Volume, string Reason) : Garbage(Volume.Tags.Initializing ? "creation" : "removal", Volume.Name, Reason)
    {
        public override string Action => Volume.Tags.Removal == RemovalMark.ZeroThenRemove ? "overwritten with zeros, then removed" : "removed";
    }

    /// <summary>Leftover descriptions and leases in slots that no LV uses and no activation map lists.</summary>
    public sealed record Slots(ImmutableArray<int> Numbers, string Reason) : Garbage("slots", SlotRanges.Format(Numbers), Reason)
    {
        public override string Action => "description and free lease cleared";
    }

    /// <summary>A record in the index of named leases whose lease does not exist.</summary>
    public sealed record IndexRecord(int Number, string Name, string Reason) : Garbage("lease", $"record {Number} of 'xleases'", Reason)
    {
        public override string Action => "record freed";
    }

    /// <summary>Activation map entries of an offline command, which may have been killed.</summary>
    public sealed record OfflineEntries(int Host, string Reason) : Garbage("activation", $"host id {Host}", Reason)
    {
        public override string Action => "cleared if they belong to an exited process on the SPM's host";
    }

    public sealed record Reported(string Kind, string Place, string Reason) : Garbage(Kind, Place, Reason);
}
