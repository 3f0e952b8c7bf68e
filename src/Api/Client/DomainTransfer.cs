namespace OvirtSpm.Api.Client;

/// <summary>Has the SPM of one domain fetch volumes from another, with a token that lasts as long as the transfer.</summary>
static class DomainTransfer
{
    const string Mover = "mover";

    /// <summary>As the hosts know it: the address that a client uses may be another machine to the one that does the work.</summary>
    public static string SpmOf(StatusReply status) => status.LeaderUrl is { Length: > 0 } known
        ? known : throw Refusal.Unavailable($"domain {status.Domain} currently has no SPM. Try again in a few seconds.")
            .Because(FailoverReasons.NoSpm);

    /// <param name="isPrivate">False if the connection to the target could be overheard; no token is sent then.</param>
    public static async Task<VolumeReply> RunAsync(
        IStoragePool source, NodeClient target, ArrivalRequest request, IProgress<double> progress, CancellationToken stop,
        bool isPrivate = true)
    {
        var (name, token) = isPrivate ? await AllowAsync(source) : ("", null);
        var isOver = true;
        try
        {
            return await target.AskAsync(request with { Token = token }, progress, stop);
        }
        catch (Exception unknown) when (unknown is not (Refusal { Silence: null } or OperationCanceledException))
        {
            // It may go on without us, and needs the token.
            isOver = false;
            throw;
        }
        finally
        {
            if (token is not null && isOver)
            {
                await ForbidAsync(source, name);
            }
        }
    }

    static async Task ForbidAsync(IStoragePool source, string name)
    {
        try
        {
            await source.AskAsync(new RemoveGrantRequest(name, Mover));
        }
        catch (Refusal)
        {
            // It ends by itself, and the volume has moved.
        }
    }

    /// <summary>For as long as the largest disk may take: the other pool may ask this one for volumes.</summary>
    /// <returns>No token if the source runs a release without tokens.</returns>
    static async Task<(string Name, string? Token)> AllowAsync(IStoragePool source)
    {
        var (name, secret) = ($"move-{Guid.NewGuid():N}"[..13], AccessToken.NewSecret());
        try
        {
            var grant = await source.AskAsync(
                new AddGrantRequest(name, Mover, AccessToken.HashOf(secret), DateTimeOffset.UtcNow + PoolRoutes.LongestMove));
            return (name, grant.Pin is { } pin ? new AccessToken(pin, grant.Number, secret).Reveal() : null);
        }
        catch (Refusal old) when (old.IsUnknownThere)
        {
            return (name, null);
        }
    }
}
