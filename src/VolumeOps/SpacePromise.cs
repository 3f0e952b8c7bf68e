namespace OvirtSpm.VolumeOps;

/// <summary>What an unfinished operation will have changed, once it is complete, in the sizes to which volumes can grow.</summary>
/// <param name="Bytes">The size to which the volume can grow afterwards.</param>
sealed record SpacePromise(Guid Volume, long Bytes)
{
    /// <summary>A volume that becomes read-only, and so stops growing; empty for none.</summary>
    public Guid ReadOnly { get; init; }

    /// <summary>The volumes that the operation deletes.</summary>
    public IReadOnlyList<Guid> Deleted { get; init; } = [];

    /// <summary>The final state of the operation that creates this volume.</summary>
    public static SpacePromise Of(VolumeSpec wanted, ImageWork work)
    {
        var mark = wanted.Mark;
        if (mark is { Kind: LiveKind.Spare } || mark is { Kind: LiveKind.Overlay } && SnapshotLabel.IsTemporaryName(mark.Text))
        {
            // The operation removes its layer again, so it needs only free space.
            return new(wanted.Uuid, 0);
        }
        var promise = new SpacePromise(wanted.Uuid, wanted.MaximumBytes(work.ExtentBytes)) { ReadOnly = wanted.Replaces ?? wanted.Parent };
        if (mark is { Kind: LiveKind.Revert })
        {
            var newer = work.Chain(work.Find(mark.Text)).Select(layer => layer.Uuid).TakeWhile(layer => layer != wanted.Parent);
            return promise with { Deleted = [.. newer] };
        }
        return promise;
    }
}
