namespace OvirtSpm.Walk.Operations;

/// <summary>What the manual leaves to the operator: a full pool, the disks of dead guests, and the transfers of killed clients.</summary>
static class Housekeeping
{
    public static void Run(Pool pool, Task work)
    {
        var user = new Operator(pool, 0);
        for (var seconds = 1; !work.Wait(1000); seconds++)
        {
            if (pool.IsFailing || pool.Spms.Count < pool.Domains.Length)
            {
                continue;
            }
            pool.Disks.ForEach(disk => Retry.Try(() => GuestOperations.ReleaseIfDead(user, disk)));
            if (pool.Clients.LacksSpace || seconds % 4 == 0)
            {
                Retry.Try(() => MakeRoom(user));
                pool.Disks.ForEach(disk => Retry.Try(() => StopIfLockIsLost(disk)));
                Array.ForEach(pool.Domains, domain => Retry.Try(() => CancelTransfers(user, domain)));
            }
        }
    }

    /// <summary>A paused guest gets no help while there is space for it.</summary>
    static void MakeRoom(Operator user)
    {
        var pool = user.Pool;
        if (pool.Volumes(Pool.Main).Find(SpaceOperations.IsBallast) is { } ballast && (pool.Clients.LacksSpace
            || pool.Get(Pool.Main, "domain").Number("freeBytes") < 8 * MiB
            || pool.Nodes.Any(node => StateCheck.Running(node.Get("guest-tasks")).Any(task => task["guest"].Text("waits") != ""))))
        {
            user.Spm($"volume delete {ballast.Uuid} --domain main");
        }
        pool.Clients.LacksSpace = false;
    }

    /// <summary>A guest whose locks the NFS server has revoked is paused for good.</summary>
    static void StopIfLockIsLost(Disk disk)
    {
        if (disk is { Domain: Pool.Spare, Guest.Vm: { MayHaveLostLocks: true, HasExited: false } vm }
            && vm.State is "io-error" or "paused (I/O error)")
        {
            vm.Stop(Libc.Sigkill);
        }
    }

    static void CancelTransfers(Operator user, string domain)
    {
        foreach (var task in StateCheck.Running(user.Pool.Get(domain, "tasks")))
        {
            if (task.Text("kind") is "upload" or "download" && !user.Pool.Clients.IsTransferring)
            {
                user.Spm($"task cancel {task["task"]} --domain {domain}");
            }
        }
    }
}
