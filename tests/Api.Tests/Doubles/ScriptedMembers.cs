using System.Security.Cryptography.X509Certificates;
using OvirtSpm.Api.Http;
using OvirtSpm.Node.Mesh;

namespace OvirtSpm.Api.Tests;

/// <summary>The hosts of a pool as one of them knows them, without a LUN.</summary>
sealed class ScriptedMembers(NodeKey own) : IMembers
{
    public Dictionary<string, int> Known { get; } = [];

    /// <summary>Who is where, as the LUN says.</summary>
    public Dictionary<int, ScriptedMembers> Addresses { get; } = [];

    public X509Certificate2 Certificate => own.Certificate;

    public ValueTask<int?> FindAsync(X509Certificate2 shown) => new(Known.TryGetValue(NodeKey.HashOf(shown), out var host) ? host : null);

    /// <summary>Stands for the wait until this host's record is on the LUN.</summary>
    public Func<Task> Announcing { get; set; } = () => Task.CompletedTask;

    public Task AnnouncedAsync() => Announcing();

    public bool IsAnnounced { get; set; } = true;

    public bool IsAt(string host, int port, X509Certificate2 shown) => NodeKey.HashOf(shown) == NodeKey.HashOf(Addresses[port].Certificate);

    public bool SpeaksTls(string host, int port) => Addresses.ContainsKey(port);

    /// <summary>This host has --insecure-listen.</summary>
    public bool IsOpen { get; set; }

    public bool IsOpenToAll(string host, int port) => Addresses.GetValueOrDefault(port) is { IsOpen: true };

    /// <summary>How many looks it takes until a host is known.</summary>
    public int Looks { get; set; }

    public List<(string At, bool Answers)> Refused { get; } = [];

    public void Refuse(string at, bool answers)
    {
        lock (Refused)
        {
            Refused.Add((at, answers));
        }
    }

    public Task DiscoverAsync(string host, int port)
    {
        if (--Looks == 0)
        {
            Addresses[port] = this;
        }
        return Task.CompletedTask;
    }
}
