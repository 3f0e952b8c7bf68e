namespace OvirtSpm.Walk.Operations;

/// <summary>Activations, and the life cycle of guests.</summary>
static class GuestOperations
{
    public static Operation[] All =>
    [
        new("start-guest", disk => disk.IsStopped, Start) { When = pool => pool.Guests.Count < 2, Weight = 12 },
        new("stop-guest", disk => disk.IsRunning, Stop) { Weight = 2 },
        new("migrate", disk => disk.IsRunning, Migrate),
        new("attach", disk => disk.IsStopped, Attach) { Weight = 2 },
        new("hand-over-disk", disk => disk.IsStopped, HandOver) { Weight = 2 },
    ];

    public static void Stop(Operator user, Disk disk)
    {
        if (disk.Guest is { } guest)
        {
            guest.Vm.Stop(Libc.Sigterm);
            Retry.Until($"the guest of {disk.Name} ends", () => guest.HasEnded);
            Retry.Run($"release {disk.Name}", () => ReleaseIfDead(user, disk));
        }
    }

    public static void ReleaseIfDead(Operator user, Disk disk)
    {
        Retry.Unless(disk.GuestLock.TryEnter(), "the guest is starting, stopping or migrating");
        try
        {
            if (disk.Guest is { HasEnded: true, Vm: var vm })
            {
                Forget(user, vm);
                Deactivate(user, disk, vm.Host);
                disk.Guest = null;
            }
        }
        finally
        {
            disk.GuestLock.Exit();
        }
    }

    static void Forget(Operator user, Vm vm)
    {
        foreach (var (domain, node) in vm.Host.Nodes)
        {
            if (node.Get("guests").Items().Exists(guest => guest.Text("name") == vm.Name))
            {
                user.Spm($"guest forget {vm.Name} --domain {domain}", vm.Host);
            }
        }
    }

    /// <summary>In both domains, because a guest may have died during a move.</summary>
    static void Deactivate(Operator user, Disk disk, Host host)
    {
        foreach (var volume in user.Pool.Volumes().Where(volume => volume.Image == disk.Top!.Image && volume.Json.Text("role") == "leaf"))
        {
            if (volume.Chain(user.Pool.Volumes(volume.Domain)).Exists(layer => layer.Image == volume.Image && layer.IsActiveOn(host)))
            {
                user.Spm($"volume deactivate {volume.Uuid} --domain {volume.Domain}", host);
            }
        }
    }

    static void Start(Operator user, Disk disk)
    {
        using var held = disk.GuestLock.EnterScope();
        var (host, vm) = (user.AnyHost, (Vm)null!);
        Retry.Run($"start a guest on {disk.Name}", () => vm = new Vm(host, user.Spm($"volume activate {disk}", host), false));
        disk.Guest = new Guest(disk, vm, new Random(user.Seed), user.Pool.Layout.Discards);
        Background.Start(disk.Guest.Run);
        user.Finish($"guest watch --qmp {vm.Qmp} --domain {disk.Domain} --on {host}", () => vm.HasExited);
    }

    static void Migrate(Operator user, Disk disk)
    {
        using var held = disk.GuestLock.EnterScope();
        if (disk.Guest is not { Vm: var source } guest)
        {
            return;
        }
        var host = user.Random.Pick(user.Pool.Hosts.FindAll(other => other != source.Host));
        guest.IsMigrating = true;
        Retry.Run($"migrate {disk.Name} to {host}", () =>
        {
            if (source.HasExited)
            {
                return;
            }
            var target = new Vm(host, user.Spm($"guest migrate-prepare {disk}", host), isIncoming: true);
            var failed = Retry.Try(() =>
                user.Spm($"guest migrate --qmp {target.Qmp} --via tcp:{host.Address}:{4000 + target.Number} --domain {disk.Domain}", host));
            if (failed is not null && !HasArrived(user, disk, source, target))
            {
                target.Stop(Libc.Sigkill);
                Retry.Run($"forget {target.Name}", () => Forget(user, target));
                throw failed;
            }
            guest.Vm = target;
            Retry.Until($"{source.Name} exits after its migration", () => source.HasExited);
        });
        guest.IsMigrating = false;
        if (guest.Vm == source)
        {
            Retry.Run($"undo the preparation of {disk.Name}", () => Deactivate(user, disk, host));
        }
    }

    /// <summary>The outcome of a migration whose command has failed.</summary>
    static bool HasArrived(Operator user, Disk disk, Vm source, Vm target)
    {
        var hasArrived = false;
        user.AwaitEndOfFailure();
        Retry.Run($"the migration of {disk.Name} ends", () =>
        {
            var tasks = StateCheck.Running(target.Host.Nodes[disk.Domain].Get("guest-tasks"));
            Retry.Unless(tasks.All(task => task["guest"].Text("name") != target.Name), $"{string.Join(' ', tasks)}");
            hasArrived = target.HasExited ? target.WasStopped && source is { HasExited: true, WasStopped: false }
                : target.State != "inmigrate";
        });
        return hasArrived;
    }

    static void Attach(Operator user, Disk disk)
    {
        var host = user.AnyHost;
        user.Finish($"volume attach {disk} --on {host} {user.Maybe("--read-only")}");
        user.AwaitEndOfFailure();
        user.Finish($"volume detach {disk} --on {host}");
    }

    static void HandOver(Operator user, Disk disk)
    {
        var hosts = user.Pool.Hosts.ToArray();
        user.Random.Shuffle(hosts);
        var options = user.Maybe("--exclusive");
        user.Finish($"volume activate {disk} --on {hosts[0]} {options}");
        user.Finish($"volume handover {disk} --on {hosts[0]} --to {hosts[1]}",
            () => user.Find(disk.Domain, disk.Name)?.IsActiveOn(hosts[0]) == false);
        user.AwaitEndOfFailure();
        Retry.Run($"deactivate {disk.Name}", () => Array.ForEach(hosts, host => Deactivate(user, disk, host)));
    }
}
