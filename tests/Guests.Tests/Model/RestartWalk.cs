namespace OvirtSpm.Guests.Tests.Model;

/// <summary>Random stories of a marked guest and its two hosts. After each, the guest does what its owner last wanted.</summary>
sealed class RestartWalk(RestartModel model, TestChoice choice)
{
    readonly List<string> steps = [];

    /// <summary>Null while a stop is noted only on a host that was fenced, which is the gap of H29.</summary>
    bool? isWanted = true;

    /// <summary>The host that has the only note of the guest's stop.</summary>
    GuestHost? keeper;

    bool isSaved;

    /// <summary>These happen in a healthy pool, at the beginning of a story.</summary>
    Action[] Openings =>
    [
        Start, Start, Stop, Migrate, StopDuringMigration, CrashDuringMigration, LoseMedium, Nothing, RebootGuest, PowerFirstRunOff, Save,
        Halt,
    ];

    Action<GuestHost>[] Events =>
    [
        CutPower, Reboot, ShutDown, StopNode, RestartNode, RestartLibvirt, CutNetwork, CutStorage, Isolate, Crash, Crash, PowerGuestOff,
    ];

    GuestHost? Runner => Array.Find(model.World.Hosts, host => host.Libvirt.Running is not null);

    GuestHost? Saver => Array.Find(model.World.Hosts, host => host.Folder.HasManagedSave("vm"));

    /// <returns>The violated rule and the steps that led to it; null if all rules held.</returns>
    public static string? Run(ulong seed, int rounds)
    {
        using var model = new RestartModel(seed: seed, prepare: world => world.Power!.IsWatched = seed % 2 == 1);
        var walk = new RestartWalk(model, new TestChoice(seed));
        model.Surfaces = new Surfaces(model) { IsWanted = () => walk.isWanted == true };
        if (seed % 3 == 1)
        {
            model.SlowStartsDown();
        }
        try
        {
            for (var round = 0; round < rounds; round++)
            {
                walk.PlayStory();
            }
            return null;
        }
        catch (Exception violated) when (violated is Xunit.Sdk.XunitException or Refusal)
        {
            return $"seed {seed}: {violated.Message}\n  {string.Join("\n  ", walk.steps.TakeLast(12))}\n{model.World.LastSteps}";
        }
    }

    static void Nothing()
    {
    }

    static void CutPower(GuestHost host) => host.PowerOff();

    static void Reboot(GuestHost host)
    {
        host.PowerOff();
        host.PowerOn();
    }

    static void StopNode(GuestHost host) => host.StopNode();

    static void RestartNode(GuestHost host)
    {
        host.StopNode();
        Repair(host);
    }

    static void CutNetwork(GuestHost host) => host.IsCutOff = true;

    static void CutStorage(GuestHost host) => host.HasLostStorage = true;

    static void Isolate(GuestHost host) => (host.IsCutOff, host.HasLostStorage) = (true, true);

    static void Repair(GuestHost host)
    {
        (host.IsCutOff, host.HasLostStorage) = (false, false);
        if (host.HasWithdrawn)
        {
            host.PowerOff();
        }
        if (!host.HasPower)
        {
            host.PowerOn();
        }
        else if (host.IsStopped)
        {
            host.Start();
        }
    }

    GuestHost PickHost() => model.World.Hosts[choice.Pick(2, "host")];

    GuestHost OtherThan(GuestHost host) => model.World.Hosts.Single(one => one != host);

    void Start()
    {
        var host = Runner ?? PickHost();
        if (Saver is { } saver && saver != host)
        {
            Assert.True(Record.Exception(() => model.Start(host)) is Refusal { Reason: GuestRequest.SavedMemory },
                "G7: the saved guest has started on another host");
            host = choice.Pick(2, "resume") == 0 ? saver : host;
            if (host != saver)
            {
                model.DiscardMemory(host);
            }
        }
        model.Start(host);
        (isWanted, isSaved) = (true, false);
    }

    void RebootGuest()
    {
        Start();
        model.EndFirstRun(Runner!, "guest-reset");
    }

    void PowerFirstRunOff()
    {
        Start();
        model.EndFirstRun(Runner!, "guest-shutdown");
        isWanted = false;
    }

