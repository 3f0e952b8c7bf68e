namespace OvirtSpm.Guests.Live;

/// <summary>Chooses the UUIDs of backups' scratch volumes, so that an AppArmor rule can allow their files and no others.</summary>
/// <remarks>libvirt does not know these files, so it writes no rule for them. No random UUID has version 8.</remarks>
static class ScratchIds
{
    /// <summary>The second and third group. The first stays random, because users abbreviate a UUID to it.</summary>
    const string Mark = "-5c2a-87c4-";

    /// <summary>The line in <c>packaging/apparmor-libvirt-qemu</c>.</summary>
    public const string AppArmorRule = $"/**/images/*-*-*-*-*/????????{Mark}????-???????????? rwk,";

    public static Guid Next()
    {
        var random = $"{Guid.NewGuid()}";
        return Guid.Parse($"{random[..8]}{Mark}{random[19..]}");
    }
}
