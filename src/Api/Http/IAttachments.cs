namespace OvirtSpm.Api.Http;

/// <summary>The disks that are attached on one host for VM managers, such as libvirt.</summary>
interface IAttachments
{
    /// <param name="disk">A volume's UUID, UUID prefix or alias, or the UUID of its image.</param>
    Task<AttachmentReply> AttachAsync(string disk, AttachRequest request);

    Task<AttachmentReply> GetAsync(string disk);

    Task<AttachmentReply> DetachAsync(string disk);

    Task<PeerReply> AnswerAsync(PeerStep step);
}

/// <summary>The libvirt domains of one host.</summary>
interface ILibvirtGuests
{
    Task<LibvirtReply> HookAsync(LibvirtHookRequest request);

    Task<PlugDiskReply> PlugAsync(PlugDiskRequest request);

    Task<PlugDiskReply> UnplugAsync(UnplugDiskRequest request);

    Task<LibvirtReply> ImportAsync(ImportDisksRequest request);

    Task<LibvirtReply> FollowMoveAsync(MovedDiskRequest request);

    /// <summary>Creates a path for every disk of the pool.</summary>
    Task<LibvirtReply> PublishAsync();
}
