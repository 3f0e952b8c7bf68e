namespace OvirtSpm.Api.Client;

/// <summary>Carries a host's extend requests to the SPM. All implementations pass the same contract test.</summary>
/// <remarks>Delivery is at least once. A duplicate is harmless, because the requested size is absolute.</remarks>
interface IClusterTransport
{
    /// <param name="url">The SPM's address, from its host record.</param>
    /// <exception cref="Refusal">The SPM rejected the request or did not respond.</exception>
    Task<ExtendVolumeReply> ExtendAsync(string url, ExtendVolumeRequest request, CancellationToken stop);
}
