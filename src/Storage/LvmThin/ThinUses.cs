namespace OvirtSpm.Storage.LvmThin;

/// <summary>Which volumes programs of this host were given. A restart of the host ends that, as it ends the programs.</summary>
/// <remarks>The kernel has all volumes mapped, as lvm2 does it when a host starts: that alone says nothing of their use.</remarks>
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
