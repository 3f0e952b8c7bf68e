namespace OvirtSpm.Guests.Host;

/// <summary>A conversion of what version 1.1.0 has left on this host, or in the records of its guests.</summary>
/// <remarks>Each node attempts it until it has succeeded once. No node of that version can bring its forms back afterwards (R41).</remarks>
/// <param name="Name">The name under which <see cref="UpgradeProgress"/> records it.</param>
/// <param name="Precondition">What a conversion that has failed waits for.</param>
sealed record Upgrade(string Name, string Subject, string Precondition)
{
    /// <summary><see cref="Saves.FormerSaves"/>. A guest that resumes earlier is converted then.</summary>
    public static Upgrade Saves { get; } = new("saves", "the records of saved guests", "the node restarts and can read their disks");

    /// <summary><see cref="Libvirt.FormerSources"/>.</summary>
    public static Upgrade Sources { get; } = new("sources", "the disk sources in libvirt's definitions", "libvirt accepts the changes");

    /// <summary><see cref="Runs.FormerRecords"/>, while the definitions are published. A restore from a backup repeats it.</summary>
    public static Upgrade Records { get; } = new("records", "the records of registered guests", "their disks are found");

    public string Describe() => $"{Subject} keep the form of version 1.1.0 until {Precondition}";
}
