namespace OvirtSpm.Health;

/// <summary>Which actions apply to a guest, and why one cannot work now.</summary>
sealed class GuestActions(PoolState pool)
{
    readonly string? noSpm = HostVerdict.WhyNoSpm(pool);
    readonly List<TaskReply> tasks = [.. pool.Reports.SelectMany(report => report.Tasks).Where(task => !task.HasEnded)];

    public DefinitionReply AddTo(VerdictReply verdict, DefinitionReply guest) =>
        guest with { Verdict = verdict with { Actions = pool.IsLocal ? [] : Of(guest, verdict) } };

    List<ActionReply> Of(DefinitionReply guest, VerdictReply verdict)
    {
        var (state, stuck) = (verdict.State, verdict.Actions?.FirstOrDefault(action => action.Name == "start")?.WhyNot);
        var isActive = state is GuestStates.Starting or GuestStates.Running or GuestStates.Paused or GuestStates.Panicked
            or GuestStates.Stopping or GuestStates.Restarting || guest is { State: DefinitionReply.Running } or { Unregistered: true };
        var tops = guest.Disks.Select(disk => pool.Disks?.Find(disk)).OfType<VolumeReply>().ToList();
        var unregistered = guest.Unregistered == true ? "It is not registered in the pool." : null;
        var blocked = state is GuestStates.Blocked or GuestStates.Moving or GuestStates.Damaged ? $"It is {state}." : null;
        var active = isActive ? "It is not off. Stop it first." : null;
        var unknown = state == GuestStates.Unknown ? "It is not known whether it runs." : null;
        var held = WhyHeld(tops);
        var task = tasks.Find(one => one.Volume == guest.Name || one.Guest?.Name == guest.Name || tops.Exists(top => IsOn(one, top)));
        var running = task is null ? null : $"A task is running on it: {TaskList.KindOf(task)}.";
        var busy = noSpm ?? held ?? running;
        List<ActionReply> actions = [];
        if (unregistered is null && (!isActive || state is GuestStates.Paused or GuestStates.Stopping))
        {
            actions.Add(new("start", blocked ?? held ?? stuck));
        }
        if (isActive || guest.Wanted != DefinitionReply.Stopped)
        {
            actions.Add(new("stop", unregistered ?? blocked));
        }
        return
        [
            .. actions,
            new("snapshot", busy ?? unknown ?? blocked ?? (guest.Disks is [] ? "It has no disk in this domain." : null)),
            new("clone", unregistered ?? busy ?? blocked ?? active),
            new("mark", unregistered ?? blocked),
            new("migrate", unknown ?? (isActive ? null : "It is not running.") ?? held ?? running
                ?? HostVerdict.WhyOld(pool.Find(guest.Host)) ?? HostVerdict.WhyNoReceiver(pool, guest.Host)),
            new("delete", unregistered ?? busy ?? active),
            new("revert", unregistered ?? busy ?? active),
            new("delete-snapshot", unregistered ?? busy ?? blocked),
        ];
    }

    static bool IsOn(TaskReply task, VolumeReply top) => task.Volume == top.Volume || task.Volume == top.Alias;

    /// <summary>A fence releases a lost host's disks, and so does a file server.</summary>
    string? WhyHeld(List<VolumeReply> tops)
    {
        var users = tops.SelectMany(ActiveHost.Of).Select(user => pool.Find(user.Name)).OfType<HostReply>();
        var lost = users.FirstOrDefault(host => host.Fenced != true && pool.ConditionOf(host) == HostCondition.Lost);
        return lost is null || pool.Own.Status.Kind == "file" ? null
            : $"'{lost.Name}' is lost, and still has its disks. Fence that host, or power it off and confirm that it is dead.";
    }
}
