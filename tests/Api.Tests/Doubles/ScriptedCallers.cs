using System.Net.Sockets;
using OvirtSpm.Api.Http;

namespace OvirtSpm.Api.Tests;

sealed class ScriptedCallers : ICallers
{
    public Caller? Caller { get; set; }

    public int Asked { get; private set; }

    public ValueTask<Caller?> FindAsync(Socket connection)
    {
        Asked++;
        return new(Caller);
    }
}
