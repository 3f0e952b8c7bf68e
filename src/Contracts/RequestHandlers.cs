namespace OvirtSpm.Contracts;

/// <summary>Which requests a pool answers, and how: one handler for each. Of two for the same request the later one counts.</summary>
sealed class RequestHandlers
{
    readonly Dictionary<Type, Delegate> handlers = [];

    /// <summary>Why a request is not answered that has no handler; null where every request has one.</summary>
    public Func<IPoolRequest, Refusal>? Otherwise { get; init; }

    /// <summary>The types of request that are answered.</summary>
    public IEnumerable<Type> Answered => handlers.Keys;

    public RequestHandlers On<TRequest, TReply>(Func<TRequest, Task<TReply>> answer) where TRequest : IPoolRequest<TReply> =>
        On((TRequest request, IProgress<double>? _, CancellationToken _) => answer(request));

    public RequestHandlers On<TRequest, TReply>(Func<TRequest, IProgress<double>?, CancellationToken, Task<TReply>> answer) where TRequest : IPoolRequest<TReply>
    {
        handlers[typeof(TRequest)] = (IPoolRequest request, IProgress<double>? progress, CancellationToken stop) => answer((TRequest)request, progress, stop);
        return this;
    }

    public Task<TReply> AnswerAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress, CancellationToken stop)
    {
        for (var type = request.GetType(); type is not null; type = type.BaseType)
        {
            if (handlers.TryGetValue(type, out var handler))
            {
                return ((Func<IPoolRequest, IProgress<double>?, CancellationToken, Task<TReply>>)handler)(request, progress, stop);
            }
        }
        throw Otherwise is not null ? Otherwise(request)
            : request is ILocalRequest
                ? Refusal.Unsupported("only domains on local storage fetch templates. In this domain a template is a volume: "
                    + "import an image with 'spm volume import', then convert it with 'spm volume template'.")
            : new InvalidOperationException($"{request.GetType().Name} has no handler here");
    }
}
