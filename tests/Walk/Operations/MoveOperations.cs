namespace OvirtSpm.Walk.Operations;

/// <summary>Moves between the domains. Some interrupted moves are abandoned, and the disk stays in use at the source.</summary>
static class MoveOperations
{
    public static Operation[] All =>
    [
        new("move", disk => disk.IsWritable, Move),
        new("drain", Drain) { Scope = Scope.AllDisks, Locks = ["space", "hosts"], Weight = 4, EvictsResident = true },
    ];

    public static void DeleteAbandonedCopy(Operator user, Disk disk)
    {
        if (disk.HasAbandonedMove)
        {
            Array.ForEach(user.Pool.Domains, domain => user.Delete(domain, volume => volume.Image == disk.Top!.Image && volume.IsArriving));
            disk.HasAbandonedMove = false;
        }
    }

    static void Move(Operator user, Disk disk) =>
        Run(user, $"volume move {disk} --to-domain {Pool.Other(disk.Domain)} {user.Maybe("--speed 16M")}", disk.Domain, [disk]);

    static void Drain(Operator user)
    {
        var source = user.Random.Pick(user.Pool.Disks.ConvertAll(disk => disk.Domain).DefaultIfEmpty(Pool.Main).ToList());
        user.Delete(source, volume => volume.IsFiller);
        Run(user, $"domain drain {source} --to-domain {Pool.Other(source)}", source, user.Pool.Disks.FindAll(one => one.Domain == source));
        user.AwaitEndOfFailure();
        user.Finish($"domain set --domain {source} --state active");
        SpaceOperations.AddFiller(user);
    }

    public static void Run(Operator user, string command, string source, List<Disk> disks)
    {
        // A guest with disks in two domains would need a second QMP socket.
        disks.FindAll(disk => disk.Siblings is not []).ForEach(disk => GuestOperations.Stop(user, disk));
        var (target, abandons) = (Pool.Other(source), user.Random.OneIn(2) && user.Pool.IsFailing);
        bool HasMoved(Disk disk) => user.IsReady(target, disk.Name) && user.Volumes(source).All(volume => volume.Image != disk.Top!.Image);
        bool HasStayed(Disk disk) => user.IsReady(source, disk.Name) && (disk.IsTemplate || user.Find(target, disk.Name) is null);
        var stayed = new List<Disk>();
        user.Finish(command, () =>
        {
            user.AwaitEndOfFailure();
            StateCheck.Nodes(user.Pool);
            StateCheck.Tasks(user.Pool);
            if (abandons && disks.All(disk => HasMoved(disk) || HasStayed(disk)))
            {
                stayed = disks.FindAll(HasStayed);
                return true;
            }
            disks.FindAll(HasStayed).ForEach(disk => DeleteAbandonedCopy(user, disk));
            return disks.All(HasMoved);
        });
        stayed.ForEach(disk => disk.HasAbandonedMove = true);
        disks.Except(stayed).ToList().ForEach(disk => disk.Domain = target);
    }
}
