using OvirtSpm.Node.Roles;

namespace OvirtSpm.SpmNode.Tests.Roles;

public sealed class HostProbesTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void R32_a_host_that_has_never_joined_the_mesh_counts_only_if_it_can_connect_to_the_SPM(bool connectsBack)
    {
        var probes = new HostProbes((_, mustConnectBack) =>
            Task.FromResult(mustConnectBack && !connectsBack ? ProbeResult.OneWay : ProbeResult.Reached));
        var hints = new Dictionary<int, HostHint> { [2] = HostHint.Doubted };

        probes.Step(TimeSpan.FromSeconds(1), hints, isSpm: true);
        probes.Step(TimeSpan.FromSeconds(2), hints, isSpm: true);

        Assert.Equal((connectsBack, false), (probes.IsReached(2), probes.HasFailed(2)));
    }
}
