namespace OvirtSpm.Api.Http;

/// <summary>The channels of a node. Each moves the data of one transfer between the storage and the memory of a local command.</summary>
/// <exception cref="Refusal">The request was rejected or has failed.</exception>
interface IChannels
{
    /// <remarks>After a refusal, the client must send the data over HTTP instead.</remarks>
    Task<ChannelReply> OpenAsync(string transfer, ChannelRequest request);

    /// <param name="offset">Where the data of the ranges starts in the shared memory.</param>
    Task TransferAsync(string id, string ranges, int offset);

    /// <summary>Completes the image of an upload that this host has written.</summary>
    Task CompleteAsync(string id);

    /// <summary>Returns when the channel has released its volume. An upload that this host has not completed is rolled back.</summary>
    Task CloseAsync(string id);

    /// <summary>Cancels the transfers of all channels, because their commands cannot reach the SPM once this node has stopped.</summary>
    Task AbandonAllAsync();
}
