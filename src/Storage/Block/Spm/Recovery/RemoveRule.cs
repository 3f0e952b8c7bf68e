using OvirtSpm.VolumeOps.Recovery;

namespace OvirtSpm.Storage.Block.Spm.Recovery;

/// <summary>Completes an interrupted deletion, or removes the deletion mark if the volume turns out to be in use.</summary>
/// <remarks>
/// <code>
/// the LV does not exist     done
/// marked, in no map         done: removed
/// marked, in use            undone: unmarked, as the original deletion would have done
/// marked, with a child      waits if a child is marked, too; otherwise undone: unmarked
/// marked for wiping         done: zeroed again and removed; waits for any user, as it may be partly zeroed
/// not marked                undone
/// </code>
/// </remarks>
/// <param name="childLeft">Called with the volume's parent, which may have become a leaf again.</param>
sealed class RemoveRule(SpmTerm term, VolumeRemoval removal, OperationKind kind = OperationKind.Remove, Func<Guid, Task>? childLeft = null, Func<VolumeInfo, IDisposable>? locks = null) : IRecoveryRule
{
    public OperationKind Kind => kind;

    public async Task<OperationOutcome> EndAsync(JournalRecord.Begun operation)
    {
        var volume = term.Volumes.Find(operation.Volume);
        if (volume is not null && volume.Tags.Removal != RemovalMark.None)
        {
            // When a chain is deleted as a whole, as after a move, children must be removed before their parent.
            var children = ImageChain.ChildrenOf(volume.Uuid, term.Volumes.View().Volumes);
            if (children.Any(child => child.Tags.Removal != RemovalMark.None))
            {
                throw Refusal.Unavailable($"volume {volume.Name} will be deleted after {children[0].Name}, which depends on it.");
            }
            using var locked = locks?.Invoke(volume);
            if (!children.IsEmpty)
            {
                await removal.KeepAsync(volume, operation);
                return OperationOutcome.Undone;
            }
            var ended = await removal.ResumeAsync(volume, operation);
            await (childLeft?.Invoke(volume.Parent) ?? Task.CompletedTask);
            return ended;
        }
        var outcome = volume is null ? OperationOutcome.Done : OperationOutcome.Undone;
        term.Journal.Enqueue(new JournalRecord.Ended(operation.Operation, outcome));
        return outcome;
    }
}
