namespace OvirtSpm.Contracts;

/// <summary>Serves pool requests: on the SPM, through a node, or offline with direct access to the storage.</summary>
interface IStoragePool : IAsyncDisposable
{
    /// <param name="progress">Receives the completed fraction, 0 to 1, if the request processes volume data.</param>
    /// <param name="stop">Cancels and rolls back the operation, if that is still possible.</param>
    /// <exception cref="Refusal">The request was rejected or has failed.</exception>
    Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default);
}
