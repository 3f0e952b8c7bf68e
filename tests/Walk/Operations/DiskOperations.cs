namespace OvirtSpm.Walk.Operations;

/// <summary>Creates, changes, copies and deletes disks.</summary>
static class DiskOperations
{
    public static Operation[] All =>
    [
        new("create", Create) { AddsDisk = true },
        new("import", user => Import(user, isTemplate: false)) { AddsDisk = true, After = "delete" },
        new("add-template", user => Import(user, isTemplate: true)) { AddsDisk = true, When = HasNoTemplate, Locks = ["templates"] },
        new("make-template", disk => disk is { IsStopped: true, Snapshots: [], Template: null, HasAbandonedMove: false }, MakeTemplate)
            { When = HasNoTemplate, Locks = ["templates", "chains"], Weight = 2 },
        new("clone", disk => disk.IsTemplate, Clone) { AddsDisk = true, After = "add-template" },
        new("copy", disk => !disk.IsRunning || disk.Snapshots is not [], Copy)
            { AddsDisk = true, Scope = Scope.SharedDisk, After = "delete" },
        new("export", disk => !disk.IsRunning, (user, disk) => Export(user, disk, $"{disk}")) { Scope = Scope.SharedDisk, Weight = 3 },
        new("export-read-only", disk => !disk.IsRunning,
            (user, disk) => Export(user, disk, $"{disk.Name} --read-only --domain {user.Pool.Location(disk.Domain)}"))
            { Scope = Scope.SharedDisk, Weight = 3, Requires = ("volume export", "--read-only") },
        new("delete", disk => disk.IsStopped, Delete) { When = pool => pool.Disks.Count > 3, Weight = 4 },
        new("delete-template", disk => disk.IsTemplate, Delete) { When = pool => pool.Disks.All(one => one.Template is null), Weight = 1 },
        new("rename", disk => disk.IsWritable, Rename) { Weight = 3 },
        new("set-legality", disk => disk.IsStopped, SetLegality) { Weight = 2 },
        new("resize", disk => (disk.IsThin || disk.IsStopped) && disk.Content.SizeBytes <= 28 * MiB, Resize) { Locks = ["chains"] },
        new("extend", disk => disk is { IsThin: true, Domain: Pool.Main }, Extend) { Weight = 3, Locks = ["chains"] },
        new("reduce", disk => disk is { IsThin: true, IsStopped: true, Domain: Pool.Main }, Reduce) { Scope = Scope.SharedDisk },
    ];

    static bool HasNoTemplate(Pool pool) => !pool.Disks.Exists(disk => disk.IsTemplate);

    static Content Empty(Operator user) => Content.Zeros(user.Random.Next(8, 17) * MiB);

    /// <param name="isImport">A repeated import is refused if the killed command had completed it.</param>
    static Disk Add(Operator user, string command, Content content, bool isImport = false)
    {
        var disk = new Disk($"d{user.Seed}", user.AnyDomain, content);
        user.Finish($"{command} --uuid {Guid.NewGuid()} --alias {disk}", () => isImport && user.IsReady(disk.Domain, disk.Name));
        user.Pool.Add(disk);
        return disk;
    }

    static void Create(Operator user)
    {
        var content = Empty(user);
        Add(user, $"volume create --size {content.SizeBytes} {(user.Random.OneIn(5) ? "--format raw" : "")}", content);
    }

    static void Import(Operator user, bool isTemplate)
    {
        var content = Empty(user).Write(user.Random.Next(1000), user.Random.Next(1000), stamp: user.Random.Next(2000, 60000));
        var (file, format) = ($"tmp/import{user.Seed}", user.Random.Pick(["raw", "qcow2", "vmdk"]));
        File.WriteAllBytes(file, content.ToBytes());
        Tool.Run("qemu-img", "convert", "-f", "raw", "-O", format, file, $"{file}.{format}");
        var command = isTemplate ? $"template add --size {content.SizeBytes}" : $"volume import {user.Maybe("--as raw")}";
        Add(user, $"{command} {Path.GetFullPath(file)}.{format} --format {format}", content, isImport: !isTemplate).IsTemplate = isTemplate;
        Array.ForEach([file, $"{file}.{format}"], File.Delete);
    }

    static void MakeTemplate(Operator user, Disk disk)
    {
        user.Finish($"volume template {disk}");
        (disk.IsTemplate, disk.Extended) = (true, null);
    }

    static void Clone(Operator user, Disk template) =>
        Add(user, $"volume create --parent {template.Name}", template.Content).Template = template;

    static void Copy(Operator user, Disk disk)
    {
        var snapshot = disk.Snapshots is not [] && (disk.IsRunning || user.Random.OneIn(2)) ? user.Random.Pick(disk.Snapshots) : null;
        var source = snapshot is null ? disk.Name : $"{disk.Name}@{snapshot.Name}";
        MoveOperations.DeleteAbandonedCopy(user, disk);
        Add(user, $"volume create --from {source} {user.Maybe("--format raw")}", snapshot?.Content ?? disk.Content);
    }

    static void Export(Operator user, Disk disk, string source)
    {
        var (file, format) = ($"tmp/export{user.Seed}", user.Random.Pick(["raw", "qcow2", "vmdk"]));
        user.Finish($"volume export {source} {file} --format {format} --force");
        disk.Verify($"the export of {disk.Name}", Image.Read(file, format));
        File.Delete(file);
    }

    static void Delete(Operator user, Disk disk)
    {
        var options = $"{user.Maybe("--wipe")} {user.Maybe("--discard")} {user.Maybe("--with-snapshots")}";
        Array.ForEach(user.Pool.Domains, domain => user.Delete(domain, volume => volume.Image == disk.Top!.Image, options));
        user.Pool.Remove(disk);
    }

    static void Rename(Operator user, Disk disk)
    {
        var name = $"{disk.Id}-{user.Seed}";
        user.Finish($"volume rename {disk.Top!.Image} {name} --domain {disk.Domain}");
        disk.Name = name;
    }

    static void SetLegality(Operator user, Disk disk)
    {
        user.Finish($"volume set {disk} --legality illegal");
        user.AwaitEndOfFailure();
        user.Finish($"volume set {disk} --legality legal");
    }

    static void Resize(Operator user, Disk disk)
    {
        var sizeBytes = disk.Content.SizeBytes + user.Random.Next(1, 5) * MiB;
        user.Finish($"{(disk.IsThin ? "volume resize" : "volume extend")} {disk} {sizeBytes}");
        disk.Change(content => content.Grow(sizeBytes));
    }

    public static void Extend(Operator user, Disk disk)
    {
        var sizeBytes = Math.Min(disk.Top!.AllocatedBytes + ExtentBytes, disk.Content.SizeBytes);
        Retry.Run($"extend {disk.Name}", () => user.Spm($"volume extend {disk} {sizeBytes}", disk.Guest?.Vm.Host));
        disk.Extended = (disk.Top.Uuid, sizeBytes);
    }

    static void Reduce(Operator user, Disk disk)
    {
        disk.Extended = null;
        user.Finish($"volume reduce {disk}");
    }
}
