namespace OvirtSpm.Contracts;

/// <summary>Labels the debug lines and defects of the current asynchronous flow with a request, task or guest.</summary>
sealed class LogScope : IDisposable
{
    readonly string kind, id;
    readonly IDisposable? scope;

    public LogScope(string kind, string id)
    {
        (this.kind, this.id) = (kind, id);
        scope = DiagnosticLog.Node.Logger.BeginScope(this);
    }

    /// <summary>False once disposed. A loop inherits the scope of the request that started it, but must then drop the label.</summary>
    public bool IsOpen { get; private set; } = true;

    public override string ToString() => $"{kind} {id}";

    public void Dispose()
    {
        IsOpen = false;
        scope?.Dispose();
    }
}
