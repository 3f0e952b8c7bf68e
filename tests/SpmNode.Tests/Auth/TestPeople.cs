using System.Net.Security;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Grants;
using OvirtSpm.Node.Auth;
using OvirtSpm.Node.Mesh;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Auth;

/// <summary>A pool in memory with its authority and its grants, and a node of it that answers over TLS.</summary>
sealed class TestPeople : IRemoteAuth, IAsyncDisposable
{
    readonly string state = Directory.CreateTempSubdirectory("spm-people-").FullName;
    readonly NodeKey key;
    readonly TokenValidator tokens;
    ServedNode? served;

    TestPeople(TestTerm term, Authority authority, GrantChanges grants, TimeProvider clock)
    {
        (Term, Authority, Grants, tokens) = (term, authority, grants, new TokenValidator(new AccessStore(term.Domain), clock));
        (key, PoolCertificate) = (NodeKey.Open(state, Guid.Empty), authority.Sign(["localhost", "127.0.0.1"], clock.GetUtcNow()));
        WebCertificate = PoolCertificate;
        Node = new ScriptedNode { Trusted = authority.Reply };
    }

    public TestTerm Term { get; }

    public Authority Authority { get; }

    public GrantChanges Grants { get; }

    public ScriptedNode Node { get; }

    public List<string> Audited { get; } = [];

    public string Url => served!.Url;

    public string Https => "https" + Url[4..];

    public SslStreamCertificateContext? WebCertificate { get; set; }

    public SslStreamCertificateContext? PoolCertificate { get; }

    string? IRemoteAuth.Key => Authority.Key;

    public static async Task<TestPeople> StartAsync(TimeProvider? clock = null, ICallers? callers = null)
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var (authority, grants) = (Authority.Create(term.Domain.Superblock.Pool), new GrantChanges(term.Domain, term.Term.Fence, clock ?? TimeProvider.System));
        await grants.SetAuthorityAsync(authority.Certificate, null);
        var people = new TestPeople(term, authority, grants, clock ?? TimeProvider.System);
        people.served = await ServedNode.StartAsync(people.Node, new ApiServerOptions(
            callers ?? new Strangers(), members: new ScriptedMembers(people.key),
            auth: people, audit: line =>
        {
            lock (people.Audited)
            {
                people.Audited.Add(line);
            }
        }));
        return people;
    }

    public async Task<string> GiveAsync(string name, string role, DateTimeOffset? ends = null)
    {
        var secret = AccessToken.NewSecret();
        var grant = await Grants.AddAsync(new(name, role, AccessToken.HashOf(secret), ends));
        return new AccessToken(grant.Pin!, grant.Number, secret).Reveal();
    }

    public ValueTask<Caller?> FindAsync(AccessToken token) => tokens.FindAsync(token);

    public Task<AuthorityReply> RenewAsync() => throw new NotSupportedException();

    public async ValueTask DisposeAsync()
    {
        await served!.DisposeAsync();
        key.Dispose();
        Authority.Dispose();
        Directory.Delete(state, recursive: true);
    }

    sealed class Strangers : ICallers
    {
        public ValueTask<Caller?> FindAsync(System.Net.Sockets.Socket connection) => new(new Caller(Role.None, "a program on another machine"));
    }
}
