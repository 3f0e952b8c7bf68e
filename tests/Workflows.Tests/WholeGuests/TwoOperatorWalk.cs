using OvirtSpm.Guests.Store;
using OvirtSpm.Workflows.Tests.Backups;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

/// <summary>Two operators give random commands, whose steps alternate at random. Nodes die or are fenced, and the guest writes.</summary>
sealed class TwoOperatorWalk(ThreeHosts hosts, int seed)
{
    /// <summary>Why a command may be refused when nothing else is running.</summary>
    const string Futile = "already has a snapshot|has no snapshot|lack snapshot|already exists";

    readonly Random random = new(seed);
    readonly List<SteppedRun> runs = [];
    readonly Dictionary<SteppedRun, Guid> attempts = [];

    /// <summary>The snapshots that were reported as taken, and that no command has begun to remove. Oldest first.</summary>
    readonly List<(string Name, int Number)> taken = [];

    TestNode? fenced;

    /// <summary>The guest has written since the last revert stored its definition.</summary>
    bool hasWritten;

    public List<string> Trace { get; } = [];

    bool Exists => hosts.World.Guests.Contains(hosts.Guest);

    List<SteppedRun> Living => runs.FindAll(run => !run.HasEnded && !run.IsKilled);

    public async Task RoundAsync()
    {
        hosts.Guest.Host = Pick<string?>([null, null, "host2", "host3"]);
        Trace.Add($"a round begins with the guest on '{hosts.Guest.Host}'");
        await WriteAsync();
        for (var commands = 4; commands > 0 || Living is not [];)
        {
            if (commands > 0 && (Living is [] || random.Next(3) == 0) && !Living.Exists(run => run.Request is HoldGuestRequest))
            {
                commands--;
                await CommandAsync();
            }
            else
            {
                await ActAsync(Pick(runs.FindAll(run => !run.HasEnded && MayStep(run))));
            }
        }
        hosts.Fence(fenced = null);
        await RepeatAsync();
        await CheckRoundAsync();
    }

    T Pick<T>(List<T> choices) => choices[random.Next(choices.Count)];

    bool HoldsClaim(SteppedRun run) => hosts.Guest.Claims?.Any(claim => claim.Attempt == attempts.GetValueOrDefault(run)) == true;

    /// <summary>A run that follows another one's task would only wait.</summary>
    bool MayStep(SteppedRun run) => !run.IsAt(SteppedRun.Follows) || Living.TrueForAll(other => other.IsAt(SteppedRun.Follows));

    GuestRequest AnyRequest()
    {
        var known = hosts.Guest.Entries.ConvertAll(one => one.Entry.Name);
        var name = Pick(known is [] ? ["a"] : known);
        return random.Next(known is [] ? 8 : 20) switch
        {
            0 => new DeleteGuestRequest(Disks: true),
            1 => new CloneGuestRequest("copy"),
            2 => ThreeHosts.Restore,
            < 8 => new SnapshotGuestRequest(Pick(["a", "b", "c"])),
            < 11 => new DeleteGuestSnapshotRequest(name),
            _ => new RevertGuestRequest(name),
        };
    }

    async Task CommandAsync()
    {
        if (!Exists)
        {
            return;
        }
        var host = Pick([.. new[] { hosts.Second, hosts.Third }.Where(one => one != fenced)]);
        var holder = Living.Find(run => run.Host != fenced && HoldsClaim(run));
        var request = holder is not null && random.Next(3) == 0 ? holder.Request : AnyRequest();
        Trace.Add($"{host.HostName} is given {request.GetType().Name} {SteppedRun.NameOf(request)}");
        if (request is HoldGuestRequest && holder is null)
        {
            await LetSpmFinishAsync();
        }
        SteppedRun? run = null;
        var refusal = await Record.ExceptionAsync(async () => run = await hosts.BeginAsync(host, request)) ?? run!.Failure;
        if (holder is not null && holder.Request == request)
        {
            Assert.True(run == holder, $"H35: an equal command has not joined {holder}: {refusal}");
        }
        else if (holder is not null)
        {
            var busy = $"is running on '{holder.Host.HostName}'. Wait for it with 'spm task wait {holder.TaskId}'";
            Assert.True(refusal?.Message.Contains(busy, StringComparison.Ordinal), $"H35: a command has run beside {holder}: {refusal}");
        }
        Assert.True(refusal is null or Refusal, $"{refusal}");
        if (run is not null && !runs.Contains(run))
        {
            runs.Add(run);
        }
    }

    async Task ActAsync(SteppedRun run)
    {
        switch (random.Next(12))
        {
            case 0 or 1 when !run.IsKilled:
                Trace.Add($"{run} is killed");
                await hosts.KillAsync(run);
                if (!run.IsAt(SteppedRun.InSpm) && random.Next(3) == 0)
                {
                    await hosts.StepAsync(run, Refusal.Unavailable("the request was lost."));
                }
                break;
            case 2 when fenced is null && !Living.Exists(one => one.Request is HoldGuestRequest):
                Trace.Add($"{run.Host.HostName} is fenced");
                hosts.Fence(fenced = run.Host);
                break;
            case 3:
                await WriteAsync();
                break;
            default:
                // The steps of the dead and the fenced tend to come late.
                var isSlow = run.IsKilled || run.Host == fenced;
                for (var steps = isSlow ? random.Next(4) / 3 : random.Next(1, 6); steps > 0 && !run.HasEnded && MayStep(run); steps--)
                {
                    await StepAsync(run);
                }
                break;
        }
    }

    /// <summary>A successor waits for the steps that the SPM has admitted.</summary>
    async Task LetSpmFinishAsync()
    {
        foreach (var run in runs.FindAll(run => run.IsAt(SteppedRun.InSpm)))
        {
            await StepAsync(run);
        }
    }

