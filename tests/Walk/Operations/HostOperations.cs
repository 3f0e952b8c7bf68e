namespace OvirtSpm.Walk.Operations;

/// <summary>The SPM role, membership, keys and named leases.</summary>
static class HostOperations
{
    public static Operation[] All =>
    [
        new("hand-over-role", user => user.Finish($"host handover --domain {user.AnyDomain}")) { Weight = 4 },
        new("prefer", user => Toggle(user, $"host prefer {user.AnyHost} --level", "50", "0")) { Weight = 1 },
        new("maintenance", user => Toggle(user, $"host maintenance {user.AnyHost}", "on", "off")) { Locks = ["hosts"] },
        new("set-takeover", user => user.Finish($"domain set --domain main --takeover {user.Random.Pick(["quick", "proven"])}")),
        new("fence", Fence) { Locks = ["hosts"], Weight = 1 },
        new("forget-host", Forget) { Scope = Scope.AllDisks, Locks = ["hosts"], EvictsResident = true },
        new("rekey", user => user.Finish($"host rekey --domain {user.AnyDomain}")) { Weight = 1 },
        new("renew-ca", user => user.Finish($"access ca --renew --domain {user.AnyDomain}")) { Weight = 1 },
        new("token", Token) { Weight = 1 },
        new("lease", Lease) { Weight = 1 },
    ];

    static void Toggle(Operator user, string command, string on, string off)
    {
        user.Finish($"{command} {on}");
        user.AwaitEndOfFailure();
        user.Finish($"{command} {off}");
    }

    static void Fence(Operator user) => Retry.Run("fence a host", () =>
    {
        var spm = user.Pool.Get(Pool.Main, "status").Text("leaderName");
        var others = user.Pool.Hosts.Where(host => host.Name != spm).ToArray();
        user.Random.Shuffle(others);
        user.Spm($"host fence {others[0]} --yes --domain main", others[1]);
    });

    /// <summary>The host then joins again, with its old state directory.</summary>
    static void Forget(Operator user)
    {
        var (host, domain) = (user.AnyHost, user.AnyDomain);
        user.Pool.Disks.FindAll(disk => disk.Guest?.Vm.Host == host).ForEach(disk => GuestOperations.Stop(user, disk));
        host.Nodes[domain].WhileDown(Libc.Sigterm, () => user.Finish($"host forget {host} --domain {domain}",
            () => !Lists(user.Pool.Get(domain, "hosts"), host.Name)));
    }

    static void Token(Operator user)
    {
        var name = $"t{user.Seed}";
        bool Exists() => Lists(user.Pool.Get(Pool.Main, "access")["grants"], name);
        user.Finish($"access add {name} --role viewer --domain main", Exists);
        user.Finish($"access remove {name} --domain main", () => !Exists());
    }

    static void Lease(Operator user)
    {
        var (name, domain) = ($"l{user.Seed}", user.AnyDomain);
        user.Finish($"lease create --name {name} --domain {domain}", () => Lists(user.Pool.Get(domain, "leases"), name));
        user.Finish($"lease rebuild-index --domain {domain}");
        user.Finish($"lease hold --name {name} --domain {domain} --wait -- true");
    }

    static bool Lists(JsonNode? list, string name) => list.Items().Exists(item => item.Text("name") == name);
}
