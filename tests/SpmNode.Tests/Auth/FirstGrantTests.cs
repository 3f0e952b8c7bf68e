using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Auth;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Auth;

public sealed class FirstGrantTests : IDisposable
{
    readonly DirectoryInfo state = Directory.CreateTempSubdirectory("spm-grant-");

    public void Dispose() => state.Delete(recursive: true);

    [Fact]
    public async Task A_new_pool_gets_its_CA_without_waiting_for_a_poll_and_keeps_it()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var pool = TestPool.Serve(term).Pool;
        var keeper = new AuthorityKeeper(
            term.Domain, state.FullName, () => pool, _ => AsyncEnumerable.Empty<string>(), () => ["host"], TimeProvider.System,
            NullLogger.Instance);

        await keeper.CreateIfMissingAsync();
        var grant = await pool.AskAsync(new AddGrantRequest("anna", "viewer", new string('A', 64)));
        await keeper.CreateIfMissingAsync();

        Assert.Equal(keeper.Trusted!.Pin, grant.Pin);
        await term.EndAsync();
    }
}
