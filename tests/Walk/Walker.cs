namespace OvirtSpm.Walk;

/// <summary>Runs steps, and checks the invariants after each one.</summary>
/// <param name="patience">How long commands and recovery may take once no failure is active.</param>
sealed class Walker(Pool pool, TimeSpan patience)
{
    const int AuditInterval = 10;

    /// <summary>Longer, because a node shows some warnings for a minute after their cause.</summary>
    const int WarningInterval = 40;

    readonly Summary summary = new();
    readonly LogCheck logs = new();

    /// <returns>The first fault, or null.</returns>
    public string? Run(IEnumerable<Step> steps)
    {
        string? fault = null;
        try
        {
            Await(pool.Start);
            var storage = new StorageCheck(pool);
            Await(() => Retry.Run("the pool starts", () => StateCheck.Nodes(pool)));
            Await(() => SpaceOperations.Prepare(new Operator(pool, 0)));
            Await(() => LibvirtGuests.Prepare(new Operator(pool, 0)));
            CheckResident();
            foreach (var (index, step) in steps.Index())
            {
                File.AppendAllText("steps", $"{step}\n");
                Transcript.BeginStep($"{step}  # step {index + 1}");
                var before = pool.Disks;
                Perform(step);
                var audits = (index + 1) % AuditInterval == 0
                    || step.Parts.Any(part => part.Operation.IsFailure || part.Operation.Scope >= Scope.AllDisks);
                Check(storage, audits, disk => !before.Contains(disk) || step.Parts.Any(part => part.Disk == disk.Id));
                if ((index + 1) % WarningInterval == 0)
                {
                    Await(() => Retry.Run("all warnings clear", () => StateCheck.Warnings(pool, allowsLowSpace: true)));
                }
            }
            Transcript.BeginStep("# final check");
            Check(storage, audits: true, _ => true);
            Await(() => SpaceOperations.RemoveFillers(new Operator(pool, 0)));
            Await(() => Retry.Run("all warnings clear", () => StateCheck.Warnings(pool, allowsLowSpace: false)));
        }
        catch (Exception failed)
        {
            fault = failed is Fault ? failed.Message : $"{failed}";
            Console.WriteLine(Transcript.CurrentStep);
            pool.SaveState();
        }
        summary.Print();
        if (pool.Resident is { } resident)
        {
            Console.WriteLine($"{resident.Restarts} automatic restarts of the marked guest");
        }
        return fault;
    }

    void Perform(Step step)
    {
        // In a replay, a disk may be in another state than in the recorded run.
        var parts = step.Parts.Where(part => part.Operation.Targets(pool).Contains(part.Disk)).ToList();
        summary.Add([.. parts.Select(part => part.Operation)]);
        if (parts.Exists(part => part.Operation.EvictsResident))
        {
            Await(() => pool.Resident?.Remove(new Operator(pool, 0)));
        }
        pool.Guests.ForEach(guest => guest.Resume());
        pool.Involved = [.. parts.Select(part => pool.Disks.Find(disk => disk.Id == part.Disk)?.Guest?.Vm.Host).OfType<Host>()];
        if (pool.Resident?.Host is { } home)
        {
            pool.Involved.Add(home);
        }
        pool.IsFailing = parts.Exists(part => part.Operation.IsFailure);
        Await([.. parts.Select(part => (Action)(() =>
            part.Operation.Run(new Operator(pool, part.Seed), pool.Disks.Find(disk => disk.Id == part.Disk)!)))]);
    }

    void Check(StorageCheck storage, bool audits, Func<Disk, bool> isChanged)
    {
        pool.Guests.ForEach(guest => guest.Idle());
        Await(() => Retry.Run("the pool matches the model", () =>
        {
            StateCheck.Nodes(pool);
            StateCheck.Guests(pool);
            StateCheck.Tasks(pool);
            var volumes = pool.Volumes();
            VolumeCheck.Run(pool.Disks, volumes);
            MapCheck.Run(pool, volumes);
            storage.Run(volumes, pool.Disks.Where(disk => audits || isChanged(disk)));
        }));
        CheckResident();
        if (audits)
        {
            Await(() => pool.Disks.ForEach(BackupCheck.Run), () => Retry.Run("the domains are intact", () =>
            {
                StateCheck.Domains(pool);
                storage.CheckMetadata();
            }));
        }
    }

    void CheckResident()
    {
        if (pool.Resident is { } resident)
        {
            Await(() => resident.Check(new Operator(pool, 0)));
        }
    }

    void Await(params Action[] actions)
    {
        var work = Task.WhenAll(actions.Select(Background.Start));
        var all = Task.WhenAll(work, Background.Start(() => Housekeeping.Run(pool, work)));
        for (var calmSince = Transcript.Elapsed; ;)
        {
            var isDone = all.Wait(500);
            logs.Run();
            Background.ThrowIfFailed();
            if (isDone)
            {
                return;
            }
            calmSince = pool.IsFailing ? Transcript.Elapsed : calmSince;
            if (Transcript.Elapsed - calmSince >= patience)
            {
                throw new Fault($"still waiting after {patience.TotalSeconds} s without a failure:\n{Retry.Pending}\n{Hang.Describe()}");
            }
        }
    }
}
