using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Api.Http;

/// <summary>The hosts of the pool, by the keys that stand on its LUN.</summary>
interface IMembers
{
    /// <summary>What this host shows.</summary>
    X509Certificate2 Certificate { get; }

    /// <returns>Its host id; null when no host of the pool has this key.</returns>
    ValueTask<int?> FindAsync(X509Certificate2 shown);

    /// <summary>Waits until the other hosts can find this host's key. Until then they would refuse its requests.</summary>
    Task AnnouncedAsync();

    /// <summary>False while this host has no host id, or its record for that generation is not written yet.</summary>
    bool IsAnnounced { get; }
    /// <summary>The host whose API is at an address shows this.</summary>
    bool IsAt(string host, int port, X509Certificate2 shown);

    /// <summary>The host whose API is at an address speaks TLS, as far as is known; nothing else is believed there.</summary>
    bool SpeaksTls(string host, int port);

    /// <summary>Told of somebody who is not believed.</summary>
    /// <param name="at">His address.</param>
    /// <param name="answers">He answers where a host of the pool should; otherwise he asks.</param>
    void Refuse(string at, bool answers);

    /// <summary>Reads the LUN for a host that is not known yet.</summary>
    Task LookForAsync(string host, int port);
}
