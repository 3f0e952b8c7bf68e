using OvirtSpm.Api.Http;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Leases;
using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Setup;

/// <summary>H24: whether a new host gets the setting <c>restartGuests</c>.</summary>
/// <param name="Words">The choice and its reason, for the plan.</param>
sealed record RestartChoice(bool IsOn, string Words)
{
    static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(5), RenewalMargin = TimeSpan.FromSeconds(5);

    /// <summary>H28. A Pacemaker without guests counts too, because a new host has yet to get them.</summary>
    static RestartChoice? BesideManager
    {
        get
        {
            if (Directory.Exists("/etc/pve"))
            {
                return new(false, "off, because Proxmox VE manages this host's guests");
            }
            return File.Exists("/var/lib/pacemaker/cib/cib.xml") ? new(false, "off, because this host is in a Pacemaker cluster") : null;
        }
    }

    public static RestartChoice ForNewPool() => BesideManager ?? new(true, "on: this host restarts the marked guests of a failed host");

    /// <summary>
    /// Takes the setting from a member that renews on this storage. An answer alone proves nothing, because a clone of the storage also
    /// records the addresses of production, and a node on it would start a duplicate of each marked guest.
    /// </summary>
    public static async Task<RestartChoice> OfMembersAsync(IControlArea domain, IReadOnlyList<HostRecord> members)
    {
        if (BesideManager is { } off)
        {
            return off;
        }
        var answers = await Task.WhenAll(members.Select(HasSettingAsync));
        var candidates = members.Where((_, at) => answers[at]).ToList();
        if (candidates is [])
        {
            return Off("no member that answers has the setting");
        }
        if (await FindRenewingAsync(domain, candidates) is not { } member)
        {
            return Off("no member with the setting renews its host id on this storage, which may be a clone");
        }
        return new(true, $"on, as on '{member.Name}': this host restarts the marked guests of a failed host");
    }

    static RestartChoice Off(string why) => new(false, $"off, because {why}. \"restartGuests\": true in the settings turns them on");

    static async Task<bool> HasSettingAsync(HostRecord member)
    {
        if (!Uri.TryCreate($"{member.Url.TrimEnd('/')}/healthz", UriKind.Absolute, out var address) || address.Scheme != Uri.UriSchemeHttp)
        {
            return false;
        }
        using var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false };
        using var client = new HttpClient(handler) { Timeout = AnswerLimit };
        try
        {
            using var reply = await client.GetAsync(address, HttpCompletionOption.ResponseHeadersRead);
            return reply.Headers.Contains(Access.RestartsHeader);
        }
        catch (Exception silent) when (Defects.IsExpected(silent))
        {
            return false;
        }
    }

    static async Task<HostRecord?> FindRenewingAsync(IControlArea domain, List<HostRecord> members)
    {
        HostRecord? MemberOf(HostHolder? holder) => holder is { IsReadable: true }
            ? members.Find(member => member.Host == holder.HostId && member.Generation == holder.Lease!.OwnerGeneration) : null;

        var time = LeaseTiming.CloneWatchTime(TimeSpan.FromSeconds(members.Max(member => member.IoTimeoutSeconds))) + RenewalMargin;
        await Console.Error.WriteLineAsync($"spm: waiting up to {time.TotalSeconds:0} s for a member to renew its host id on this storage");
        var watch = new HostWatch(domain, ThisHost.BootClock);
        var held = (await watch.HeldAsync()).Where(holder => MemberOf(holder) is not null).ToList();
        using var limit = new CancellationTokenSource(time);
        try
        {
            return MemberOf(await watch.FindLivingAsync(held, limit.Token));
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }
}