    void Save()
    {
        Start();
        model.Save(Runner!);
        (isWanted, isSaved) = (false, true);
    }

    void Halt()
    {
        Start();
        Runner!.Libvirt.Status = "migrating";
        PassWithoutNeedlessFence(70);
        Start();
        Assert.Equal("running", Runner.Libvirt.Status);
    }

    void Stop()
    {
        model.Stop(PickHost(), force: choice.Pick(2, "force") == 0);
        isWanted = false;
    }

    void Migrate()
    {
        var source = BeginMigration();
        model.CompleteMigration(source, OtherThan(source));
    }

    void StopDuringMigration()
    {
        EndDuringMigration("destroyed");
        isWanted = false;
    }

    void CrashDuringMigration() => EndDuringMigration("crashed");

    /// <summary>libvirt calls the destination's end a crash, whatever has happened on the source.</summary>
    void EndDuringMigration(string reason)
    {
        var source = BeginMigration();
        model.End(source, reason);
        model.End(OtherThan(source), "crashed");
    }

    GuestHost BeginMigration()
    {
        Start();
        var source = Runner!;
        model.BeginMigration(source, OtherThan(source));
        return source;
    }

    void LoseMedium() => model.StartsFail = true;

    void ShutDown(GuestHost host) => model.ShutDown(host);

    void RestartLibvirt(GuestHost host)
    {
        host.Libvirt.IsReachable = false;
        PassWithoutNeedlessFence(5);
        host.Libvirt.IsReachable = true;
    }

    void Crash(GuestHost _)
    {
        if (Runner is { } host)
        {
            model.End(host, "crashed");
        }
    }

    void PowerGuestOff(GuestHost _)
    {
        if (Runner is { } host)
        {
            model.End(host, "shutdown");
            (isWanted, keeper) = (false, model.Site.Stored()!.IsRunning ? host : null);
        }
    }

    void PlayStory()
    {
        var opening = Openings[choice.Pick(Openings.Length, "opening")];
        steps.Add(opening.Method.Name);
        opening();
        for (var left = 1 + choice.Pick(3, "events"); left > 0; left--)
        {
            var (host, happen) = (PickHost(), Events[choice.Pick(Events.Length, "event")]);
            var seconds = 1 + choice.Pick(25, "duration");
            steps.Add($"{happen.Method.Name} on {host.Name}, and {seconds} s");
            happen(host);
            PassWithoutNeedlessFence(seconds);
        }
        steps.Add("repair");
        Array.ForEach(model.World.Hosts, Repair);
        PassWithoutNeedlessFence(160);
        CheckQuietPoint();
    }

    void CheckQuietPoint()
    {
        if (model.StartsFail && isWanted == true && Runner is null)
        {
            Assert.True(model.Warnings(ProblemCode.GuestInterrupted) is [_], "H31: health does not name the guest that cannot start");
        }
        if (model.StartsFail)
        {
            model.StartsFail = false;
            PassWithoutNeedlessFence(360);
        }
        isWanted ??= Runner is not null;
        Assert.True(isWanted == false || Runner is not null, "H19: the wanted guest does not run");
        Assert.True(isWanted == true || Runner is null, "H29: the stopped guest runs");
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
        Assert.True(isSaved == (Saver is not null), "G7: the guest has lost its saved memory");
        Assert.True(isSaved == (model.Listed(PickHost()).State == DefinitionReply.Saved), "G7: the list is wrong about saved memory");
        keeper = null;
        if (Runner is { } host)
        {
            // This renews its attempts.
            model.Start(host);
        }
    }

    void PassWithoutNeedlessFence(int seconds)
    {
        var spared = model.World.Hosts.Where(host => host.Answers || host is { HasPower: true, HasLostStorage: false, Service: not null });
        var names = spared.Select(host => host.Name).ToList();
        model.Fenced.Clear();
        model.Pass(seconds);
        Assert.False(model.Fenced.Intersect(names).Any(), "H20: a host was fenced although it answered or renewed");
        if (keeper is not null && Runner is not null && model.Site.WasFenced(keeper))
        {
            isWanted = null;
        }
    }
}
