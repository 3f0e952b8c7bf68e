namespace OvirtSpm.Walk.Operations;

/// <summary>The commands of <c>spm disk</c>. A node completes some of them after their command has failed.</summary>
static class WholeDiskOperations
{
    public static Operation[] All => Array.ConvertAll<Operation, Operation>(
    [
        new("disk-create", Create) { AddsDisk = true },
        new("disk-clone", disk => disk.IsWritable, Clone) { Locks = ["chains"], When = pool => pool.Disks.Count < 5 },
        new("disk-snapshot", disk => disk is { IsWritable: true, Snapshots.Count: < 3 }, Snapshot) { After = "delete-snapshot" },
        new("disk-resize", disk => (disk.IsThin || disk.IsStopped) && disk.Content.SizeBytes <= 28 * MiB, Resize) { Locks = ["chains"] },
        new("disk-rename", disk => disk.IsWritable, Rename),
        new("disk-compact", disk => disk.IsThin, (user, disk) => ChainOperations.Compact(user, disk, $"disk compact {disk}")),
        new("disk-move", disk => disk.IsWritable, Move),
        new("disk-protect", disk => disk.IsThin, Protect),
        new("disk-delete", disk => disk.IsStopped, (user, disk) => Delete(user, disk, "disk delete")) { When = it => it.Disks.Count > 3 },
        new("template-delete", disk => disk.IsTemplate, (user, disk) => Delete(user, disk, "template delete"))
            { When = pool => pool.Disks.All(one => one.Template is null) },
        new("lease-delete", DeleteLease) { Scope = Scope.Everything },
    ], operation => operation with { Weight = 2, Requires = ("disk", "unprotect") });

    static void Create(Operator user)
    {
        var disk = new Disk($"d{user.Seed}", user.AnyDomain, Content.Zeros(8 * MiB));
        user.Finish($"disk create {disk} --size 8Mi", () => user.IsReady(disk.Domain, disk.Name));
        user.Pool.Add(disk);
    }

    static void Clone(Operator user, Disk disk)
    {
        var (name, file) = ($"c{user.Seed}", $"tmp/clone{user.Seed}");
        disk.Extended = null;
        var moment = disk.Record(name, () => user.Finish($"disk clone {disk} {name}", () => user.IsReady(disk.Domain, name)));
        Retry.Run("the clone's snapshot is merged", () =>
        {
            StateCheck.DiskTasks(user.Pool);
            _ = user.Find(disk.Domain, $"{disk.Name}@spm-clone") is null ? "" : user.Spm($"snapshot delete {disk} spm-clone");
        });
        user.Finish($"disk export {name} {file} --format raw --force --domain {disk.Domain}");
        moment.Verify($"the clone of {disk.Name}", Image.Read(file, "raw"));
        File.Delete(file);
        user.Delete(disk.Domain, volume => volume.Alias == name);
    }

    static void Snapshot(Operator user, Disk disk)
    {
        var name = $"s{user.Seed}";
        disk.Snapshots.Add(disk.Record(name, () => user.Finish($"disk snapshot {disk} {name}",
            () => user.IsReady(disk.Domain, $"{disk.Name}@{name}") && user.IsReady(disk.Domain, disk.Name))));
    }

    static void Resize(Operator user, Disk disk)
    {
        var sizeBytes = disk.Content.SizeBytes + ExtentBytes;
        user.Finish($"disk resize {disk} {sizeBytes}",
            () => disk.IsStopped && user.Find(disk.Domain, disk.Name)?.Json.Number("virtualSizeBytes") > sizeBytes);
        disk.Change(content => content.Grow(sizeBytes));
    }

    static void Rename(Operator user, Disk disk)
    {
        var name = $"{disk.Id}-{user.Seed}";
        user.Finish($"disk rename {disk.Top!.Image} {name} --domain {disk.Domain}");
        disk.Name = name;
    }

    static void Move(Operator user, Disk disk) =>
        MoveOperations.Run(user, $"disk move {disk} --to-domain {Pool.Other(disk.Domain)}", disk.Domain, [disk]);

    static void Protect(Operator user, Disk disk)
    {
        user.Finish($"disk protect {disk}");
        ChainOperations.Compact(user, disk, $"volume compact {disk}");
        user.AwaitEndOfFailure();
        Retry.Run("the deletion is refused", () =>
        {
            var refused = Retry.Try(() => user.Spm($"volume delete {disk}"));
            Fault.Unless(refused is not null, $"the protected disk {disk.Name} was deleted");
            Retry.Unless(refused!.Message.Contains("it is protected"), refused.Message);
        });
        user.Finish($"disk unprotect {disk}");
    }

    static void Delete(Operator user, Disk disk, string command)
    {
        user.Finish($"{command} {disk} --yes", () => user.Find(disk.Domain, disk.Name) is null);
        // An interruption leaves older snapshots, and a template may have a copy in the other domain.
        Array.ForEach(user.Pool.Domains, domain => user.Delete(domain, volume => volume.Image == disk.Top!.Image));
        user.Pool.Remove(disk);
    }

    static void DeleteLease(Operator user)
    {
        var lease = $"--name l{user.Seed} --domain {user.AnyDomain}";
        user.Finish($"lease create {lease}");
        // A killed command may still have its host id.
        var refused = Retry.Try(() => user.Spm($"lease delete {lease}"));
        Fault.Unless(refused?.Message.Contains("may be acquiring it") != false, $"{refused?.Message}");
    }
}
