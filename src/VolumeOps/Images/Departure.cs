namespace OvirtSpm.VolumeOps.Images;

/// <summary>
/// The source side of a move to another domain. It serves reads from the held chain until the target's SPM confirms its copy or times out.
/// </summary>
sealed class Departure(TimeSpan idleLimit, TimeProvider clock)
{
    readonly DiskSession<ILeavingChain> session = new("a move to another domain", idleLimit, clock);

    /// <inheritdoc cref="DepartureRequest.Stays"/>
    public bool Stays { get; init; }

    /// <summary>Completes when the chain is held and can be read.</summary>
    public Task Opened => session.Opened;

    /// <summary>The chain that is being moved; available once <see cref="Opened"/> has completed.</summary>
    public ILeavingChain? Chain { get; private set; }

    public long SizeBytes => Chain?.Volumes.Sum(volume => volume.AllocatedBytes) ?? 0;

    /// <summary>Serves reads until the target confirms its copy. The caller may then remove the chain.</summary>
    public Task RunAsync(ILeavingChain leaving, Func<bool> holds, CancellationToken stop)
    {
        Chain = leaving;
        return session.RunAsync(leaving, holds, stop);
    }

    /// <summary>Confirms that the target has a complete copy. Idempotent, so that the target can retry after a lost reply.</summary>
    public void Finish() => session.Finish();

    /// <summary>
    /// Resets the idle timer. The target needs this while it verifies its copy, because it sends no reads during that time.
    /// </summary>
    public void KeepAlive() => session.KeepAlive();

    /// <exception cref="Refusal">The volume is not part of the chain.</exception>
    public MovedVolume Volume(Guid volume) => Chain?.Volumes.FirstOrDefault(one => one.Uuid == volume)
        ?? throw Refusal.NotFound($"volume {volume} is not part of this move.");

    public Task ReadAsync(Guid volume, long offsetBytes, Memory<byte> into) => session.UseAsync(leaving => leaving.ReadAsync(volume, offsetBytes, into));
}
