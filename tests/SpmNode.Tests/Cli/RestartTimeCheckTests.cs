using OvirtSpm.Node.Kinds;
using OvirtSpm.SpmNode.Cli;

namespace OvirtSpm.SpmNode.Tests.Cli;

public sealed class RestartTimeCheckTests
{
    [Theory]
    [InlineData(false, false, "wait for 'spm host confirm-dead'")]
    [InlineData(true, false, "15 s after a power cut, and 107 s after a hang.*\"separateNetworks\": true shortens that to 30 s")]
    [InlineData(true, true, "15 s after a power cut, and 30 s after a hang, because")]
    public void On_a_LUN_the_doctor_names_the_wait_that_applies(bool canFence, bool isSeparate, string pattern) =>
        Assert.Matches(pattern, RestartTimeCheck.OnLun(10, canFence, isSeparate).Text);

    [Theory]
    [InlineData(true, "because its networks are separate$")]
    [InlineData(false, "\"restartGuests\": true restart guests, and this host lacks that setting$")]
    public void The_doctor_says_if_this_host_restarts_no_guests(bool restartsGuests, string pattern) =>
        Assert.Matches(pattern, RestartTimeCheck.WithOwnSetting(RestartTimeCheck.OnLun(10, true, true), restartsGuests).Text);

    [Theory]
    [InlineData(2, 20, "about 32 s after a power cut or a hang$")]
    [InlineData(10, 20, "about 104 s .* to 32 s, stop all nodes and run 'spm domain set --domain /srv/nas --io-timeout 2'$")]
    [InlineData(9, 90, "about 102 s .* to 32 s, lower the server's lease time from 90 s to 20 s, then stop all nodes")]
    public void On_NFS_the_doctor_names_what_would_shorten_the_wait(int ioSeconds, int leaseSeconds, string pattern) =>
        Assert.Matches(pattern, RestartTimeCheck.OnNfs("/srv/nas", ioSeconds, 0, leaseSeconds).Text);

    [Theory]
    [InlineData(10, false, 2)]
    [InlineData(30, false, 3)]
    [InlineData(180, false, 10)]
    [InlineData(null, false, 7)]
    [InlineData(30, true, 7)]
    public void A_new_domain_takes_its_timeout_from_the_lease_unless_the_user_has_chosen_one(int? lease, bool isChosen, int expected)
    {
        var wanted = NewDomain.ForSite(StorageKinds.Named("file", null), 7, null) with
        {
            Typed = new HashSet<string>(isChosen ? ["--io-timeout"] : []),
        };

        Assert.Equal(expected, wanted.WithLease(lease).IoTimeoutSeconds);
    }
}
