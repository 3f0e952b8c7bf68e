namespace OvirtSpm.Walk.Operations;

/// <summary>Activations, and the life cycle of guests.</summary>
static class GuestOperations
{
    public static Operation[] All =>
    [
        new("start-guest", disk => disk.IsStopped, (user, disk) => Start(user, [disk]))
            { When = pool => pool.Guests.Count < 2, Weight = 12 },
        new("start-two-disks", disk => disk.IsStopped, StartWithTwo)
            { When = pool => pool.Guests.Count < 2, Weight = 12, Scope = Scope.AllDisks },
        new("read-error", disk => disk is { IsRunning: true, Domain: Pool.Main }, FailRead) { Locks = ["space"] },
        new("stop-guest", disk => disk.IsRunning, Stop) { Weight = 2 },
        new("migrate", disk => disk.IsRunning, MigrateGuest),
        new("attach", disk => disk.IsStopped, Attach) { Weight = 2 },
        new("hand-over-disk", disk => disk.IsStopped, HandOver) { Weight = 2 },
    ];

    public static void Stop(Operator user, Disk disk)
    {
        if (disk.Guest is { } guest)
        {
            guest.Vm.Stop(Libc.Sigterm);
            foreach (var used in disk.Siblings.Prepend(disk))
            {
                Retry.Until($"the guest of {used.Name} ends", () => used.Guest?.HasEnded != false);
                Retry.Run($"release {used.Name}", () => ReleaseIfDead(user, used));
            }
        }
    }

    public static void ReleaseIfDead(Operator user, Disk disk)
    {
        Retry.Unless(disk.GuestLock.TryEnter(), "the guest is starting, stopping or migrating");
        try
        {
            if (disk.Guest is { HasEnded: true, Vm: var vm })
            {
                Release(user, disk, vm);
                (disk.Guest, disk.Siblings) = (null, []);
            }
        }
        finally
        {
            disk.GuestLock.Exit();
        }
    }

    static void Release(Operator user, Disk disk, Vm vm)
    {
        if (vm.Host.Libvirt is null)
        {
            Forget(user, vm);
            Deactivate(user, disk, vm.Host);
            return;
        }
        user.Pool.Hosts.ForEach(host => host.Libvirt!.Undefine(vm.Name));
        Retry.Unless(!user.Pool.Volumes().Exists(volume => volume.Image == disk.Top!.Image && volume.IsActiveOn(vm.Host)),
            $"the node of {vm.Host} has not released {disk.Name}");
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

    /// <remarks>Both are in one domain, because the guest has one QMP socket for the nodes.</remarks>
    static void StartWithTwo(Operator user, Disk disk) =>
        Start(user, [disk, .. user.Pool.Disks.Where(other => other != disk && other.IsStopped && other.Domain == disk.Domain).Take(1)]);

    public static void Start(Operator user, List<Disk> disks) => WithGuestLocks(disks, () =>
    {
        var (host, vm, layout) = (user.AnyHost, (Vm)null!, user.Pool.Layout);
        var domainNumber = host.Libvirt is null ? 0 : Vm.NextNumber();
        Retry.Run($"start a guest on {disks[0].Name}", () => vm = host.Libvirt is null
            ? Vm.Start(host, disks.ConvertAll(disk => user.Spm($"volume activate {disk}", host)), layout.IoThreads, isIncoming: false)
            : LibvirtGuests.Start(user, host, domainNumber, disks));
        foreach (var (number, disk) in disks.Index())
        {
            disk.Siblings = disks.FindAll(other => other != disk);
            disk.Guest = new Guest(disk, vm, new VirtioSlot(number), new Random(user.Seed + number), layout.Discards);
            Background.Start(disk.Guest.Run);
        }
        if (host.Libvirt is null)
        {
            user.Finish($"guest watch --qmp {vm.Qmp} --domain {disks[0].Domain} --on {host}", () => vm.HasExited);
        }
    });

    static void WithGuestLocks(List<Disk> disks, Action action)
    {
        if (disks is [])
        {
            action();
            return;
        }
        using var held = disks[0].GuestLock.EnterScope();
        WithGuestLocks(disks[1..], action);
    }

    /// <summary>A read fails for a while. That must cost no space. The step's check then requires that the guest writes again.</summary>
    static void FailRead(Operator user, Disk disk)
    {
        // The guest's last writes may still be answered with extends.
        const int PendingExtends = 2;
        if (disk.Guest is not { } guest)
        {
            return;
        }
        var (luns, sizes) = (guest.Vm.Host.Luns, new HashSet<long>());
        var before = luns.BadReads;
        guest.ReadBadBlock(() => luns.HasBadBlocks = true);
        Retry.Until($"a read of {disk.Name} fails", () => guest.HasEnded || luns.BadReads > before);
        Transcript.Add($"# a read of {disk.Name} fails on {guest.Vm.Host}");
        for (var end = Transcript.Elapsed + 3 * user.Pool.IoTimeout; Transcript.Elapsed < end; Thread.Sleep(200))
        {
            Retry.Try(() => sizes.UnionWith(
                user.Pool.Volumes(disk.Domain).Where(volume => volume.Uuid == disk.Top!.Uuid).Select(volume => volume.AllocatedBytes)));
        }
        luns.HasBadBlocks = false;
        Fault.Unless(sizes.Count <= 1 + PendingExtends, $"{disk.Name} was extended for a read error: {string.Join(", ", sizes)} bytes");
    }

    static void MigrateGuest(Operator user, Disk disk)
    {
        List<Disk> disks = [disk, .. disk.Siblings];
        WithGuestLocks(disks, () =>
        {
            if (disks.TrueForAll(one => one.IsRunning))
            {
                Migrate(user, [.. disks.OrderBy(one => one.Guest!.Slot.Number)]);
            }
        });
    }

    static void Migrate(Operator user, List<Disk> disks)
    {
        var (disk, guests, source) = (disks[0], disks.ConvertAll(one => one.Guest!), disks[0].Guest!.Vm);
        var host = user.Random.Pick(user.Pool.Hosts.FindAll(other => other != source.Host));
        guests.ForEach(guest => guest.IsMigrating = true);
        Retry.Run($"migrate {disk.Name} to {host}", () =>
        {
            if (source.HasExited)
            {
                return;
            }
            if (host.Libvirt is not null)
            {
                var arrived = LibvirtGuests.Migrate(user, source, host);
                guests.ForEach(guest => guest.Vm = arrived ?? source);
                return;
            }
            var prepared = disks.ConvertAll(one => user.Spm($"guest migrate-prepare {one}", host));
            var target = Vm.Start(host, prepared, source.HasIoThreads, isIncoming: true);
            var failed = Retry.Try(() =>
                user.Spm($"guest migrate --qmp {target.Qmp} --via tcp:{host.Address}:{4000 + target.Number} --domain {disk.Domain}", host));
            if (failed is not null && !HasArrived(user, disk, source, target))
            {
                target.Stop(Libc.Sigkill);
                Retry.Run($"forget {target.Name}", () => Forget(user, target));
                throw failed;
            }
            guests.ForEach(guest => guest.Vm = target);
            Retry.Until($"{source.Name} exits after its migration", () => source.HasExited);
        });
        guests.ForEach(guest => guest.IsMigrating = false);
        if (guests[0].Vm == source && host.Libvirt is null)
        {
            disks.ForEach(one => Retry.Run($"undo the preparation of {one.Name}", () => Deactivate(user, one, host)));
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
