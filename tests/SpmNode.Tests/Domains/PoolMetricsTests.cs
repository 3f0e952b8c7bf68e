using OvirtSpm.SpmNode.Gateway;

namespace OvirtSpm.SpmNode.Tests.Domains;

public sealed class PoolMetricsTests
{
    [Fact]
    public void Each_metric_appears_once_with_the_samples_of_all_domains()
    {
        const string Page = "# HELP s Time.\n# TYPE s histogram\ns_bucket{le=\"+Inf\"} 2\ns_count 2\n";
        Assert.Equal("""
            # HELP spm_domain_up Whether the domain's node responded to the gateway.
            # TYPE spm_domain_up gauge
            spm_domain_up{domain="a"} 1
            spm_domain_up{domain="b"} 0
            spm_domain_up{domain="c"} 1
            # HELP s Time.
            # TYPE s histogram
            s_bucket{domain="a",le="+Inf"} 2
            s_count{domain="a"} 2
            s_bucket{domain="c",le="+Inf"} 2
            s_count{domain="c"} 2

            """, PoolMetrics.Merge([("a", Page), ("b", null), ("c", Page)]));
    }
}
