using OvirtSpm.Contracts;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Leases.Resource;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.SpmNode.Tests.Roles;

public sealed class FormerTermTests
{
    static readonly LeaderView Released = new(RecordError.None, null, 2, 7, 5, IsFree: true, null), Dead = Released with { IsFree = false };

    [Fact]
    public void Of_one_that_died_it_is_told_how_long_it_was_silent()
    {
        var told = FormerTerm.Describe(Dead, "'b' (host id 2)", TimeSpan.FromSeconds(8.26), null)!;
        Assert.Equal("'b' (host id 2), SPM with epoch 5, stopped without releasing the role; it was last seen alive 8.3 s earlier",
            told.Text);
        Assert.Equal((EventKind.TookOver, 5ul, 8.3), (told.Kind, told.Epoch, told.Seconds));
    }

    [Fact]
    public void Of_one_that_stepped_down_it_is_told_why_if_that_was_heard_of_this_very_term()
    {
        var notice = new HandOverNotice(HandOverStage.Prepare, 2, 5, 1, "this host is in maintenance");
        string Told(HandOverNotice? heard) => FormerTerm.Describe(Released, "b", TimeSpan.FromSeconds(1), heard)!.Text;

        Assert.Equal("b, SPM with epoch 5, released the role: this host is in maintenance", Told(notice));
        Assert.Equal("b, SPM with epoch 5, released the role", Told(notice with { Epoch = 4 }));
        Assert.Equal("b, SPM with epoch 5, released the role", Told(null));
    }

    [Fact]
    public void The_first_SPM_of_a_pool_has_none_before_it()
    {
        Assert.Null(FormerTerm.Describe(Released with { OwnerId = 0 }, "b", null, null));
        Assert.Null(FormerTerm.Describe(Released with { LeaseVersion = 1 }, "b", null, null));
        Assert.Null(FormerTerm.Describe(null, "b", null, null));
    }
}
