using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>A request to a pool. The HTTP API, the CLI and offline commands all use the same records.</summary>
interface IPoolRequest : IRoutedRequest
{
    /// <summary>Any host can serve the request by reading the storage; it needs no SPM, lease or write.</summary>
    [JsonIgnore]
    bool OnlyReads => false;

    /// <summary>Sends the request to a pool, for callers that do not know the reply type.</summary>
    Task<object> AskAsync(IStoragePool pool, IProgress<double>? progress = null, CancellationToken stop = default);
}

/// <summary>A pool request with a typed reply.</summary>
interface IPoolRequest<TReply> : IPoolRequest
{
    async Task<object> IPoolRequest.AskAsync(IStoragePool pool, IProgress<double>? progress, CancellationToken stop) =>
        (await pool.AskAsync(this, progress, stop))!;
}

/// <summary>
/// A request for a feature of block domains. This is only a marker: other storage kinds serve some of these requests, too.
/// </summary>
interface IVolumeGroupRequest<TReply> : IPoolRequest<TReply>;
