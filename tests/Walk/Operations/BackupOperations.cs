namespace OvirtSpm.Walk.Operations;

/// <summary>Backups into one shared directory, backups over NBD, and restores.</summary>
static class BackupOperations
{
    public static Operation[] All =>
    [
        new("backup", disk => disk.IsWritable, Backup) { Scope = Scope.SharedDisk, Weight = 9 },
        new("serve-backup", disk => disk.IsRunning, Serve),
        new("prune", disk => disk.Backups.Count > BackupCheck.Kept, Prune) { After = "backup", Weight = 2 },
        new("restore", disk => disk.Backups is not [], Restore) { AddsDisk = true, After = "backup" },
        new("restore-in-place", disk => disk is { IsStopped: true, Backups: not [] }, RestoreInPlace)
            { After = "backup", Requires = ("volume restore", "--in-place") },
    ];

    static void Backup(Operator user, Disk disk)
    {
        var (attempts, options) = (0, user.Random.OneIn(4) ? "" : $"--keep {BackupCheck.Kept}");
        options += user.Random.OneIn(3) && user.Pool.HasOption("volume backup", "--compress") ? " --compress --speed 64M" : "";
        Retry.Run($"back up {disk.Name}", () =>
        {
            var (name, failed) = ($"c{user.Seed}x{++attempts}", (Retry?)null);
            // The help of an earlier release says to run the command on the guest's host.
            var host = user.Pool.HasOption("volume backup", "wherever") ? user.AnyHost : disk.Guest?.Vm.Host;
            var backup = disk.Record(name, () => failed = Retry.Try(() =>
                user.Spm($"volume backup {disk} --auto --to backup --checkpoint {name} --full-every 3 {options}", host)));
            // Whatever has a manifest must be valid, even if the command has failed.
            if (failed is null || BackupCheck.ManifestOf(disk, name) is not null)
            {
                disk.Backups.Add(backup);
            }
            Retry.Unless(failed is null, $"{failed?.Message}");
        });
        BackupCheck.Run(disk);
    }

    static void Serve(Operator user, Disk disk) => Retry.Run($"serve a backup of {disk.Name}", () =>
    {
        if (disk.Guest is not { Vm: { HasExited: false } vm })
        {
            return;
        }
        foreach (var earlier in StateCheck.Running(vm.Host.Nodes[disk.Domain].Get("guest-tasks"))
            .Where(task => task.Text("kind") == "backup" && task["guest"].Text("name") == vm.Name))
        {
            user.Spm($"task cancel {earlier["task"]} --domain {disk.Domain}");
        }
        JsonNode task = null!;
        var backup = disk.Record("", () =>
            task = JsonNode.Parse(user.Spm($"volume backup {disk} --serve --checkpoint n{user.Seed} --json"))!);
        Thread.Sleep(user.Random.Next(1000));
        user.AwaitEndOfFailure();
        var export = task["guest"]!["exports"]![0]!;
        var data = Image.Read($"nbd+unix:///{export["volume"]}?socket={vm.Host.Outside(export.Text("socket"))}", "raw");
        user.Spm($"task finish {task["task"]} --domain {disk.Domain}");
        backup.Verify($"the served backup of {disk.Name}", data);
    });

    static void Prune(Operator user, Disk disk)
    {
        user.Finish($"backup prune backup --keep {BackupCheck.Kept} --disk {disk.Top!.Image}");
        if (user.Pool.HasOption("backup", "forget"))
        {
            // It asks every running host, so it may fail during a failure. In any case, the backups must stay restorable.
            Retry.Try(() => user.Spm($"backup forget {disk.Top.Uuid}"));
        }
        BackupCheck.Run(disk);
    }

    static string RestoreCommand(Disk disk, PointInTime backup) =>
        $"volume restore backup --checkpoint {backup.Name} --disk {disk.Top!.Image}";

    static void Restore(Operator user, Disk disk)
    {
        var backup = user.Random.Pick(disk.Backups);
        var copy = new Disk($"d{user.Seed}", user.AnyDomain, backup.Content);
        user.Finish($"{RestoreCommand(disk, backup)} --alias {copy}", () =>
        {
            // A restore has no --uuid, so the failed attempt must be completed or rolled back first.
            user.AwaitEndOfFailure();
            var found = user.Find(copy.Domain, copy.Name);
            Retry.Unless(found is null or { State: "ready" }, $"{found} is incomplete");
            return found is not null;
        });
        user.Pool.Add(copy);
    }

    static void RestoreInPlace(Operator user, Disk disk)
    {
        var backup = user.Random.Pick(disk.Backups);
        user.Finish($"{RestoreCommand(disk, backup)} --in-place --alias {disk}");
        disk.Change(_ => backup.Content);
        disk.Snapshots.Clear();
        disk.Template = null;
        var claimants = user.Volumes(disk.Domain).FindAll(volume => volume.Json.Text("disk") == disk.Top!.Image && !volume.IsArriving);
        Fault.Unless(claimants.TrueForAll(volume => volume.Alias == disk.Name), $"replaced content has the id of {disk.Name}");
        user.Delete(disk.Domain, volume => volume.Alias.StartsWith($"{disk.Name}@", StringComparison.Ordinal), "--with-snapshots");
    }
}
