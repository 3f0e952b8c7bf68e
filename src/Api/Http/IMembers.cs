using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Api.Http;

/// <summary>Authenticates the pool's hosts by the key fingerprints that they publish on the storage.</summary>
interface IMembers
{
    /// <summary>The certificate that this host presents to the others.</summary>
    X509Certificate2 Certificate { get; }

    /// <returns>The host id that has this key; null if there is none.</returns>
    ValueTask<int?> FindAsync(X509Certificate2 shown);

    /// <summary>Waits until the other hosts can find this host's key. Until then they would refuse its requests.</summary>
    Task AnnouncedAsync();

    /// <summary>False while this host has no host id, or its record for that generation is not written yet.</summary>
    bool IsAnnounced { get; }
    /// <summary>True if the certificate belongs to the host that advertises this address.</summary>
    bool IsAt(string host, int port, X509Certificate2 shown);

    /// <summary>True if the host at this address is known to use TLS. Plain HTTP must then not be used with it.</summary>
    bool SpeaksTls(string host, int port);

    /// <summary>True if the host at this address gives every client full access over plain HTTP (--insecure-listen).</summary>
    bool IsOpenToAll(string host, int port) => false;

    /// <summary>True if the host at this address had a key before its node restarted, and will publish one when it has joined.</summary>
    bool IsRejoining(string host, int port) => false;

    /// <summary>R38: a view that also recognizes a server whose host id has expired. Use it only to query that host's status.</summary>
    IMembers WithExpired => this;

    /// <summary>Reports a peer that failed authentication.</summary>
    /// <param name="at">The peer's address.</param>
    /// <param name="answers">True if the peer is a server at a host's address; false if it is a client.</param>
    void Refuse(string at, bool answers);

    /// <summary>Rereads the storage if the host at this address is not known yet.</summary>
    Task DiscoverAsync(string host, int port);
}
