using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm;

/// Two volumes of one name are made, as oVirt does, and said; a request can demand a unique one.
public sealed class NamesakeTests
{
    [Fact]
    public async Task Whoever_gives_a_volume_the_name_of_another_one_learns_of_that()
    {
        var (pool, _, _) = await TestPool.LeadAsync();
        var (first, second) = (await pool.AskAsync(Named("db")), await pool.AskAsync(Named("db")));
        Assert.Null(first.Namesakes);
        Assert.Equal([first.Volume], second.Namesakes!);
        Assert.Null((await pool.AskAsync(new VolumeChange.Rename("shop") { Volume = second.Volume })).Namesakes);
        Assert.Equal([first.Volume], (await pool.AskAsync(new VolumeChange.Rename("db") { Volume = second.Volume })).Namesakes!);
        Assert.Null((await pool.AskAsync(new GetVolumeRequest(second.Volume))).Namesakes);
    }

    [Fact]
    public async Task A_unique_alias_is_refused_to_a_second_volume_each_time_it_asks()
    {
        var (pool, _, _) = await TestPool.LeadAsync();
        await pool.AskAsync(Named("db"));
        var request = Named("db") with { Unique = true, Request = TestPool.Request };

        await AssertInUseAsync(pool.AskAsync(request));
        await AssertInUseAsync(pool.AskAsync(request));
        Assert.Single(await pool.AskAsync(new ListVolumesRequest()));
    }

    [Fact]
    public async Task A_repeated_unique_creation_succeeds_even_if_a_namesake_was_created_since()
    {
        var (pool, _, _) = await TestPool.LeadAsync();
        var request = Named("db") with { Unique = true };
        await pool.AskAsync(request);
        await pool.AskAsync(Named("db"));

        Assert.Equal(request.Volume, (await pool.AskAsync(request)).Volume);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_alias_is_in_use_while_its_volume_is_being_created(bool isFirstUnique)
    {
        var (pool, _, imager) = await TestPool.LeadAsync();
        Task? second = null;
        imager.Zeroing = () => second ??= pool.AskAsync(Named("db") with { Unique = true });
        await pool.AskAsync(Named("db") with { Format = "raw", NoZero = false, Unique = isFirstUnique });

        await AssertInUseAsync(second!);
        Assert.Single(await pool.AskAsync(new ListVolumesRequest()));
    }

    [Fact]
    public async Task A_failed_creation_releases_its_alias()
    {
        var (pool, _, _) = await TestPool.LeadAsync();
        await Assert.ThrowsAsync<Refusal>(() => pool.AskAsync(Named("db") with { Unique = true, Format = "vhd" }));

        Assert.Equal("db", (await pool.AskAsync(Named("db") with { Unique = true })).Alias);
    }

    [Fact]
    public async Task Unique_requires_an_alias()
    {
        var (pool, _, _) = await TestPool.LeadAsync();
        var refused = await Assert.ThrowsAsync<Refusal>(() => pool.AskAsync(Named("db") with { Alias = null, Unique = true }));
        Assert.Equal(RefusalCode.Invalid, refused.Code);
    }

    static async Task AssertInUseAsync(Task creation)
    {
        var refused = await Assert.ThrowsAsync<Refusal>(() => creation);
        Assert.Equal((RefusalCode.Conflict, "ALIAS_IN_USE"), (refused.Code, refused.Reason));
    }

    static CreateVolumeRequest Named(string alias) => new($"{Guid.NewGuid()}", null, 1L << 30, "cow", alias, NoZero: true);
}
