namespace OvirtSpm.VolumeOps.Images;

/// <summary>A session in which a client reads a disk in pieces. The disk does not change until the session ends.</summary>
sealed class Download(TimeSpan idleLimit, TimeProvider clock)
{
    readonly DiskSession<IRawDisk> session = new("a download", idleLimit, clock);

    /// <summary>An earlier state of the disk that the client already has; null for a full download.</summary>
    public string? Since { get; init; }

    /// <inheritdoc cref="TransferReply.Version"/>
    public string? Version { get; set; }

    /// <inheritdoc cref="DelegationRequest.Session"/>
    public string Session { get; init; } = "";

    /// <summary>R55: the volumes, for another host that reads them itself; null if the storage is not shared.</summary>
    public IReadOnlyList<ImageLayer>? Chain { get; set; }

    public Task Opened => session.Opened;

    public long SizeBytes { get; private set; }

    public Task RunAsync(IRawDisk source, long sizeBytes, Func<bool> holds, CancellationToken stop)
    {
        SizeBytes = sizeBytes;
        return session.RunAsync(source, holds, stop);
    }

    public void Finish() => session.Finish();

    /// <inheritdoc cref="DiskSession{T}.LimitSilence"/>
    public void LimitSilence(TimeSpan? limit) => session.LimitSilence(limit);

    /// <exception cref="Refusal">The session has ended, so the disk may have changed.</exception>
    public Task ConfirmAsync() => session.UseAsync(_ => Task.CompletedTask);

    public Task ReadAsync(DiskPiece piece) => session.UseAsync(from => from.ReadAsync(piece));

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop) => session.UseAsync(from => from.RunsAsync(stop));
}
