namespace OvirtSpm.Api.Client;

/// <summary>Makes the SPM of one domain fetch volumes from another, with a token that is revoked after the transfer.</summary>
static class DomainTransfer
{
    const string Mover = "mover";

    /// <summary>
    /// The SPM's advertised address. The address that the client uses may lead elsewhere from the host that runs the transfer.
    /// </summary>
    public static string SpmOf(StatusReply status) => status.LeaderUrl is { Length: > 0 } known
        ? known : throw Refusal.Unavailable($"domain {status.Domain} currently has no SPM. Try again in a few seconds.")
            .Because(FailoverReasons.NoSpm);

    /// <param name="isPrivate">False if the connection to the target could be overheard; no token is sent then.</param>
    public static async Task<VolumeReply> RunAsync(
        IStoragePool source, NodeClient target, ArrivalRequest request, IProgress<double> progress, CancellationToken stop,
        bool isPrivate = true)
    {
        var (name, token) = isPrivate ? await GrantAsync(source, request.Volume) : ("", null);
        var isOver = true;
        try
        {
            return await target.AskAsync(request with { Token = token }, progress, stop);
        }
        catch (Exception unknown) when (unknown is not (Refusal { TransportError: null } or OperationCanceledException))
        {
            // The transfer may still be running, and needs the token.
            isOver = false;
            throw;
        }
        finally
        {
            if (token is not null && isOver)
            {
                // The grant expires anyway, and the transfer is over.
                await Refusal.OrNullAsync(() => source.AskAsync(new RemoveGrantRequest(name, Mover)));
            }
        }
    }

    /// <summary>Grants the destination pool access to one volume, for long enough to move the largest disk.</summary>
    static async Task<(string Name, string? Token)> GrantAsync(IStoragePool source, string volume)
    {
        var (name, secret) = ($"move-{Guid.NewGuid():N}"[..13], AccessToken.NewSecret());
        var ends = DateTimeOffset.UtcNow + PoolRoutes.LongestMove;
        var grant = await source.AskAsync(new AddGrantRequest(name, Mover, AccessToken.HashOf(secret), ends) { Volume = volume });
        return (name, grant.Pin is { } pin ? new AccessToken(pin, grant.Number, secret).Reveal() : null);
    }
}
