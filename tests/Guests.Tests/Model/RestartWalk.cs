namespace OvirtSpm.Guests.Tests.Model;

/// <summary>Random failures of two hosts that overlap. After each recovery, the marked guest runs exactly once.</summary>
sealed class RestartWalk(RestartModel model, TestChoice choice)
{
    readonly List<string> steps = [];

    Action<GuestHost>[] Failures => [CutPower, Reboot, StopNode, CutNetwork, CutStorage, Isolate];

    /// <returns>The violated rule and the steps that led to it; null if all rules held.</returns>
    public static string? Run(ulong seed, int rounds)
    {
        using var model = new RestartModel(seed: seed);
        var walk = new RestartWalk(model, new TestChoice(seed));
        try
        {
            for (var round = 0; round < rounds; round++)
            {
                walk.FailAndRecover();
            }
            return null;
        }
        catch (Xunit.Sdk.XunitException violated)
        {
            return $"seed {seed}: {violated.Message}\n  {string.Join("\n  ", walk.steps.TakeLast(10))}\n{model.World.LastSteps}";
        }
    }

    static void CutPower(GuestHost host) => host.PowerOff();

    static void Reboot(GuestHost host)
    {
        host.PowerOff();
        host.PowerOn();
    }

    static void StopNode(GuestHost host) => host.StopNode();

    static void CutNetwork(GuestHost host) => host.IsCutOff = true;

    static void CutStorage(GuestHost host) => host.HasLostStorage = true;

    static void Isolate(GuestHost host) => (host.IsCutOff, host.HasLostStorage) = (true, true);

    void FailAndRecover()
    {
        for (var left = 1 + choice.Pick(2, "failures"); left > 0; left--)
        {
            var (host, failure) = (model.World.Hosts[choice.Pick(2, "host")], Failures[choice.Pick(Failures.Length, "failure")]);
            var seconds = 1 + choice.Pick(25, "duration");
            steps.Add($"{failure.Method.Name} on {host.Name}, and {seconds} s");
            failure(host);
            PassWithoutNeedlessFence(seconds);
        }
        steps.Add("repair");
        Array.ForEach(model.World.Hosts, Repair);
        PassWithoutNeedlessFence(160);
        Assert.True(model.RunsOn.Count() == 1, "H19: the marked guest does not run after the recovery");
        // This renews its attempts.
        model.Start(model.World.Hosts.Single(host => host.Libvirt.Running is not null));
    }

    void PassWithoutNeedlessFence(int seconds)
    {
        var spared = model.World.Hosts.Where(host => host.Answers || host is { HasPower: true, HasLostStorage: false, Service: not null });
        var names = spared.Select(host => host.Name).ToList();
        model.Fenced.Clear();
        model.Pass(seconds);
        Assert.False(model.Fenced.Intersect(names).Any(), "H20: a host was fenced although it answered or renewed");
    }

    static void Repair(GuestHost host)
    {
        (host.IsCutOff, host.HasLostStorage) = (false, false);
        if (!host.HasPower)
        {
            host.PowerOn();
        }
        else if (host.IsStopped)
        {
            host.Start();
        }
    }
}
