using OvirtSpm.Node.Startup;

namespace OvirtSpm.Terminal;

/// <summary>Where the node of this host answers.</summary>
static class LocalNode
{
    const string Usual = "http://127.0.0.1:7400";

    /// <param name="state">The directory in which a running node keeps its address.</param>
    /// <returns>Its own socket where this user may use it. Else what it wrote: a node that others reach does not listen on loopback, too.</returns>
    public static string Url(string state = NodeOptions.DefaultState)
    {
        if (SocketPlace.OfApi(state) is var socket && LocalSocket.Answers(socket))
        {
            return LocalSocket.AddressOf(socket);
        }
        try
        {
            return File.ReadAllText(Path.Combine(state, "url")) is { Length: > 0 } written ? TypedAddress.Parse(written.Trim()) : Usual;
        }
        catch (Exception unknown) when (unknown is IOException or UnauthorizedAccessException or Refusal)
        {
            return Usual;
        }
    }
}
