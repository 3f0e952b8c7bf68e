using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.Tests.Surface;

namespace OvirtSpm.SpmNode.Tests.Domains;

public sealed class CommandScopeTests
{
    [Fact]
    public void Every_command_that_accesses_a_domain_declares_its_scope() =>
        Assert.Empty(SpmVerb.All.Where(verb => CommandScopes.LacksScope(verb.Command)).Select(verb => verb.Name));

    [Theory]
    [InlineData("domain set --io-timeout 5", true)]
    [InlineData("domain set --warn 80%", false)]
    [InlineData("volume export db db.raw --format raw --read-only", true)]
    [InlineData("volume export db db.raw --format raw", false)]
    public void Options_decide_whether_a_command_opens_the_storage_itself(string line, bool opens) =>
        Assert.Equal(opens, CommandScopes.Of(SpmVerb.All[0].Command.Parse(line)) == DomainScope.Storage);
}
