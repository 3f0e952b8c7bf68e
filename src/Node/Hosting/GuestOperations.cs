using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Node.Hosting;

/// <summary>The services that operate on this host's running guests: live tasks, attachments and the libvirt integration.</summary>
sealed record GuestOperations(
    GuestTasks Tasks, TaskRecovery Recovery, ManagedDisks Attachments, LibvirtGuests Libvirt, IdleAttachments Idle)
{
    public IReadOnlyList<BackgroundLoop> Background =>
    [
        new("guest task recovery", Recovery.RunAsync), new("attachments", Attachments.RunAsync), new("libvirt guests", Libvirt.RunAsync),
        new("registered guests", Libvirt.Definitions.Upkeep.RunAsync), new("restarts", Libvirt.Definitions.Restarts.RunAsync),
    ];

    public IEnumerable<WarningReply> Warnings =>
    [
        .. Attachments.Warnings, .. Libvirt.ErrorPolicies.Warnings, .. Libvirt.Definitions.Upkeep.Warnings,
        .. Libvirt.Definitions.Restarts.Warnings,
    ];
}
