using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Node.Mesh;

/// <summary>Authenticates hosts by the keys in their member records.</summary>
/// <param name="refused">Called with the address of each peer that fails authentication.</param>
sealed class MemberKeys(NodeKey own, MemberDirectory directory, Action<string, bool> refused, bool orExpired = false) : IMembers
{
    public IMembers WithExpired => new MemberKeys(own, directory, refused, orExpired: true);

    public X509Certificate2 Certificate => own.Certificate;

    public ValueTask<int?> FindAsync(X509Certificate2 shown) => directory.HostOfAsync(NodeKey.HashOf(shown));

    public Task AnnouncedAsync() => directory.AnnouncedAsync();

    public bool IsAnnounced => directory.IsAnnounced;
    public bool IsAt(string host, int port, X509Certificate2 shown) =>
        At(host, port) is { } there && NodeKey.HashOf(shown) is var key && (there.Key == key || there.NextKey == key);

    public bool SpeaksTls(string host, int port) => At(host, port) is { SpeaksTls: true };

    public bool IsOpenToAll(string host, int port) => At(host, port) is { SpeaksTls: true, RefusesPlain: false };

    public bool IsRejoining(string host, int port) => directory.IsRejoiningAt(host, port);

    public void Refuse(string at, bool answers)
    {
        if (!directory.IsLookupLate)
        {
            refused(at, answers);
        }
    }

    public Task DiscoverAsync(string host, int port) => directory.DiscoverAsync(host, port);

    MemberRecord? At(string host, int port) => directory.At(host, port) ?? (orExpired ? directory.ExpiredAt(host, port) : null);
}
