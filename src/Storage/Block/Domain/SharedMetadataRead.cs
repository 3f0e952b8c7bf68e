namespace OvirtSpm.Storage.Block.Domain;

/// <summary>R56: reads a domain's metadata for all callers in this process, one read at a time. Any thread may call it.</summary>
sealed class SharedMetadataRead(ILun lun, SeenMetadata seen, RevertCheck? reverts = null)
{
    readonly SemaphoreSlim gate = new(1);
    long readsStarted;
    Task<VolumeGroupRead>? newest;

    /// <summary>Returns metadata that is no older than the call. Callers that arrive during one read share the next one.</summary>
    /// <exception cref="IOException">The storage failed.</exception>
    public async Task<VolumeGroupRead> NextAsync()
    {
        // R56: a read that has already started may have missed a commit that this caller knows of.
        var tooEarly = Interlocked.Read(ref readsStarted);
        using var turn = await gate.EnterAsync();
        if (readsStarted == tooEarly)
        {
            Interlocked.Increment(ref readsStarted);
            newest = ReadAsync(newest is { IsCompletedSuccessfully: true } ? await newest : null);
        }
        return await newest!;
    }

    /// <remarks>
    /// Reusing the last result is safe because a header records its text's offset, length and checksum, and every commit writes both.
    /// </remarks>
    async Task<VolumeGroupRead> ReadAsync(VolumeGroupRead? last)
    {
        if (last is { Group: { } known } && known.Version >= seen.Newest && !await MetadataReader.PollAsync([lun.Metadata], last))
        {
            return last;
        }
        var expected = seen.Journaled;
        var read = await MetadataReader.ReadAsync([lun.Metadata], seen.Newest, othersElsewhere: true, verifiesAll: false, last?.Group);
        if (read.Group is { } group)
        {
            seen.Fences.Observe(group);
        }
        if (reverts is not null)
        {
            await reverts.ExamineAsync(read, expected);
        }
        return read;
    }
}