    async Task StepAsync(SteppedRun run)
    {
        if (run.IsAt(SteppedRun.EndsAttempt))
        {
            await LetSpmFinishAsync();
        }
        Trace.Add($"{run}{(run.IsKilled ? ", killed" : "")}: {run.Next}");
        var (isClaim, before) = (run.IsAt("CALL Claim"), hosts.Guest.Claims ?? []);
        var ownsGuest = run.TaskId is null || HoldsClaim(run);
        if (ownsGuest && (run.IsAt("/v1/volumes") || run.IsAt("CALL Block") || run.TaskId is null))
        {
            ExpectLoss(run.Request);
        }
        hasWritten &= !(ownsGuest && run.IsAt("CALL EndRollback"));
        await hosts.StepAsync(run);
        if (isClaim && hosts.Guest.Claims?.Except(before).FirstOrDefault() is { } claim)
        {
            attempts[run] = claim.Attempt;
        }
        Assert.True(run.Failure is null or Refusal || run.IsKilled, $"{run.Failure}");
        if (run is { HasEnded: true, Failure: null, IsKilled: false } && ownsGuest)
        {
            NoteSuccess(run.Request);
        }
        await CheckStartAsync();
    }

    void ExpectLoss(GuestRequest request)
    {
        var at = taken.FindIndex(one => one.Name == SteppedRun.NameOf(request));
        if (request is DeleteGuestSnapshotRequest && at >= 0)
        {
            taken.RemoveAt(at);
        }
        if (request is RevertGuestRequest or DeleteGuestRequest or HoldGuestRequest)
        {
            taken.RemoveRange(at + 1, taken.Count - at - 1);
        }
    }

    void NoteSuccess(GuestRequest request)
    {
        var at = taken.FindIndex(one => one.Name == SteppedRun.NameOf(request));
        if (request is RevertGuestRequest && at >= 0 && !hasWritten)
        {
            Assert.Equal(taken[at].Number, hosts.Guest.Firmware);
        }
        if (request is SnapshotGuestRequest snapshot)
        {
            Assert.True(at < 0, $"H35: snapshot '{snapshot.Name}' was taken twice");
            var archive = hosts.Guest.Entries.Single(one => one.Entry.Name == snapshot.Name).Archive;
            taken.Add((snapshot.Name, BitConverter.ToInt32(GuestArchive.Read(archive).Firmware.Files["nvram"])));
        }
    }

    /// <summary>A guest that may start has the number of its UEFI variables on all disks.</summary>
    async Task CheckStartAsync(ModelGuest? copy = null)
    {
        if (copy is not null || Exists && hosts.Guest.Rollback is null)
        {
            var guest = copy ?? hosts.Guest;
            var numbers = await hosts.ReadAsync(guest);
            Assert.True(numbers.All(number => number == guest.Firmware),
                $"H36: '{guest.Name}' would start with {string.Join(" and ", numbers)} on its disks, and {guest.Firmware} in its firmware");
        }
    }

    async Task WriteAsync()
    {
        // A real guest cannot start and change its firmware state between two calls of a snapshot.
        if (Exists && hosts.Guest.Rollback is null && !runs.Exists(run => run.IsAt("CALL PutSnapshot")))
        {
            await hosts.WriteAsync();
            hasWritten = true;
            Trace.Add($"the guest writes {hosts.Guest.Firmware}");
        }
    }

    /// <summary>Repeats the command that blocks the guest, and then the other killed ones. Their last steps arrive afterwards.</summary>
    async Task RepeatAsync()
    {
        var killed = runs.FindAll(run => run.IsKilled);
        if (Exists && hosts.Guest.Rollback is not null)
        {
            var request = hosts.Guest.Unfinished?.Split(' ') switch
            {
                null => ThreeHosts.Restore,
                [_, _, "revert", .., var name] => new RevertGuestRequest(name),
                _ => new DeleteGuestRequest(Disks: true),
            };
            var failure = await RunAloneAsync(request);
            Assert.True(failure is null, $"H36: the guest stays blocked: {failure}");
        }
        foreach (var run in killed.Where(run => Exists && run.Request is not (DeleteGuestRequest or HoldGuestRequest)))
        {
            Assert.Matches($"^$|{Futile}", (await RunAloneAsync(run.Request))?.Message ?? "");
        }
        await WriteAsync();
        while (killed.Find(run => !run.HasEnded) is { } late)
        {
            await StepAsync(late);
        }
    }

    async Task<Exception?> RunAloneAsync(GuestRequest request)
    {
        Trace.Add($"{request.GetType().Name} {SteppedRun.NameOf(request)} is repeated");
        if (request is HoldGuestRequest)
        {
            await LetSpmFinishAsync();
        }
        var run = await hosts.BeginAsync(Pick([hosts.Second, hosts.Third]), request);
        while (!run.HasEnded)
        {
            await StepAsync(run);
        }
        return run.Failure;
    }

    async Task CheckRoundAsync()
    {
        runs.Clear();
        foreach (var copy in hosts.World.Guests.FindAll(guest => guest != hosts.Guest))
        {
            await CheckStartAsync(copy);
            await hosts.World.DeleteAsync(copy);
        }
        if (!Exists)
        {
            Assert.DoesNotContain(await hosts.World.AliasesAsync(), alias => alias is "vm-0" or "vm-1");
            taken.Clear();
            await hosts.ResetAsync();
        }
        var listed = await hosts.SnapshotsAsync();
        foreach (var (name, number) in taken)
        {
            Assert.True(listed.Contains($"{name} complete"), $"H35: snapshot '{name}' was reported as taken, and is lost");
            Assert.Equal([number, number], await hosts.ReadAsync(hosts.Guest, name));
        }
    }
}
