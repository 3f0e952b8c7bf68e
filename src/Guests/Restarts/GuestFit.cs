using System.Collections.Concurrent;
using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Restarts;

/// <summary>H31: the one check of whether this host has what a guest needs. It runs beforehand, and before a start or migration.</summary>
sealed class GuestFit(LiveHost host, DefinitionStore store, RestartHost machine, GuestFolder folder)
{
    static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(3), PresenceLasts = TimeSpan.FromMinutes(10);

    readonly ConcurrentDictionary<GuestNeed, SharedRun<Task<bool>>> queries = [];
    readonly ConcurrentDictionary<GuestNeed, long> foundAt = [];
    Dictionary<Guid, (string Xml, List<GuestNeed> Needs)> needs = [];

    /// <summary>Why this host could not start each marked guest of another host, as of the last step.</summary>
    public IReadOnlyDictionary<Guid, string> Unfit { get; private set; } = new Dictionary<Guid, string>();

    /// <summary>libvirt's socket outlasts a daemon that hangs or has crashed.</summary>
    public bool IsLibvirtSilent { get; private set; }

    /// <summary>Only what is missing is asked for in every step, so that its repair soon shows.</summary>
    public async Task StepAsync()
    {
        var isAsked = machine.Receives && folder.HasLibvirt;
        var others = store.Seen.Where(guest => isAsked && guest.Record is { IsMoving: false } record && record.Host != Self);
        needs = others.DistinctBy(guest => guest.Uuid).ToDictionary(guest => guest.Uuid, NeedsOf);
        var all = needs.Values.SelectMany(guest => guest.Needs).Distinct().ToList();
        if (all is [] && !IsLibvirtSilent)
        {
            Unfit = new Dictionary<Guid, string>();
            return;
        }
        var missing = await FindMissingAsync(all.Union([GuestNeed.Libvirt]).Where(need => !IsKnownPresent(need)));
        missing.Remove(GuestNeed.Libvirt);
        Dictionary<Guid, string> unfit = [];
        foreach (var (guest, (_, own)) in needs)
        {
            if (own.Find(missing.Contains) is { } lacking)
            {
                unfit[guest] = lacking.Lack;
            }
        }
        Unfit = unfit;
    }

    /// <param name="isLastHost">The guest has run here, so libvirt alone judges whether it still can.</param>
    /// <returns>Null if the guest fits now.</returns>
    public async Task<string?> WhyNotAsync(DomainXml definition, bool isLastHost) =>
        (await FindMissingAsync([GuestNeed.Libvirt, .. isLastHost ? [] : GuestNeed.Of(definition)])).FirstOrDefault()?.Lack;

    /// <inheritdoc cref="FitReply.Missing"/>
    public async Task<List<string>> MissingAsync(FitRequest request)
    {
        var asked = (request.Needs ?? []).Select(GuestNeed.Parse).OfType<GuestNeed>();
        var due = asked.Where(need => !(request.IsRoutine && need.Kind is NeedKind.Network or NeedKind.Secret && IsKnownPresent(need)));
        return (await FindMissingAsync(due)).ConvertAll(need => need.Text);
    }

    /// <summary>A path on a share that hangs is not known to be gone.</summary>
    public async Task<bool> IsGoneAsync(string path) => await HasAsync(new(NeedKind.Path, path)) == false;

    string Self => host.Membership.Identity.Name;

    (string Xml, List<GuestNeed> Needs) NeedsOf(RegisteredGuest guest)
    {
        var xml = guest.Valid.Xml;
        if (needs.TryGetValue(guest.Uuid, out var known) && known.Xml == xml)
        {
            return known;
        }
        return (xml, RestartMark.IsIn(guest.Record) ? [GuestNeed.Libvirt, .. GuestNeed.Of(guest.Definition)] : []);
    }

    bool IsKnownPresent(GuestNeed need) => foundAt.TryGetValue(need, out var at) && host.Clock.GetElapsedTime(at) < PresenceLasts;

    async Task<List<GuestNeed>> FindMissingAsync(IEnumerable<GuestNeed> asked)
    {
        List<GuestNeed> missing = [];
        foreach (var need in asked.OrderBy(need => need.Kind).ToList())
        {
            var isPresent = !(IsLibvirtSilent && need.Kind is NeedKind.Network or NeedKind.Secret) && await HasAsync(need) == true;
            if (need == GuestNeed.Libvirt)
            {
                IsLibvirtSilent = !isPresent;
            }
            if (isPresent)
            {
                foundAt[need] = host.Clock.GetTimestamp();
                continue;
            }
            foundAt.TryRemove(need, out _);
            missing.Add(need);
        }
        return missing;
    }

    /// <returns>Null if there is no answer.</returns>
    async Task<bool?> HasAsync(GuestNeed need)
    {
        try
        {
            return await queries.GetOrAdd(need, _ => new()).Join(() => machine.HasAsync(need)).WaitAsync(AnswerLimit, host.Clock);
        }
        catch (Exception silent) when (Defects.IsExpected(silent))
        {
            return null;
        }
    }
}
