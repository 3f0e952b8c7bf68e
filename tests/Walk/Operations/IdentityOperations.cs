namespace OvirtSpm.Walk.Operations;

/// <summary>Operations that could confuse one disk with another, or give it two sizes. Each deletes the disks that it creates.</summary>
static class IdentityOperations
{
    public static Operation[] All =>
    [
        new("branch", disk => disk.Snapshots is not [], Branch) { After = "snapshot", Locks = ["chains"] },
        new("odd-raw", MoveOddRawDisk) { AddsDisk = true, Locks = ["chains"] },
        new("repeat-later", RepeatDeletion) { AddsDisk = true },
    ];

    static void Branch(Operator user, Disk disk)
    {
        var (snapshot, id) = (user.Random.Pick(disk.Snapshots), $"{Guid.NewGuid()}");
        var branch = new Disk($"b{user.Seed}", disk.Domain, snapshot.Content);
        user.Finish($"volume create --parent {disk.Name}@{snapshot.Name} --uuid {id} --alias {branch}");
        user.Finish($"disk snapshot {branch} first",
            () => user.IsReady(disk.Domain, $"{branch.Name}@first") && user.IsReady(disk.Domain, branch.Name));
        var ids = new[] { disk, branch }.Select(one => user.Find(disk.Domain, one.Name)?.Json.Text("disk"));
        Fault.Unless(ids.SequenceEqual([disk.Top!.Image, id]), $"{disk.Name} and its branch have the ids {string.Join(" and ", ids)}");
        snapshot.Verify($"the branch of {disk.Name}", Export(user, branch));
        user.Finish($"disk delete {branch} --yes", () => user.Find(disk.Domain, branch.Name) is null);
        user.Delete(disk.Domain, volume => volume.Uuid == id);
    }

    static void MoveOddRawDisk(Operator user)
    {
        var blocks = user.Random.Next(300, 1000) | 1;
        var content = Content.Zeros(blocks * BlockBytes).Write(blocks - 10, 10, stamp: user.Random.Next(2000, 60000));
        var (disk, file) = (new Disk($"o{user.Seed}", user.AnyDomain, content), Path.GetFullPath($"tmp/odd{user.Seed}"));
        File.WriteAllBytes(file, content.ToBytes());
        user.Finish($"volume import {file} --format raw --as raw --uuid {Guid.NewGuid()} --alias {disk}");
        File.Delete(file);
        disk.Top = user.Find(disk.Domain, disk.Name);
        MoveOperations.Run(user, $"disk move {disk} --to-domain {Pool.Other(disk.Domain)}", disk.Domain, [disk]);

        // A LUN rounds a raw disk up to whole extents. The record, the guest and the export must agree on that.
        var sizeBytes = (int)user.Find(disk.Domain, disk.Name)!.Json.Number("virtualSizeBytes");
        Fault.Unless(sizeBytes >= content.SizeBytes && (!user.Pool.IsBlock(disk.Domain) || sizeBytes % ExtentBytes == 0),
            $"{disk.Name} had {content.SizeBytes} bytes, and has {sizeBytes}");
        disk.Change(_ => content.Grow(sizeBytes));
        disk.Verify($"the export of {disk.Name}", Export(user, disk));
        Array.ForEach(user.Pool.Domains, domain => user.Delete(domain, volume => volume.Image == disk.Top!.Image));
    }

    static void RepeatDeletion(Operator user)
    {
        var disk = new Disk($"r{user.Seed}", user.AnyDomain, Content.Zeros(MiB));
        var deletion = $"volume delete {disk} --request 0.{Guid.NewGuid():N}.1";
        user.Finish($"volume create --size {MiB} --uuid {Guid.NewGuid()} --alias {disk}");
        user.Finish(deletion);
        user.Finish($"volume create --size {MiB} --uuid {Guid.NewGuid()} --alias {disk}");
        user.Finish(deletion);
        Fault.Unless(user.IsReady(disk.Domain, disk.Name), $"a repeated request has deleted the second disk named {disk.Name}");
        user.Delete(disk.Domain, volume => volume.Alias == disk.Name);
    }

    static byte[] Export(Operator user, Disk disk)
    {
        var file = $"tmp/export{user.Seed}";
        user.Finish($"volume export {disk} {file} --format raw --force");
        var data = Image.Read(file, "raw");
        File.Delete(file);
        return data;
    }
}
