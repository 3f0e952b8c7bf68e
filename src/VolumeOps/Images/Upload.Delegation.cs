namespace OvirtSpm.VolumeOps.Images;

/// <summary>R55: the part of an upload that lets another host write the whole volume.</summary>
/// <remarks>An upload has one writer, the SPM or that host, because the writer keeps the image's tables in its memory.</remarks>
sealed partial class Upload
{
    /// <summary>The other host asks every second whether the upload is still open.</summary>
    static readonly TimeSpan ReleaseLimit = TimeSpan.FromSeconds(5);

    readonly TaskCompletionSource released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    string? writer;
    bool hasOwnWrites;
    long delegatedBytes;

    /// <inheritdoc cref="DelegationRequest.Session"/>
    public string Session { get; init; } = "";

    /// <summary>The new volume; null if the storage is not shared.</summary>
    public ImageLayer? Target { get; set; }

    /// <summary>Extends the new volume; null if it needs no more space.</summary>
    public GrowLayer? Grow { get; set; }

    /// <inheritdoc cref="DiskSession{T}.LimitSilence"/>
    public void LimitSilence(TimeSpan? limit) => session.LimitSilence(limit);

    /// <summary>Makes the caller the upload's writer, or confirms that it still is.</summary>
    public Task DelegateAsync(string claimant, long receivedBytes) => session.UseAsync(_ =>
    {
        lock (gate)
        {
            if (hasOwnWrites || (writer ??= claimant) != claimant)
            {
                throw IsDelegated();
            }
            delegatedBytes = Math.Clamp(receivedBytes, delegatedBytes, sizeBytes);
            reporter.Report((double)delegatedBytes / sizeBytes);
        }
        return Task.CompletedTask;
    });

    public Task GrowAsync(string claimant, long bytes) => session.UseAsync(async _ =>
    {
        RequireWriter(claimant);
        if (Grow is null || bytes > Target!.SizeBytes)
        {
            throw Refusal.OutOfRange($"the new volume cannot grow to {bytes} bytes.");
        }
        await Grow(bytes);
    });

    /// <summary>Records that the writer has completed the image, so that the client can finish the upload.</summary>
    public Task AcceptAsync(string claimant) => session.UseAsync(_ =>
    {
        RequireWriter(claimant);
        lock (gate)
        {
            coverage.Add(0, sizeBytes);
        }
        released.TrySetResult();
        return Task.CompletedTask;
    });

    /// <summary>Records that the writer has given up.</summary>
    /// <returns>False if the caller is not the writer.</returns>
    public bool Release(string claimant) => writer == claimant && released.TrySetResult();

    void RequireWriter(string claimant)
    {
        if (writer != claimant)
        {
            throw IsDelegated();
        }
    }

    /// <summary>Lets the rollback succeed at once. If the writer's map entry stays, recovery repeats the rollback later.</summary>
    async Task AwaitReleaseAsync()
    {
        using var done = new CancellationTokenSource();
        var pause = Pause.ForAsync(ReleaseLimit, clock, done.Token);
        await Task.WhenAny(released.Task.InCallersContext(), pause);
        done.Cancel();
        await pause;
    }

    static Refusal IsDelegated() => Refusal.Conflict(
        "another client is writing this upload. Wait for it, or end it with 'spm task cancel'; 'spm task list' shows its id.");
}
