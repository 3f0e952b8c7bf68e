using OvirtSpm.Node.Startup;

namespace OvirtSpm.Terminal;

/// <summary>Finds the address of this host's node.</summary>
static class LocalNode
{
    const string DefaultUrl = "http://127.0.0.1:7400";

    /// <param name="state">The directory in which a running node keeps its address.</param>
    /// <returns>
    /// The node's Unix socket if this user can connect to it. Otherwise its saved URL, because a node with a network address does not also
    /// listen on loopback.
    /// </returns>
    public static string Url(string state = NodeOptions.DefaultState)
    {
        if (SocketPlace.OfApi(state) is var socket && LocalSocket.Answers(socket))
        {
            return LocalSocket.AddressOf(socket);
        }
        try
        {
            return File.ReadAllText(Path.Combine(state, "url")) is { Length: > 0 } written
                ? TypedAddress.Parse(written.Trim()) : DefaultUrl;
        }
        catch (Exception unknown) when (Defects.IsExpected(unknown))
        {
            return DefaultUrl;
        }
    }
}
