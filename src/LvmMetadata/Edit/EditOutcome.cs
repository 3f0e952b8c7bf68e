namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>The outcome of one edit of a draft. Only <see cref="Done"/> changes the draft.</summary>
public abstract record EditOutcome
{
    private EditOutcome()
    {
    }

    /// <summary>A description for use in messages.</summary>
    public sealed override string ToString() => this switch
    {
        Done => "done",
        AlreadyThere => "no change is needed",
        NotFound missing => $"volume '{missing.Name}' does not exist",
        Exists other => $"volume '{other.Name}' already exists",
        NoSpace full => $"{full.NeededExtents} extents are needed, {full.FreeExtents} are free",
        MetadataFull full => $"the metadata has reached its limit of {full.LimitBytes} bytes",
        Refused refused => refused.Reason,
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    /// <param name="Extents">The volume's extent count after the change; 0 if not applicable.</param>
    public sealed record Done(long Extents) : EditOutcome;

    /// <summary>The requested change is already in effect, as for a repeated request.</summary>
    /// <param name="Extents">The volume's extent count.</param>
    public sealed record AlreadyThere(long Extents) : EditOutcome;

    public sealed record NotFound(string Name) : EditOutcome;

    /// <param name="Name">The name that is already in use.</param>
    public sealed record Exists(string Name) : EditOutcome;

    /// <param name="KeptExtents">Additional extents that are free, but reserved by the caller's space policy.</param>
    public sealed record NoSpace(long NeededExtents, long FreeExtents, long KeptExtents = 0) : EditOutcome;

    /// <param name="IsReserved">The change would fit, but only into the room that is reserved for running guests.</param>
    public sealed record MetadataFull(long LimitBytes, bool IsReserved = false) : EditOutcome;

    /// <param name="Reason">A message that gives the problem and its remedy.</param>
    public sealed record Refused(string Reason) : EditOutcome;
}
