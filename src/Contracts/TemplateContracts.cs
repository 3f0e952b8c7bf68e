namespace OvirtSpm.Contracts;

/// <summary>A request that only domains on local storage serve.</summary>
interface ILocalRequest;

/// <summary>Registers a template that is stored elsewhere. Its data is not read until it is needed.</summary>
/// <param name="Template">The template's UUID. The caller chooses it, which makes the request idempotent.</param>
/// <param name="Uri"><c>file:</c>, <c>nbd:</c>, <c>nbd+unix:</c>, <c>spm:</c>, or a custom scheme configured on the host.</param>
/// <param name="Format">
/// The source format: <c>raw</c>, <c>qcow2</c>, <c>vhd</c>, <c>vmdk</c>, or <c>tree</c> for an archive of a root file system. It is never
/// probed.
/// </param>
/// <param name="AllowDevices">Allow device nodes in a <c>tree</c> archive.</param>
public sealed record AddTemplateRequest(string Template, string Uri, string Format, string? Alias = null, bool AllowDevices = false) : ILocalRequest, IPoolRequest<VolumeReply>;

/// <summary>Copies a template to this host. Concurrent requests share one copy operation.</summary>
/// <param name="Volume">The template's UUID, unique UUID prefix or alias.</param>
/// <param name="Request">The request id, which must stay the same on every retry; optional.</param>
public sealed record FetchTemplateRequest(string Volume, string? Request = null) : ILocalRequest, IPoolRequest<VolumeReply>, ITaskRequest
{
    string ITaskRequest.Kind => "fetch";

    bool ITaskRequest.IsLong => true;

    string? ITaskRequest.WhyNotCancelled => null;

    ITaskRequest ITaskRequest.WithId(string id) => this with { Request = id };
}

/// <summary>Removes a template from this host. Its source and the volumes created from it are not affected.</summary>
/// <param name="Request">The request id, which must stay the same on every retry; optional.</param>
public sealed record ForgetTemplateRequest(string Template, string? Request = null) : ILocalRequest, IPoolRequest<DeleteVolumeReply>;

/// <summary>Where a template comes from.</summary>
/// <param name="Uri">The source address, with passwords removed.</param>
/// <param name="Fetched">The template has been copied to this host.</param>
public sealed record TemplateOriginReply(string Uri, string Format, bool Fetched);
