using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Migrations;

namespace OvirtSpm.Node.Hosting;

/// <summary>The services that operate on this host's running guests: live tasks, attachments and the libvirt integration.</summary>
sealed record GuestParts(
    GuestTasks Tasks, TaskRecovery Recovery, ManagedDisks Attachments, LibvirtGuests Libvirt, IdleAttachments Idle,
    GuestMigrations? Migrations = null)
{
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(
        Recovery.RunAsync(stop), Attachments.RunAsync(stop), Libvirt.RunAsync(stop), Libvirt.Definitions.Upkeep.RunAsync(stop),
        Libvirt.Definitions.Restarts.RunAsync(stop), Migrations?.RunAsync(stop) ?? Task.CompletedTask);

    public IEnumerable<WarningReply> Warnings =>
    [
        .. Attachments.Warnings, .. Libvirt.ErrorPolicies.Warnings, .. Libvirt.Definitions.Upkeep.Warnings,
        .. Libvirt.Definitions.Restarts.Warnings,
    ];
}
