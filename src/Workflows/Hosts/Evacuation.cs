using System.Diagnostics;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Workflows.Hosts;

namespace OvirtSpm.Workflows.Hosts;

/// <param name="Result"><c>migrated</c>, <c>started</c> or <c>left</c>.</param>
sealed record EvacuatedGuest(string Guest, string Result, string? Error = null);

/// <summary>Moves a host's guests to another host, one at a time. It keeps no state, and can be repeated.</summary>
/// <remarks>It only requests migrations and starts. R10, R11 and F2 keep a guest from running twice.</remarks>
/// <param name="nodes">This host's node of each domain.</param>
sealed class Evacuation(List<string> nodes, string transport, bool asJson, CancellationToken stop)
{
    static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(20), RetryDelay = TimeSpan.FromSeconds(3);

    readonly List<EvacuatedGuest> outcomes = [];
    readonly Stopwatch elapsed = Stopwatch.StartNew();
    string source = "", target = "";

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(string host, string to)
    {
        await ChooseHostsAsync(host, to);
        if (await ClusterManager.StandbyCommandAsync(source) is { } standby)
        {
            throw Refusal.Conflict("a cluster manager runs the guests, and would undo their moves. "
                + $"Run '{standby}' and 'spm host maintenance {Shell.Word(source)} on' instead.");
        }
        List<GuestReply> running = [];
        List<(string Node, DefinitionReply Guest)> registered = [];
        string? silence = null;
        foreach (var url in nodes)
        {
            await using var node = TokenClient.OfUser(url, AnswerTimeout);
            if ((await node.HostsAsync()).All(one => one.Name != source)
                || LocalDomain.Is((await node.AskAsync(new GetDomainRequest())).Kind))
            {
                continue;
            }
            registered.AddRange((await node.DefinitionsAsync()).Where(guest => guest.Host == source).Select(guest => (url, guest)));
            try
            {
                await node.SetPreferencesAsync(source, new HostWishesRequest(null, Maintenance: true));
                running.AddRange(await (await node.OnAsync(source)).GuestsAsync());
            }
            catch (Refusal down) when (down.Code != RefusalCode.Denied)
            {
                silence = down.Message;
            }
        }
        await MigrateAsync([.. running.DistinctBy(guest => guest.Qmp)]);
        DefinitionVerbs.Warn(silence is null ? []
            : [$"'{source}' is not in maintenance, and only its registered guests are known: {silence}"]);
        foreach (var (url, guest) in registered.Where(one => outcomes.TrueForAll(done => done.Guest != one.Guest.Name)))
        {
            await (guest.State is DefinitionReply.Stopped ? Task.CompletedTask
                : TryAsync(guest.Name, "started", () => StartAsync(url, guest)));
        }
        var left = outcomes.FindAll(one => one.Error is not null);
        Output.Print(asJson, outcomes, PlainText.Line($"{outcomes.Count - left.Count} of {outcomes.Count} guests moved to '{target}'"));
        return left is [] ? 0 : Failures.Report(
            $"not moved from '{source}': {string.Join(", ", left.Select(one => one.Guest))}. " + (silence is null ? "Fix the causes"
                : $"If that host is powered off and is not fenced, run 'spm host confirm-dead {Shell.Word(source)}'")
            + ", and repeat the command.", nameof(RefusalCode.Conflict));
    }

    async Task ChooseHostsAsync(string host, string to)
    {
        await using var node = TokenClient.OfUser(nodes[0], AnswerTimeout);
        var hosts = await node.HostsAsync();
        HostReply Find(string name) => hosts.Where(one => one.Name == name || $"{one.HostId}" == name).MaxBy(one => one.State == "live")
            ?? throw Refusal.NotFound($"the pool has no host '{name}'. 'spm host list' shows its hosts.");
        (source, target) = (Find(host).Name, Find(to).Name);
        if (source == target || Find(to).Maintenance)
        {
            throw Refusal.Invalid($"'{target}' is {(source == target ? "the host to evacuate" : "in maintenance")}. Choose another --to.");
        }
        // This fails if the target does not respond.
        await node.OnAsync(target);
    }

    async Task MigrateAsync(List<GuestReply> watched)
    {
        foreach (var guest in watched.Where(guest => LibvirtAddress.DomainOf(guest.Qmp) is null))
        {
            Note(new(guest.Name, "left", "libvirt does not manage it. Use 'spm guest migrate'."));
        }
        if (watched.TrueForAll(guest => LibvirtAddress.DomainOf(guest.Qmp) is null))
        {
            return;
        }
        await using var node = TokenClient.OfUser(nodes[0]);
        var isLocal = node.Address.StartsWith(LocalSocket.Scheme, StringComparison.Ordinal) || ThisHost.IsHere(node.Address);
        var here = isLocal ? (await node.StatusAsync()).Name : null;
        string UriOf(string host) => host == here ? "qemu:///system" : $"qemu+{transport}://{host}/system";
        async Task<string[]> VirshAsync(params string[] words) =>
            (await HostTool.RunAsync("libvirt-clients", "virsh", [$"--connect={UriOf(source)}", .. words]))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var persistent = await VirshAsync("list", "--persistent", "--name");
        // libvirt also lists the guests that have no disk in the pool.
        foreach (var guest in await VirshAsync("list", "--name"))
        {
            string[] definition = persistent.Contains(guest) ? ["--persistent", "--undefinesource"] : [];
            await TryAsync(guest, "migrated", () =>
                VirshAsync(["migrate", "--live", "--auto-converge", .. definition, "--domain", guest, "--desturi", UriOf(target)]));
        }
    }

    async Task StartAsync(string url, DefinitionReply guest)
    {
        await using var node = await TokenClient.OfUser(url).OnAsync(target);
        // The failed host may have been the SPM, whose successor must first take over.
        var patience = TimeSpan.FromSeconds((await node.StatusAsync()).FailoverBoundSeconds) + 2 * FenceAgents.Limit;
        for (var isFirst = true; ; isFirst = false, await Task.Delay(RetryDelay, stop))
        {
            try
            {
                DefinitionVerbs.Warn((await node.StartGuestAsync($"{guest.Uuid}")).Warnings);
                return;
            }
            catch (Refusal later) when (later.Reason == AttachRequest.HostSilent && elapsed.Elapsed < patience)
            {
                await Console.Error.WriteAsync(isFirst ? PlainText.Line($"spm: waiting for '{source}' to be fenced") + '\n' : "");
            }
        }
    }

    async Task TryAsync(string guest, string result, Func<Task> move)
    {
        stop.ThrowIfCancellationRequested();
        try
        {
            await move();
            Note(new(guest, result));
        }
        catch (Refusal failed)
        {
            Note(new(guest, "left", failed.Message));
        }
    }

    void Note(EvacuatedGuest outcome)
    {
        outcomes.Add(outcome);
        if (!asJson)
        {
            Console.Out.WriteLine(PlainText.Line($"{outcome.Guest}: {(outcome.Error is { } why ? $"not moved: {why}" : outcome.Result)}"));
        }
    }
}
