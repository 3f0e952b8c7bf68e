namespace OvirtSpm.Walk.Checks;

/// <summary>The newest backups of a disk are kept, and qemu-img reads the expected content from each one that is.</summary>
static class BackupCheck
{
    public const int Kept = 2;

    public static string? ManifestOf(Disk disk, string checkpoint) => Directory.Exists($"backup/{checkpoint}")
        ? Directory.GetFiles($"backup/{checkpoint}", $"{disk.Id}-*.json").SingleOrDefault() : null;

    public static void Run(Disk disk)
    {
        var pruned = disk.Backups.SkipLast(Kept).Where(backup => ManifestOf(disk, backup.Name) is null).ToList();
        disk.Backups.RemoveAll(pruned.Contains);
        foreach (var backup in disk.Backups)
        {
            backup.Verify($"backup {backup.Name} of {disk.Name}", Image.Read($"json:{Chain(disk, backup.Name).ToJsonString()}", "qcow2"));
        }
    }

    static JsonObject Chain(Disk disk, string checkpoint)
    {
        var manifest = ManifestOf(disk, checkpoint) ?? throw new Fault($"backup {checkpoint} is needed, but missing");
        return new JsonObject
        {
            ["driver"] = "qcow2",
            ["file"] = new JsonObject { ["driver"] = "file", ["filename"] = Path.ChangeExtension(manifest, "qcow2") },
            ["backing"] = JsonNode.Parse(File.ReadAllText(manifest)).Text("since") is not "" and var since ? Chain(disk, since) : null,
        };
    }
}
