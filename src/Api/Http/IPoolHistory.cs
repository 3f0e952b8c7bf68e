namespace OvirtSpm.Api.Http;

/// <summary>Told what happens to the pool. Nothing is recovered from it.</summary>
interface IPoolHistory
{
    /// <summary>Returns at once and never throws, whatever storage and network do.</summary>
    void Note(PoolEvent happened);
}

/// <summary>Where nobody keeps one.</summary>
sealed class NoHistory : IPoolHistory
{
    public static readonly NoHistory Instance = new();

    public void Note(PoolEvent happened)
    {
    }
}
