namespace OvirtSpm.Walk.Operations;

/// <summary>Registered guests. Definitions come from files, and each lasts for one operation.</summary>
static class DefinitionOperations
{
    static readonly (string, string) feature = ("guest", "unregister"), wholeGuests = ("guest", "clone");

    public static Operation[] All =>
    [
        new("register-guest", disk => disk.IsStopped, Revise) { Requires = feature, Weight = 3 },
        new("restore-guest", disk => disk.IsStopped, Restore) { Requires = feature, Weight = 3, AddsDisk = true },
        new("roll-back-guest", disk => disk is { IsStopped: true, IsWritable: true }, RollBack)
            { Requires = ("guest restore", "--in-place"), Weight = 3 },
        new("clone-guest", disk => disk.IsStopped, Clone) { Requires = wholeGuests, Weight = 3, Locks = ["chains"] },
        new("rename-guest", disk => disk.IsStopped, Rename) { Requires = ("guest", "rename"), Weight = 2 },
        new("revert-guest", disk => disk is { IsStopped: true, Snapshots.Count: < 2 }, Revert)
            { Requires = wholeGuests, Weight = 3, Locks = ["chains"] },
        new("evacuate", Evacuate) { Requires = feature, Scope = Scope.AllDisks, Locks = ["hosts"], Weight = 1, EvictsResident = true },
    ];

    static void Revise(Operator user, Disk disk)
    {
        var (name, other) = (Register(user, disk, cpus: 1), disk.Domain == Pool.Main ? Pool.Spare : Pool.Main);
        if (user.Random.OneIn(2))
        {
            user.Finish($"volume move {name}.guest --domain {disk.Domain} --to-domain {other}",
                () => !user.IsReady(disk.Domain, $"{name}.guest"));
        }
        Register(user, disk, cpus: 2);
        Retry.Run($"{name} is registered once, at its second revision", () =>
        {
            var found = Definitions(user, name);
            Retry.Unless(found is [var one] && one.Text("revision") is ['2', '-', ..] && $"{one["disks"]![0]}" == disk.Top!.Image,
                string.Join(' ', found));
        });
        Unregister(user, name);
    }

    static void Restore(Operator user, Disk disk)
    {
        var (name, copy) = (Register(user, disk, cpus: 1), new Disk($"d{user.Seed}-vda", user.AnyDomain, disk.Content));
        user.Finish($"volume backup {disk} --auto --to {name}");
        Unregister(user, name);
        user.Finish($"guest restore {name} {name} --name d{user.Seed} --domain {copy.Domain}", () => user.IsReady(copy.Domain, copy.Name));
        Unregister(user, $"d{user.Seed}");
        Directory.Delete(name, recursive: true);
        user.Pool.Add(copy);
    }

    /// <summary>The disk gets the content that it has, as a new volume without snapshots.</summary>
    static void RollBack(Operator user, Disk disk)
    {
        var name = Register(user, disk, cpus: 1);
        user.Finish($"backup create --guest {name} --auto --to {name}");
        Register(user, disk, cpus: 2);
        user.Finish($"guest restore {name} {name} --in-place");
        Fault.Unless(Definitions(user, name) is [var one] && one.Text("state") == "stopped", $"{name} cannot start after its rollback");
        Unregister(user, name);
        Directory.Delete(name, recursive: true);
        disk.Snapshots.Clear();
        disk.Template = null;
        user.Delete(disk.Domain, volume => volume.Alias.StartsWith($"{disk.Name}@", StringComparison.Ordinal), "--with-snapshots");
    }

    static void Clone(Operator user, Disk disk)
    {
        var (name, copy, file) = (Register(user, disk, cpus: 1), $"c{user.Seed}", $"tmp/clone{user.Seed}");
        user.Finish($"guest clone {name} {copy}", () => user.IsReady(disk.Domain, $"{copy}-vda"));
        user.Finish($"disk export {copy}-vda {file} --format raw --force --domain {disk.Domain}");
        disk.Verify($"the disk of {name}'s clone", Image.Read(file, "raw"));
        File.Delete(file);
        user.Finish($"guest delete {copy} --disks --yes", () => Definitions(user, copy) is []);
        user.Finish($"guest delete {name} --yes", () => Definitions(user, name) is []);
        Fault.Unless(user.Find(disk.Domain, $"{copy}-vda") is null, $"the disk of {copy} has outlived its guest");
        foreach (var guest in new[] { name, copy })
        {
            Undefine(user, guest);
        }
    }

