using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Store;

public abstract record FormatOutcome
{
    private FormatOutcome()
    {
    }

    /// <summary>A description for use in messages.</summary>
    public sealed override string ToString() => this switch
    {
        Created born => $"created: {born.Group}",
        Refused refused => refused.Reason,
        NotEmpty taken => $"it is not empty: {string.Join(", ", taken.Found)}",
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    public sealed record Created(VolumeGroup Group) : FormatOutcome;

    /// <summary>The options are invalid, or the device is too small. Nothing was written.</summary>
    public sealed record Refused(string Reason) : FormatOutcome;

    /// <summary>The device contains data. Nothing was written.</summary>
    public sealed record NotEmpty(IReadOnlyList<FoundSignature> Found) : FormatOutcome;
}
