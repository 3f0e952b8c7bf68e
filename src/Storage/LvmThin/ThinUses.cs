namespace OvirtSpm.Storage.LvmThin;

/// <summary>
/// Records which volumes are attached. The records are in /run, so they disappear at a reboot, along with the volumes' users.
/// </summary>
/// <remarks>The existence of a device does not show that it is in use, because lvm2 activates the volumes at boot.</remarks>
sealed class ThinUses(Guid domain)
{
    const UnixFileMode OwnersOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    string Folder => $"/run/spm-thin-{domain}";

    public VolumeUse Of(Guid volume)
    {
        try
        {
            return Enum.TryParse<VolumeUse>(File.ReadAllText($"{Folder}/{volume}"), out var use) ? use : VolumeUse.None;
        }
        catch (Exception none) when (none is FileNotFoundException or DirectoryNotFoundException)
        {
            return VolumeUse.None;
        }
    }

    public void Set(Guid volume, VolumeUse use)
    {
        if (use == VolumeUse.None)
        {
            if (Directory.Exists(Folder))
            {
                File.Delete($"{Folder}/{volume}");
            }
            return;
        }
        Directory.CreateDirectory(Folder, OwnersOnly);
        File.WriteAllText($"{Folder}/{volume}", $"{use}");
    }
}
