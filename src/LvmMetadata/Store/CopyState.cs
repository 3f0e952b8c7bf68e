using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>The state of one metadata copy.</summary>
public abstract record CopyState
{
    private CopyState()
    {
    }

    public abstract string Describe();

    /// <summary>The newest text.</summary>
    public sealed record Current : CopyState
    {
        public override string Describe() => "current";
    }

    /// <summary>Intact, but older than another copy.</summary>
    public sealed record Stale(MetadataVersion Version) : CopyState
    {
        public override string Describe() => $"stale: {Version}";
    }

    /// <summary>The header has the ignore flag, so the text is not read.</summary>
    public sealed record Ignored : CopyState
    {
        public override string Describe() => "ignored: not used by this volume group's settings";
    }

    /// <summary>A good header without a text.</summary>
    public sealed record Empty : CopyState
    {
        public override string Describe() => "empty: the area was prepared but holds no volume group";
    }

    /// <summary>The header is invalid or keeps changing, or the area does not fit on the device.</summary>
    public sealed record BadHeader(string Reason) : CopyState
    {
        public override string Describe() => $"bad header: {Reason}";
    }

    /// <summary>
    /// The header is valid, but its text is corrupt, is not a volume group, or conflicts with another copy of the same version.
    /// </summary>
    public sealed record BadText(string Reason) : CopyState
    {
        public override string Describe() => $"bad text: {Reason}";
    }
}
