using OvirtSpm.Api.Web;

namespace OvirtSpm.SpmNode.Tests.Web;

public sealed class LiveRowsTests
{
    readonly LiveRows rows = new();

    [Fact]
    public void Only_what_changed_is_sent_and_only_as_it_is_now()
    {
        rows.Put("volumes", [("a", 1), ("b", 2)]);
        var (seen, all) = rows.Since(0);
        Assert.Equal("""[["volumes","a",1],["volumes","b",2]]""", all);
        Assert.Null(rows.Since(seen).Text);

        // Whoever was slow does not get what was between.
        rows.Put("volumes", [("a", 1), ("b", 3)]);
        rows.Put("volumes", [("a", 1), ("b", 4)]);
        Assert.Equal("""[["volumes","b",4]]""", rows.Since(seen).Text);
    }

    [Fact]
    public void What_is_gone_is_told_to_those_who_have_it_and_to_nobody_else()
    {
        rows.Put("guests", [("a", 1), ("b", 2)]);
        var (seen, _) = rows.Since(0);
        rows.Put("guests", [("b", 2)]);
        Assert.Equal("""[["guests","a"]]""", rows.Since(seen).Text);
        Assert.Equal("""[["guests","b",2]]""", rows.Since(0).Text);
    }

    [Fact]
    public void Who_has_everything_waits_until_something_else_is_there()
    {
        rows.Put("space", 1);
        var (seen, _) = rows.Since(0);
        var news = rows.NewsSince(seen);
        rows.Put("space", 1);
        Assert.False(news.IsCompleted);
        rows.Put("space", 2);
        Assert.True(news.IsCompleted);
        Assert.True(rows.NewsSince(seen).IsCompleted);
    }

    /// A name that a user chose must not end the message or become another row.
    [Fact]
    public void Names_cannot_leave_their_place()
    {
        rows.Put("guests", [("1/a\"],\n\n[", "\n\ndata: x")]);
        Assert.Equal("""[["guests","1/a\"],\n\n[","\n\ndata: x"]]""", rows.Since(0).Text);
    }
}
