namespace OvirtSpm.LvmMetadata.Store;

public abstract record OpenOutcome
{
    private OpenOutcome()
    {
    }

    /// <summary>A description for use in messages.</summary>
    public sealed override string ToString() => this switch
    {
        Opened opened => $"opened: {opened.Store.Current}",
        Refused refused => refused.Reason,
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    public sealed record Opened(MetadataStore Store, VolumeGroupRead Read) : OpenOutcome;

    /// <summary>No valid metadata was found.</summary>
    public sealed record Refused(string Reason, VolumeGroupRead Read) : OpenOutcome;
}
