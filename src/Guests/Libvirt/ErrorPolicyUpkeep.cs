using OvirtSpm.Guests.Requests;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>G10: the loop that corrects the error policy in libvirt's definitions, and names the guests that run without it.</summary>
sealed class ErrorPolicyUpkeep(AttachmentService disks, DomainDisks poolDisks, GuestDefinitions definitions)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(5), Retry = TimeSpan.FromSeconds(30);

    readonly LiveHost host = disks.Host;
    readonly DomainScan defined = new(LibvirtFiles.DefinitionFolder(disks.Host.Libvirt.Root));
    readonly DomainScan running = new(LibvirtFiles.RunningFolder(disks.Host.Libvirt.Root));

    /// <summary>When libvirt last refused to correct a definition.</summary>
    readonly Dictionary<Guid, long> failures = [];

    List<DomainXml>? examined;

    public IReadOnlyList<WarningReply> Warnings { get; private set; } = [];

    public Task RunAsync(CancellationToken stop) =>
        host.Libvirt.CanReadFiles ? disks.EveryAsync("correcting error policies", Interval, RunRoundAsync, stop) : Task.CompletedTask;

    public async Task RunRoundAsync()
    {
        Warnings = [.. running.Read().Select(WarningOf).OfType<WarningReply>()];
        var domains = defined.Read();
        if (ReferenceEquals(domains, examined) || !host.Libvirt.IsReachable)
        {
            return;
        }
        var isComplete = true;
        foreach (var domain in domains)
        {
            isComplete &= await TryCorrectAsync(domain);
        }
        examined = isComplete ? domains : null;
    }

    /// <summary>Corrects the stored definition of this domain. libvirt is called only if the given XML needs it.</summary>
    public async Task CorrectAsync(DomainXml domain)
    {
        if (poolDisks.WithoutErrorPolicy(domain) is [_, ..] found)
        {
            await definitions.CorrectErrorPolicyAsync(domain.Uuid, [.. found.Select(disk => disk.Xml.Target)]);
        }
    }

    /// <summary>One guest must not keep the others from being corrected.</summary>
    async Task<bool> TryCorrectAsync(DomainXml domain)
    {
        var hasFailed = failures.TryGetValue(domain.Uuid, out var failedAt);
        if (hasFailed && host.Clock.GetElapsedTime(failedAt) < Retry)
        {
            return false;
        }
        try
        {
            await CorrectAsync(domain);
            failures.Remove(domain.Uuid);
            return true;
        }
        catch (Refusal refused)
        {
            failures[domain.Uuid] = host.Clock.GetTimestamp();
            if (!hasFailed)
            {
                host.Log.Warn($"the error policy in the definition of guest '{domain.Name}' cannot be corrected now: {refused.Message}");
            }
            return false;
        }
    }

    WarningReply? WarningOf(DomainXml domain)
    {
        if (poolDisks.WithoutErrorPolicy(domain) is not [_, ..] found)
        {
            return null;
        }
        var targets = string.Join(", ", found.Select(disk => disk.Xml.Target));
        var text = $"guest '{domain.Name}' runs without error_policy='stop' for the reads and writes of {targets}, so a storage failure "
            + "would give it I/O errors instead of pausing it. Shut it down and start it again";
        return new WarningReply(WarningReply.Care, text) { Code = ProblemCode.Guest, Guest = domain.Name };
    }
}
