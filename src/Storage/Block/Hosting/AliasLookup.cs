using OvirtSpm.Api.Client;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Has the SPM resolve an alias from its memory, so that this host need not read every slot of a large domain.</summary>
sealed class AliasLookup(PoolDomain domain, Func<LeaderRoute> leader, MemberClients members)
{
    public static readonly TimeSpan Limit = TimeSpan.FromMilliseconds(500);

    /// <summary>Up to this many volumes, reading all slots is cheap (about one read), so the SPM is not asked.</summary>
    const int FewVolumes = 128;

    /// <returns>The volume's UUID; otherwise the reference itself, for a look-up on the storage.</returns>
    public async Task<string> ResolveAsync(string reference)
    {
        try
        {
            return !Guid.TryParseExact(reference, "D", out _) && domain.Latest.LogicalVolumes.Length > FewVolumes
                && leader() is LeaderRoute.There spm && await members.At(spm.Url).AskAsync(new GetVolumeRequest(reference)) is var found
                && found.Alias == reference ? found.Volume : reference;
        }
        catch (Refusal)
        {
            return reference;
        }
    }
}
