namespace OvirtSpm.Api.Http;

/// <param name="Xml">The XML with which the guest runs.</param>
/// <param name="Caller">The admin for whom the destination opens the tunnel.</param>
sealed record MigrationOrder(string Xml, HostReply Destination, MigrateGuestRequest Request, Caller Caller);

/// <summary>Migrates this host's libvirt guests through the nodes' connections.</summary>
interface IMigrationSource
{
    /// <summary>The reason of a failure that says nothing about the guest, because its destination is not in service.</summary>
    const string OfDestination = "DESTINATION_FAILED";

    /// <summary>The reason of a refusal by libvirt, which another destination might not cause.</summary>
    const string NotBegun = "MIGRATION_REFUSED";

    /// <param name="guest">A name or UUID.</param>
    /// <returns>The XML with which the guest runs here.</returns>
    /// <exception cref="Refusal">It does not run here, or is busy.</exception>
    Task<string> FindAsync(string guest);

    /// <summary>Returns once the guest runs on the destination.</summary>
    /// <param name="reportWait">Receives the reason why the migration takes longer.</param>
    Task MigrateAsync(MigrationOrder order, IProgress<double> progress, Action<string> reportWait, CancellationToken stop);
}
