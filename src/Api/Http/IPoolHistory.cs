namespace OvirtSpm.Api.Http;

/// <summary>The pool's event log. It is informational; recovery never depends on it.</summary>
interface IPoolHistory
{
    /// <summary>Records an event. Never blocks or throws, even if the storage or the network fails.</summary>
    void Note(PoolEvent happened);
}

/// <summary>Discards all events.</summary>
sealed class NoHistory : IPoolHistory
{
    public static readonly NoHistory Instance = new();

    public void Note(PoolEvent happened)
    {
    }
}
