namespace OvirtSpm.Walk.Operations;

/// <summary>Two operators on different hosts give conflicting commands about a guest with two disks, and a node is killed.</summary>
static class RivalOperators
{
    public static Operation[] All =>
        [new("rival-operators", Run) { Requires = ("guest delete", "--force"), Scope = Scope.Everything, Weight = 1 }];

    static void Run(Operator user)
    {
        var (name, hosts) = ($"r{user.Seed}", user.Pool.Hosts.ToArray());
        var disks = Register(user, name);
        Dictionary<string, List<Content>> days = [];
        foreach (var day in new[] { "monday", "tuesday" })
        {
            days[day] = Write(user, disks);
            user.Finish($"snapshot create --guest {name} --name {day}", () => user.IsReady(Pool.Main, $"{disks[1].Name}@{day}"));
        }
        days["wednesday"] = Write(user, disks);

        user.Random.Shuffle(hosts);
        var rival = user.Random.OneIn(3) ? $"snapshot delete --guest {name} monday" : $"snapshot revert --guest {name} tuesday --yes";
        var (revert, isReverted) = ($"snapshot revert --guest {name} monday --yes", false);
        Task[] commands =
        [
            Background.Start(() => isReverted = Retry.Try(() => user.Spm(revert, hosts[0])) is null),
            Background.Start(() => Retry.Try(() => user.Spm(rival, hosts[1]))),
        ];
        Kill(user, user.Random.Pick(hosts), commands);
        Task.WaitAll(commands);
        Complete(user, name);

        var data = disks.ConvertAll(disk => Read(user, disk));
        var found = days.Keys.Where(day => days[day].Zip(data).All(disk => disk.First.Compare(disk.Second) is null)).ToList();
        Transcript.Add($"# {name} has the disks of {string.Join(" or ", found)}");
        Fault.Unless(found is not [], $"{name} would start on a mixture of disks");
        Fault.Unless(!isReverted || found.Contains("monday"), $"{name} lacks the content to which it was reverted");
        user.Finish($"guest delete {name} --disks --force --yes", () => DefinitionOperations.Definitions(user, name) is []);
        DefinitionOperations.Undefine(user, name);
    }

    /// <summary>The disks are not in the pool's model, because they last only for this operation.</summary>
    static List<Disk> Register(Operator user, string name)
    {
        List<Disk> disks = [new($"{name}-vda", Pool.Main, Content.Zeros(8 * MiB)), new($"{name}-vdb", Pool.Main, Content.Zeros(8 * MiB))];
        foreach (var disk in disks)
        {
            user.Finish($"disk create {disk} --size 8Mi", () => user.IsReady(disk.Domain, disk.Name));
            disk.Top = user.Find(disk.Domain, disk.Name);
        }
        var drives = disks.Select(disk => $"<disk><source image='{disk.Top!.Image}'/><target dev='{disk.Name[^3..]}'/></disk>");
        File.WriteAllText($"{name}.xml", $"""
            <domain type='qemu'>
              <name>{name}</name><uuid>{new Guid(user.Seed, 2, 1, new byte[8])}</uuid>
              <memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os>
              <devices>{string.Concat(drives)}</devices>
            </domain>
            """);
        user.Finish($"guest register {name} --file {name}.xml");
        return disks;
    }

    /// <returns>The content of each disk after a QEMU has written to it.</returns>
    static List<Content> Write(Operator user, List<Disk> disks)
    {
        disks.ForEach(disk => disk.Top = user.Find(disk.Domain, disk.Name));
        // Each run needs a seed of its own, so that it writes other bytes.
        GuestOperations.Start(new Operator(user.Pool, user.Random.Next(1_000_000)), disks);
        disks.ForEach(disk => disk.Guest!.Idle());
        Retry.Until("the guest has written to both disks", () => disks.TrueForAll(disk => disk.Guest!.IsIdle));
        GuestOperations.Stop(user, disks[0]);
        return disks.ConvertAll(disk => disk.Content);
    }

    /// <summary>Strikes some writes after an operation has begun.</summary>
    static void Kill(Operator user, Host victim, Task[] commands)
    {
        var (pool, node) = (user.Pool, victim.Nodes[Pool.Main]);
        bool HaveEnded() => Array.TrueForAll(commands, command => command.IsCompleted);

        Retry.Run("an operation begins", () => SpinWait.SpinUntil(() =>
            HaveEnded() || pool.Hosts.Exists(host => StateCheck.Running(host.Nodes[Pool.Main].Get("disk-tasks")) is not [])));
        var luns = pool.Spms[Pool.Main].Luns;
        var writes = luns.Writes + user.Random.Next(60);
        SpinWait.SpinUntil(() => luns.Writes >= writes || HaveEnded());
        node.WhileDown(Libc.Sigkill, () => Thread.Sleep(pool.IoTimeout * user.Random.NextDouble()));
    }

    /// <summary>Runs the command that the guest's record asks for, if it blocks the guest.</summary>
    static void Complete(Operator user, string name) => Retry.Run($"{name} can start", () =>
    {
        StateCheck.Nodes(user.Pool);
        StateCheck.Tasks(user.Pool);
        if (DefinitionOperations.Definitions(user, name).Single().Text("unfinished") is ['s', 'p', 'm', .. var command])
        {
            user.Spm($"{command} --yes");
        }
        var state = DefinitionOperations.Definitions(user, name).Single().Text("state");
        Retry.Unless(state == "stopped", $"it is {state}");
    });

    static byte[] Read(Operator user, Disk disk)
    {
        var file = $"tmp/{disk.Name}";
        user.Finish($"disk export {disk.Name} {file} --format raw --force --domain {disk.Domain}");
        var data = Image.Read(file, "raw");
        File.Delete(file);
        return data;
    }
}
