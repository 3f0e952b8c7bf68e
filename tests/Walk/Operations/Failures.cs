namespace OvirtSpm.Walk.Operations;

/// <summary>Each failure strikes one host while the step's operations run, and ends by itself.</summary>
static class Failures
{
    public static Operation[] All =>
    [
        Failure("kill-node", outage => outage.Node.WhileDown(Libc.Sigkill, outage.Wait)),
        Failure("restart-node", outage => outage.Node.WhileDown(Libc.Sigterm, outage.Wait)),
        Failure("kill-gateway", outage => outage.Host.Gateway.WhileDown(Libc.Sigkill, outage.Wait)),
        Failure("freeze-node", Freeze),
        Failure("fail-storage", outage => BreakPaths(outage, LunView.PathState.Failing)),
        Failure("hang-storage", outage => BreakPaths(outage, LunView.PathState.Hanging)),
        Failure("withdraw-host", Withdraw),
        Failure("cut-network", CutNetwork),
        Failure("power-off", PowerOff),
        Failure("kill-qemu", KillQemu) with { When = pool => pool.Guests is not [] },
        Failure("interrupt-client", outage => outage.User.Pool.Clients.Interrupt(outage.User.Random.Pick([Libc.Sigint, Libc.Sigkill]))),
        Failure("hang-nfs", outage => CutNfs(outage, outage.User.Pool.Hosts)) with { Needs = Platform.Nfs },
        Failure("cut-nfs", outage => CutNfs(outage, [outage.Host])) with { Needs = Platform.Nfs },
        Failure("restart-nfs", RestartNfs) with { Needs = Platform.Nfs },
        Failure("kill-libvirtd", outage => outage.Host.Libvirt!.Daemon.WhileDown(Libc.Sigkill, outage.Wait))
            with { Needs = Platform.Libvirt },
    ];

    static Operation Failure(string name, Action<Outage> inject) => new(name, user =>
    {
        var (pool, random, domain) = (user.Pool, user.Random, user.AnyDomain);
        var spm = pool.Spms[domain];
        var host = pool.Involved is [_, ..] && !random.OneIn(3) ? random.Pick(pool.Involved)
            : random.Pick([spm, spm, user.AnyHost, .. pool.Guests.Select(guest => guest.Vm.Host)]);
        if (pool.Layout.FailsSpm)
        {
            (domain, spm, host) = (Pool.Main, pool.Spms[Pool.Main], pool.Spms[Pool.Main]);
        }
        var isLong = random.OneIn(2) && pool.Layout.LongOutages;
        var duration = pool.IoTimeout * ((isLong ? 14 : 0) + 3 * random.NextDouble());
        // The delay scales with the speed of the machine. Waiting for a few writes then tends to hit the middle of a commit.
        Thread.Sleep(pool.Clients.TypicalDuration * (0.3 + 1.3 * random.NextDouble()));
        if (random.Next(4) < (isLong ? 3 : 1))
        {
            // Operations that await the end of the failure, such as a served backup, are then fully established.
            SpinWait.SpinUntil(() => pool.Clients.AreIdle, 5 * pool.Clients.TypicalDuration);
        }
        var writes = spm.Luns.Writes + random.Next(1, 10);
        SpinWait.SpinUntil(() => spm.Luns.Writes >= writes, 200);
        pool.Victim = host;
        Transcript.Add($"# {name}: host {host}, {duration.TotalSeconds:0.0} s; the SPM of {domain} was {spm}");
        inject(new Outage(user, host, host.Nodes[domain], duration, isLong));
        Transcript.Add($"# {name} ends");
        (pool.Victim, pool.IsFailing) = (null, false);
    }) { IsFailure = true };

    static void Freeze(Outage outage)
    {
        var process = outage.Node.Process;
        process.Signal(Libc.Sigstop);
        outage.Wait();
        process.Signal(Libc.Sigcont);
    }

    static void BreakPaths(Outage outage, LunView.PathState state)
    {
        outage.Host.SetPaths(state);
        outage.Wait();
        RepairPaths(outage.Host);
    }

    /// <summary>R65: the operator does not wait for the paths. A host that cannot withdraw is powered off.</summary>
    static void Withdraw(Outage outage)
    {
        var (user, host) = (outage.User, outage.Host);
        var other = user.Random.Pick(user.Pool.Hosts.FindAll(one => one != host));
        host.SetPaths(LunView.PathState.Failing);
        outage.Wait();
        Retry.Try(() => user.Spm($"host fence {host} --yes", other));
        RepairPaths(host);
    }

    static void RepairPaths(Host host)
    {
        host.SetPaths(LunView.PathState.Up);
        // A node that has just seen a read fail is about to record its withdrawal.
        Thread.Sleep(500);
        if (host.HasWithdrawn && !PowerSwitch.IsOff(host))
        {
            Transcript.Add($"# {host} has withdrawn");
            host.PowerOff();
            host.PowerOn();
        }
    }

    static void CutNetwork(Outage outage)
    {
        outage.Host.SetLink(isUp: false);
        outage.Wait();
        outage.Host.SetLink(isUp: true);
        ExpectLostLocks(outage, [outage.Host]);
    }

    static void CutNfs(Outage outage, List<Host> hosts)
    {
        NfsServer.WhileCutOff(hosts, outage.Wait);
        ExpectLostLocks(outage, hosts);
    }

    /// <summary>The hosts reclaim their locks, however long the server is down.</summary>
    static void RestartNfs(Outage outage)
    {
        NfsServer.Stop();
        outage.Wait();
        NfsServer.Start();
    }

    static void ExpectLostLocks(Outage outage, List<Host> hosts)
    {
        if (outage.IsLong && outage.User.Pool.Layout.Has(Platform.Nfs))
        {
            outage.User.Pool.Guests.FindAll(guest => hosts.Contains(guest.Vm.Host)).ForEach(guest => guest.Vm.MayHaveLostLocks = true);
        }
    }

    static void PowerOff(Outage outage)
    {
        var (user, host) = (outage.User, outage.Host);
        host.PowerOff();
        outage.Wait();
        if (outage.IsLong && user.Random.OneIn(2) && !host.IsOn)
        {
            var confirmation = Background.Start(() => Retry.Try(() => user.Spm($"host confirm-dead {host} --yes {host}")));
            Fault.Unless(confirmation.Wait(user.Pool.HangLimit), "confirm-dead does not finish");
        }
        if (!PowerSwitch.IsOff(host))
        {
            host.PowerOn();
        }
    }

    static void KillQemu(Outage outage)
    {
        if (outage.User.Pool.Guests is [_, ..] guests)
        {
            outage.User.Random.Pick(guests).Vm.Stop(Libc.Sigkill);
        }
    }

    sealed record Outage(Operator User, Host Host, Service Node, TimeSpan Duration, bool IsLong)
    {
        public void Wait() => Thread.Sleep(Duration);
    }
}