    /// <summary>The guest keeps its disk, and the hardware that it has got under its former name.</summary>
    static void Rename(Operator user, Disk disk)
    {
        var (name, next) = (Register(user, disk, cpus: 1), $"n{user.Seed}");
        user.Finish($"guest set {name} --memory 24M --cpus 3");
        user.Finish($"guest rename {name} {next}", () => Definitions(user, next) is [var one] && one.Text("state") == "stopped");
        Retry.Run($"{name} has become {next}", () =>
        {
            var found = Definitions(user, next);
            Retry.Unless(Definitions(user, name) is [] && found is [var one] && (int)one["cpus"]! == 3
                && (long)one["memoryBytes"]! == 24 << 20 && $"{one["disks"]![0]}" == disk.Top!.Image, string.Join(' ', found));
        });
        Undefine(user, name);
        Unregister(user, next);
    }

    /// <summary>The disk keeps its content, and gets one snapshot. The definition goes back to one processor.</summary>
    static void Revert(Operator user, Disk disk)
    {
        var (name, kept, lost) = (Register(user, disk, cpus: 1), $"s{user.Seed}", $"t{user.Seed}");
        bool Has(string snapshot) => Retry.Try(() => Retry.Unless(
            JsonNode.Parse(user.Spm($"snapshot list --guest {name} --json"))!.Items()
                .Any(one => one.Text("name") == snapshot && one.Text("state") == "complete"), "it is missing")) is null;

        disk.Snapshots.Add(disk.Record(kept, () => user.Finish($"snapshot create --guest {name} --name {kept}", () => Has(kept))));
        Register(user, disk, cpus: 2);
        user.Finish($"snapshot create --guest {name} --name {lost}", () => Has(lost));
        user.Finish($"snapshot revert --guest {name} {kept} --yes");
        Fault.Unless(Definitions(user, name) is [var one] && one.Text("state") == "stopped", $"{name} cannot start after its revert");
        if (user.Random.OneIn(2))
        {
            user.Finish($"snapshot delete --guest {name} {kept}", () => user.Find(disk.Domain, $"{disk.Name}@{kept}") is null);
            disk.Snapshots.RemoveAt(disk.Snapshots.Count - 1);
        }
        Unregister(user, name);
    }

    /// <summary>The command migrates only libvirt's guests, so the host's guests are stopped first.</summary>
    static void Evacuate(Operator user)
    {
        var hosts = user.Pool.Hosts.ToArray();
        user.Random.Shuffle(hosts);
        user.Pool.Disks.FindAll(disk => disk.Guest?.Vm.Host == hosts[0]).ForEach(disk => GuestOperations.Stop(user, disk));
        user.Finish($"host evacuate {hosts[0]} --to {hosts[1]}");
        user.AwaitEndOfFailure();
        user.Finish($"host maintenance {hosts[0]} off");
    }

    static string Register(Operator user, Disk disk, int cpus)
    {
        var name = $"g{user.Seed}";
        File.WriteAllText($"{name}.xml", $"""
            <domain type='qemu'>
              <name>{name}</name><uuid>{new Guid(user.Seed, 1, 1, new byte[8])}</uuid>
              <memory unit='MiB'>16</memory><vcpu>{cpus}</vcpu><os><type arch='x86_64' machine='pc'>hvm</type></os>
              <devices><disk><source image='{disk.Top!.Image}'/><target dev='vda'/></disk></devices>
            </domain>
            """);
        user.Finish($"guest register {name} --file {name}.xml");
        return name;
    }

    /// <summary>libvirt keeps the guest as an ordinary domain, which would go on using its disk.</summary>
    public static void Unregister(Operator user, string name)
    {
        user.Finish($"guest unregister {name}", () => Definitions(user, name) is []);
        Undefine(user, name);
    }

    /// <summary>A host that was down has kept its definition.</summary>
    public static void Undefine(Operator user, string name)
    {
        foreach (var host in user.Pool.Hosts)
        {
            Retry.Run($"undefine {name} on {host}", () => host.Libvirt?.Undefine(name));
        }
    }

    public static List<JsonNode> Definitions(Operator user, string name) => [.. new[] { Pool.Main, Pool.Spare }
        .SelectMany(domain => user.Pool.Get(domain, "definitions").Items()).Where(guest => guest.Text("name") == name)];
}
