namespace OvirtSpm.Api.Web;

/// <summary>Asks the other hosts of the pool for themselves, not for whoever looks at the page: one question serves all who look.</summary>
interface IOtherHosts
{
    /// <param name="url">From its record on the LUN.</param>
    /// <exception cref="Refusal">It does not answer.</exception>
    Task<HostLook> AskAsync(string url);
}
