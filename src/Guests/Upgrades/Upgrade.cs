namespace OvirtSpm.Guests.Upgrades;

/// <summary>A conversion of what an earlier release has left on this host, or in the records of its guests.</summary>
/// <remarks>
/// Each can be repeated, and none is recorded as done: nodes of that release may share the pool, and a migration can bring their XML.
/// </remarks>
/// <param name="Release">The last release that wrote the former form.</param>
/// <param name="Precondition">What a conversion that is pending waits for.</param>
sealed record Upgrade(string Subject, string Release, string Precondition)
{
    /// <summary><see cref="FormerDiskIds"/>, when the node starts.</summary>
    public static Upgrade DiskIds { get; } = new("the ids of attached disks", "1.1.0", "the migrations of their guests have ended");

    /// <summary><see cref="FormerSaves"/>, when the node starts, and for a guest that resumes before that.</summary>
    public static Upgrade Saves { get; } = new("the records of saved guests", "1.1.0", "the node restarts and can read their disks");

    /// <summary><see cref="FormerSources"/>, after each change of libvirt's definitions.</summary>
    public static Upgrade Sources { get; } = new("the disk sources in libvirt's definitions", "1.1.0", "libvirt accepts the changes");

    /// <summary><see cref="FormerRecords"/>, whenever the registered definitions are published.</summary>
    public static Upgrade Records { get; } = new("the records of registered guests", "1.1.0", "all hosts of the pool are upgraded");

    public string Describe() => $"{Subject} keep the form of version {Release} until {Precondition}";
}
