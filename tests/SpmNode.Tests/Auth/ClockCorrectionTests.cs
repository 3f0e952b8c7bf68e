using System.Net.Security;
using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Coordination.Grants;
using OvirtSpm.Node.Auth;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Auth;

public sealed class ClockCorrectionTests : IDisposable
{
    readonly DirectoryInfo state = Directory.CreateTempSubdirectory("spm-clock-");

    public void Dispose() => state.Delete(recursive: true);

    [Theory]
    [InlineData(1996)]
    [InlineData(2027)]
    [InlineData(2040)]
    public async Task The_certificate_follows_a_corrected_clock(int wrongYear)
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        using var authority = Authority.Create(term.Domain.Superblock.Pool);
        await new GrantChanges(term.Domain, term.Term.Fence, TimeProvider.System).SetAuthorityAsync(authority.Certificate, null);
        var clock = new WallClock { Now = new DateTimeOffset(wrongYear, 6, 1, 0, 0, 0, TimeSpan.Zero) };
        var keeper = new AuthorityKeeper(
            term.Domain, state.FullName, () => null, _ => AsyncEnumerable.Repeat(authority.Key, 1), () => ["host"], clock,
            NullLogger.Instance);

        await keeper.RefreshAsync(TestContext.Current.CancellationToken);
        AssertCovers(keeper.PoolCertificate!, clock.Now);
        clock.Now = new DateTimeOffset(2030, 6, 1, 0, 0, 0, TimeSpan.Zero);
        await keeper.RefreshAsync(TestContext.Current.CancellationToken);
        AssertCovers(keeper.PoolCertificate!, clock.Now);
        await term.EndAsync();
    }

    static void AssertCovers(SslStreamCertificateContext signed, DateTimeOffset now)
    {
        Assert.True(signed.TargetCertificate.NotBefore.ToUniversalTime() <= now.UtcDateTime);
        Assert.InRange((signed.TargetCertificate.NotAfter.ToUniversalTime() - now.UtcDateTime).TotalDays, 396, 398);
    }

    sealed class WallClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; }

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
