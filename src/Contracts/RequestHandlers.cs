namespace OvirtSpm.Contracts;

/// <summary>Maps each request type to its handler. A later registration for the same type replaces the earlier one.</summary>
sealed class RequestHandlers
{
    readonly Dictionary<Type, Delegate> handlers = [];

    /// <summary>Creates the error for a request that has no handler; null if every request is expected to have one.</summary>
    public Func<IPoolRequest, Refusal>? Otherwise { get; init; }

    /// <summary>The request types that have a handler.</summary>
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
            : request is ForgetTemplateRequest
                ? Refusal.Unsupported("in a shared domain, all hosts use the same template. Delete it with 'spm template delete'.")
            : request is ILocalRequest
                ? Refusal.Unsupported("only domains on local storage fetch templates. In this domain a template is a volume: "
                    + "import an image with 'spm volume import', then convert it with 'spm volume template'.")
            : new InvalidOperationException($"{request.GetType().Name} has no handler here");
    }
}
