using System.Text.RegularExpressions;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>At the backup 'mon', the guest 'web' had written 1 and 'db' 2. They have written 3 and 4 since.</summary>
public sealed class RenamedGuestTests : IAsyncLifetime
{
    BackupWorld world = null!;
    ModelGuest web = null!, db = null!;

    public async ValueTask InitializeAsync()
    {
        world = await BackupWorld.StartAsync();
        (web, db) = (await world.AddGuestAsync("web", 0), await world.AddGuestAsync("db", 0));
        await world.BackUpAsync(world.Nightly("mon"));
        await world.WriteAsync(web);
        await world.WriteAsync(db);
    }

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("/mon", false)]
    [InlineData("/mon", true)]
    public async Task A_former_name_rolls_no_guest_back_and_the_advised_commands_work(string folder, bool isReused)
    {
        web.Name = "archive";
        if (isReused)
        {
            await world.AddGuestAsync("web", 0);
        }

        var refused = await Assert.ThrowsAsync<Refusal>(() => RunAsync($"{world.Backups}{folder} web --in-place"));

        Assert.Contains("'archive'", refused.Message);
        await world.AssertReadsAsync("archive", 3, 3);
        await FollowAsync(refused, count: 2);
        await world.AssertReadsAsync("archive", 1, 1);
        await world.AssertReadsAsync("NAME", 1, 1);
        if (isReused)
        {
            await world.AssertReadsAsync("web", 5, 5);
        }
    }

    [Theory]
    [InlineData("", "", 1)]
    [InlineData("/mon", "", 1)]
    [InlineData("", "tue", 3)]
    [InlineData("/mon", "tue", 1)]
    public async Task After_an_exchange_of_names_each_name_means_the_guest_that_has_it_now(string folder, string later, int expected)
    {
        (web.Name, db.Name) = ("db", "web");
        if (later != "")
        {
            await world.BackUpAsync(world.Nightly(later));
            await world.WriteAsync(web);
        }

        await RunAsync($"{world.Backups}{folder} db --in-place");
        await RunAsync($"{world.Backups}{folder} db --name copy");

        await world.AssertReadsAsync("db", expected, expected);
        await world.AssertReadsAsync("copy", expected, expected);
        await world.AssertReadsAsync("web", 4, 4);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_present_name_and_the_UUID_find_a_backup_from_before_a_rename(bool byUuid)
    {
        web.Name = "archive";
        await world.AddGuestAsync("web", 0);
        await world.BackUpAsync(world.Manual("tue", "archive"));
        await world.BackUpAsync(world.Manual("tue", "web"));

        await world.RollBackAsync(byUuid ? $"{web.Uuid}" : "archive", "mon");

        await world.AssertReadsAsync("archive", 1, 1);
        await world.AssertReadsAsync("web", 5, 5);
    }

    [Fact]
    public async Task A_checkpoint_from_before_a_name_was_reused_is_refused_and_the_advice_keeps_it()
    {
        web.Name = "archive";
        await world.AddGuestAsync("web", 0);
        await world.BackUpAsync(world.Nightly("tue"));

        await FollowAsync(await Assert.ThrowsAsync<Refusal>(() => world.RollBackAsync("web", "mon")), count: 2);

        await world.AssertReadsAsync("archive", 1, 1);
        await world.AssertReadsAsync("web", 5, 5);
    }

    [Fact]
    public async Task The_backup_of_a_deleted_guest_does_not_replace_the_one_that_has_its_name_now()
    {
        await world.AddGuestAsync("next", 0);
        await world.DeleteAsync(web);
        world.Guests[^1].Name = "web";

        await FollowAsync(await Assert.ThrowsAsync<Refusal>(() => world.RollBackAsync("web")), count: 1);

        await world.AssertReadsAsync("web", 5, 5);
        await world.AssertReadsAsync("NAME", 1, 1);
    }

    [Fact]
    public async Task A_damaged_archive_under_the_present_name_is_not_passed_over_for_an_older_one()
    {
        web.Name = "archive";
        await world.BackUpAsync(world.Nightly("tue"));
        await File.WriteAllTextAsync(ArchiveFolder.PathOf($"{world.Backups}/tue", "archive"), "x", TestContext.Current.CancellationToken);

        Assert.Equal(RefusalCode.Damaged, (await Assert.ThrowsAsync<Refusal>(() => world.RollBackAsync("archive"))).Code);

        await world.RollBackAsync("archive", "mon");
        await world.AssertReadsAsync("archive", 1, 1);
    }

    async Task FollowAsync(Refusal refused, int count)
    {
        var commands = Regex.Matches(refused.Message, "'spm guest restore ([^']+)'");
        Assert.Equal(count, commands.Count);
        foreach (Match command in commands)
        {
            await RunAsync(command.Groups[1].Value);
        }
    }

    async Task RunAsync(string arguments)
    {
        var words = arguments.Split(' ');
        string? ValueOf(string option) => words.SkipWhile(word => word != option).ElementAtOrDefault(1);

        var context = new TestCommand(world.Nodes).Context;
        var source = await GuestSource.FindAsync(context, words[0], words[1], ValueOf("--checkpoint"), null);
        if (words.Contains("--in-place"))
        {
            await new RestoreInPlace(context, source).RunAsync(null);
            return;
        }
        await new GuestRestore(context, source, ValueOf("--name")).RunAsync(null);
    }
}
