namespace OvirtSpm.DataPath;

/// <summary>Changes of an export's access and size while its guest has it open.</summary>
public sealed partial class VolumeExport
{
    long maximumBytes;
    volatile bool readOnly, advertisesWrites;
    volatile Standby? standby;
    int heldInStandby;

    long INbdExport.SizeBytes => AnnouncedBytes;

    bool INbdExport.ReadOnly => !advertisesWrites;

    bool INbdExport.AcceptsWrites => !readOnly || standby is not null;

    bool ILiveVolume.IsYielded => standby is { HoldsReads: true };

    // QEMU aborts if it reads beyond the size that was advertised to it.
    long ILiveVolume.AddressableBytes => options.AnnouncedBytes;

    long AnnouncedBytes => Math.Max(SizeBytes, advertisesWrites ? options.AnnouncedBytes : 0);

    /// <summary>G4: holds writes during a migration, until this host becomes the volume's writer.</summary>
    /// <param name="current">Reads the volume's current layout, which the writing host may extend.</param>
    public void StandBy(Func<Task<SegmentTable>> current) => (standby, advertisesWrites) = (standby ?? new Standby(current), true);

    Task<bool> ILiveVolume.StandByAsync(Func<Task<SegmentTable>> current, bool holdsReads)
    {
        StandBy(current);
        standby!.HoldsReads = holdsReads;
        return Task.FromResult(true);
    }

    Task<bool> ILiveVolume.RelocateAsync(SegmentTable next)
    {
        lock (guard)
        {
            if (readOnly && next.AllocatedBytes <= table.AllocatedBytes)
            {
                table = next;
                held.Grown(next.AllocatedBytes);
            }
            return Task.FromResult(table == next);
        }
    }

    public async Task SetAccessAsync(bool readOnly, long maximumBytes)
    {
        Volatile.Write(ref this.maximumBytes, maximumBytes);
        this.readOnly = readOnly;
        if (!readOnly)
        {
            advertisesWrites = true;
            Interlocked.Exchange(ref standby, null)?.Writable.SetResult();
        }
        else if (issued.Count > 0 || await FlushAsync(CancellationToken.None) != NbdError.None)
        {
            // R8: fail, so that the caller keeps the write entry in the activation map.
            throw new IOException($"writes to volume {Name} are still in flight on the device.");
        }
    }

    Task AwaitWritableAsync(CancellationToken gone) => standby is { } waiting ? AwaitWritableAsync(waiting, gone) : Task.CompletedTask;

    async Task AwaitWritableAsync(Standby waiting, CancellationToken gone)
    {
        Interlocked.Increment(ref heldInStandby);
        // There is no timeout, because QEMU drops a disk that returns an error while it opens the image.
        await waiting.Writable.Task.WaitAsync(gone)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Interlocked.Decrement(ref heldInStandby);
    }

    async Task<NbdError> FollowAsync(Standby waiting)
    {
        try
        {
            var now = await waiting.Current();
            return now.AllocatedBytes <= table.AllocatedBytes || Grow(now) is GrowOutcome.Grown || now.AllocatedBytes <= table.AllocatedBytes
                ? NbdError.None : Answer(NbdError.Io);
        }
        catch (Exception problem) when (problem is IOException or Contracts.Refusal)
        {
            return Failed(problem);
        }
    }

    sealed record Standby(Func<Task<SegmentTable>> Current)
    {
        public bool HoldsReads { get; set; }

        public TaskCompletionSource Writable { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
