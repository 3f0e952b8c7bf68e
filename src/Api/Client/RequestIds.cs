using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Api.Client;

/// <summary>R24: generates the request ids of one process. A request keeps its id on every retry.</summary>
/// <param name="host">The requesting host's id; 0 for a user's command.</param>
/// <param name="instance">A random value chosen when the process starts.</param>
sealed class RequestIds(int host, Guid instance)
{
    long counter;

    public string Next() => new RequestId(host, instance, (ulong)Interlocked.Increment(ref counter)).ToString();
}
