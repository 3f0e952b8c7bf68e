namespace OvirtSpm.Storage.Block.Domain;

/// <summary>This host's activation-map entry for a slot while the SPM itself writes into the volume's extents.</summary>
/// <remarks>
/// R13: a successor must not reallocate the extents while one of this SPM's writes may be in flight. Dispose the hold only after all writes
/// have completed; that clears the entry whether or not the operation succeeded.
/// </remarks>
sealed class SlotHold : IAsyncDisposable
{
    readonly ActivationMaps maps;
    readonly Func<ulong> generation;

    SlotHold(ActivationMaps maps, int slot, Func<ulong> generation) => (this.maps, Slot, this.generation) = (maps, slot, generation);

    public int Slot { get; }

    /// <summary>Holds the slot and writes its "working" entry, which is durable on return.</summary>
    /// <returns>Null if this host uses the slot for something else.</returns>
    public static async Task<SlotHold?> TryTakeAsync(ActivationMaps maps, int slot, Func<ulong> generation)
    {
        if (!maps.TryHoldUnused(slot))
        {
            return null;
        }
        var hold = new SlotHold(maps, slot, generation);
        try
        {
            await maps.SetAsync(slot, ActivationMode.Working, generation());
            return hold;
        }
        catch
        {
            // The write may have landed even though it reported an error.
            await hold.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await maps.SetAsync(Slot, ActivationMode.Inactive, generation());
        }
        finally
        {
            maps.Release(Slot);
        }
    }
}
