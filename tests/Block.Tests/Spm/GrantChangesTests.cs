using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Grants;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm;

/// <summary>Who has access, as the SPM writes it and everybody reads it.</summary>
public sealed class GrantChangesTests
{
    static readonly string secret = new('A', 64), other = new('B', 64);

    [Fact]
    public async Task Access_is_given_listed_and_taken_back()
    {
        var lun = await TestDomain.LunAsync();
        var grants = await WithAuthorityAsync(await TestDomain.LeadAsync(lun));
        var made = await grants.AddAsync(new("Ann", "viewer", secret, By: "root"));
        Assert.Equal((1, "Ann", "viewer", "root"), (made.Number, made.Name, made.Role, made.By));
        // Its answer was lost on the way.
        Assert.Equal(made.Number, (await grants.AddAsync(new("Ann", "Viewer", secret))).Number);
        Assert.Equal(RefusalCode.Conflict, await RefusedAsync(() => grants.AddAsync(new("Ann", "viewer", other))));
        await grants.AddAsync(new("Bob", "admin", other, DateTimeOffset.UtcNow.AddDays(1)));

        var listed = await new LunReader(lun).AskAsync(new ListGrantsRequest());
        Assert.Equal(["Ann", "Bob"], listed.Grants.Select(grant => grant.Name));
        Assert.Equal(made.Pin, listed.Pin);
        Assert.Equal(listed.Pin, (await new LunReader(lun).AskAsync(new AuthorityRequest())).Pin);

        Assert.Equal(RefusalCode.NotFound, await RefusedAsync(() => grants.RemoveAsync(new("Ann", "mover"))));
        await grants.RemoveAsync(new("Ann"));
        Assert.Equal(["Bob"], (await new LunReader(lun).AskAsync(new ListGrantsRequest())).Grants.Select(grant => grant.Name));
        Assert.Equal(RefusalCode.NotFound, await RefusedAsync(() => grants.RemoveAsync(new("Ann"))));
        // A number that was never given comes first.
        Assert.Equal(3, (await grants.AddAsync(new("Cem", "metrics", secret))).Number);
    }

    [Fact]
    public async Task What_cannot_be_is_refused_with_the_reason()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        Assert.Equal(RefusalCode.Unavailable, await RefusedAsync(() => new GrantChanges(term.Domain, term.Term.Fence, TimeProvider.System).AddAsync(new("Ann", "viewer", secret))));
        var grants = await WithAuthorityAsync(term);
        foreach (var wrong in new AddGrantRequest[]
        {
            new("Ann", "king", secret), new("Ann", "2", secret), new("Ann", "viewer", "AB"), new("", "viewer", secret), new("a\nb", "viewer", secret), new(new string('a', 65), "viewer", secret),
            new("Ann", "viewer", secret, DateTimeOffset.UtcNow.AddDays(-1)),
        })
        {
            Assert.Equal(RefusalCode.Invalid, await RefusedAsync(() => grants.AddAsync(wrong)));
        }
        for (var number = 0; number < GrantRecord.Most; number++)
        {
            await grants.AddAsync(new($"{number}", "viewer", secret));
        }
        Assert.Equal(RefusalCode.NoSpace, await RefusedAsync(() => grants.AddAsync(new("one more", "viewer", secret))));
        await grants.RemoveAsync(new("17"));
        Assert.Equal(18, (await grants.AddAsync(new("one more", "viewer", secret))).Number);
    }

    /// It was stopped with its first write under way, and goes on when another host leads.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_late_write_of_a_former_SPM_does_not_give_access_back(int copy)
    {
        var lun = await TestDomain.LunAsync();
        var (former, store) = (await TestDomain.LeadAsync(lun), new AccessStore(await PoolDomain.OpenAsync(lun)));
        await (await WithAuthorityAsync(former)).AddAsync(new("Ann", "admin", secret));
        var before = (await store.ReadGrantsAsync())[0].Copies;
        var late = new byte[lun.SectorSize];
        (before.Newest! with { Sequence = before.NextSequence }).Format(late);

        var next = await TestDomain.LeadAsync(lun, epoch: 3, host: 2);
        await new GrantChanges(next.Domain, next.Term.Fence, TimeProvider.System).RemoveAsync(new("Ann"));
        lun.Poke(next.Domain.SpmOffset + SpmLayout.Grants.OffsetBytes + copy * SpmLayout.Grants.SizeBytes / 2, late);
        Assert.Empty((await new LunReader(lun).AskAsync(new ListGrantsRequest())).Grants);
    }

    [Fact]
    public async Task A_closed_fence_lets_nothing_through()
    {
        var (lun, holds) = (await TestDomain.LunAsync(), true);
        var term = await TestDomain.LeadAsync(lun, holds: () => holds);
        var grants = await WithAuthorityAsync(term);
        holds = false;
        Assert.Equal(RefusalCode.OutcomeUnknown, await RefusedAsync(() => grants.AddAsync(new("Ann", "admin", secret))));
        Assert.Empty((await new LunReader(lun).AskAsync(new ListGrantsRequest())).Grants);
    }

    static async Task<GrantChanges> WithAuthorityAsync(TestTerm term)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256).CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        var grants = new GrantChanges(term.Domain, term.Term.Fence, TimeProvider.System);
        await grants.SetAuthorityAsync(certificate.RawData, null);
        Assert.Equal(RefusalCode.Conflict, await RefusedAsync(() => grants.SetAuthorityAsync(certificate.RawData, null)));
        return grants;
    }

    static async Task<RefusalCode> RefusedAsync(Func<Task> ask) => (await Assert.ThrowsAsync<Refusal>(ask)).Code;
}
