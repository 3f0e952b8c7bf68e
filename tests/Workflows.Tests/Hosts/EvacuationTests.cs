using System.Security.Cryptography;
using System.Text;
using OvirtSpm.Workflows.Hosts;

namespace OvirtSpm.Workflows.Tests.Hosts;

public sealed class EvacuationTests
{
    [Fact]
    public async Task Guests_move_with_their_definitions_and_autostart_flags()
    {
        await using var pool = await Pool.StartAsync();
        pool.Libvirt.Add(new("web", IsPersistent: true, HasAutostart: true), new("db", IsPersistent: true), new("temporary"));

        var result = await pool.EvacuateAsync();

        Assert.Null(result.Failure);
        Assert.Equal(["migrated", "migrated", "migrated"], result.Guests.Select(guest => guest.Result));
        Assert.Equal([new("web", true, true), new("db", true), new Guest("temporary")], pool.Libvirt.On("host2"));
        Assert.True(pool.Node.Hosts.IsInMaintenance);
        Assert.EndsWith("spm host maintenance host1 off", result.WayBack, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Guests_move_whatever_their_names_are()
    {
        await using var pool = await Pool.StartAsync();
        Guest[] guests = [new("7", true, true), new(" web ", true, true), new("--live", true, true)];
        pool.Libvirt.Add(guests);

        Assert.Null((await pool.EvacuateAsync()).Failure);
        Assert.Equal(guests, pool.Libvirt.On("host2"));
    }

    [Fact]
    public async Task Every_repetition_fails_while_a_guest_without_pool_disks_remains()
    {
        await using var pool = await Pool.StartAsync();
        pool.Libvirt.Add(new("web"), new("router", CanMigrate: false));

        Assert.Contains("not moved from 'host1': router.", (await pool.EvacuateAsync()).Failure?.Message);
        Assert.Contains("not moved from 'host1': router.", (await pool.EvacuateAsync()).Failure?.Message);
    }

    [Fact]
    public async Task A_guest_that_starts_during_the_evacuation_fails_it()
    {
        await using var pool = await Pool.StartAsync();
        pool.Libvirt.Add(new Guest("web"));
        pool.Libvirt.AfterMigration = () => pool.Libvirt.Add(new Guest("late"));

        Assert.Contains("not moved from 'host1': late.", (await pool.EvacuateAsync()).Failure?.Message);
    }

    [Fact]
    public async Task A_guest_that_libvirt_does_not_manage_fails_it()
    {
        await using var pool = await Pool.StartAsync();
        pool.Node.Watched.Add(new GuestReply("plain", "/run/plain.qmp", "running", []));

        Assert.Contains("spm guest migrate", Assert.Single((await pool.EvacuateAsync()).Guests).Error);
    }

    [Fact]
    public async Task A_host_that_runs_QEMU_and_whose_libvirt_does_not_respond_is_not_reported_as_empty()
    {
        await using var pool = await Pool.StartAsync();
        (pool.Libvirt.IsDown, pool.RunsQemu) = (true, true);

        await Assert.ThrowsAsync<Refusal>(() => pool.EvacuateAsync());
    }

    [Fact]
    public async Task A_host_with_a_watched_guest_whose_libvirt_does_not_respond_is_not_reported_as_empty()
    {
        await using var pool = await Pool.StartAsync();
        pool.Node.Watched.Add(new GuestReply("web", $"libvirt:{Guid.NewGuid()}", "running", []));
        pool.Libvirt.IsDown = true;

        await Assert.ThrowsAsync<Refusal>(() => pool.EvacuateAsync());
    }

    [Theory]
    [InlineData("host1", "host2", false)]
    [InlineData("host2", "host1", true)]
    public async Task An_idle_host_whose_libvirt_does_not_respond_is_evacuated_with_a_warning(string host, string to, bool runsQemuHere)
    {
        await using var pool = await Pool.StartAsync();
        (pool.Libvirt.IsDown, pool.RunsQemu) = (true, runsQemuHere);
        var command = new TestCommand();

        Assert.Null((await pool.EvacuateAsync(command.Context, host, to)).Failure);
        Assert.Contains($"may still run on '{host}'", Assert.Single(command.Notes), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_host_whose_node_is_down_is_empty_only_if_its_libvirt_is_down_too(bool isOff)
    {
        await using var pool = await Pool.StartAsync();
        pool.Libvirt.Add(new Guest("web"));
        (pool.Node.Hosts.IsDown, pool.Libvirt.IsDown) = (true, isOff);

        var failure = (await pool.EvacuateAsync()).Failure;

        Assert.Equal(isOff, failure is null);
        Assert.DoesNotContain("confirm-dead", failure?.Message ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_saved_guest_is_named_in_a_warning()
    {
        await using var pool = await Pool.StartAsync();
        pool.Libvirt.Add(new Guest("web", IsSaved: true));
        var command = new TestCommand();

        Assert.Null((await pool.EvacuateAsync(command.Context)).Failure);
        Assert.Contains("guest 'web' stays on 'host1' with its saved memory", Assert.Single(command.Notes), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silent_host_with_an_active_disk_is_not_reported_as_empty()
    {
        await using var pool = await Pool.StartAsync();
        (pool.Node.Hosts.IsDown, pool.Libvirt.IsDown) = (true, true);
        var disk = VolumeReply.Merged("db") with { ActiveHosts = [new("host1", 1, ActiveHost.Write)] };
        pool.Node.Intercept = request => request is ListVolumesRequest ? new[] { disk } : null;

        Assert.Contains("spm host confirm-dead host1", (await pool.EvacuateAsync()).Failure?.Message);
    }

    [Fact]
    [Trait("sweep", "workflows")]
    public async Task An_interrupted_evacuation_is_completed_by_repeating_it()
    {
        await using var pool = await Pool.StartAsync();
        await TestCommand.InterruptEverywhereAsync(
            [pool.Node],
            prepare: () =>
            {
                pool.Libvirt.On("host2").Clear();
                pool.Libvirt.Add(new Guest("web", IsPersistent: true, HasAutostart: true));
                return Task.CompletedTask;
            },
            operation: async context => Assert.Null((await pool.EvacuateAsync(context)).Failure),
            check: () =>
            {
                Assert.Equal([new Guest("web", true, true)], pool.Libvirt.On("host2"));
                return Task.CompletedTask;
            });
    }

    sealed record Guest(string Name, bool IsPersistent = false, bool HasAutostart = false, bool CanMigrate = true, bool IsSaved = false)
    {
        public Guid Uuid => new(SHA256.HashData(Encoding.UTF8.GetBytes(Name))[..16]);
    }

    /// <summary>Two hosts' libvirt, behind the virsh commands that an evacuation uses.</summary>
    sealed class ScriptedLibvirt
    {
        readonly Dictionary<string, List<Guest>> hosts = new() { ["qemu:///system"] = [], ["qemu+ssh://host2/system"] = [] };

        public bool IsDown { get; set; }

        public Action? AfterMigration { get; set; }

        public void Add(params Guest[] guests) => hosts["qemu:///system"].AddRange(guests);

        public List<Guest> On(string host) => hosts[$"qemu+ssh://{host}/system"];

        public Task<string> RunAsync(params string[] words)
        {
            var guests = IsDown ? throw Refusal.Conflict("virsh refused: no connection") : hosts[words[0]["--connect=".Length..]];
            if (words[1] == "list")
            {
                var listed = guests.Where(one => one.IsPersistent || !words.Contains("--persistent"))
                    .Where(one => one.HasAutostart || !words.Contains("--autostart"))
                    .Where(one => one.IsSaved == words.Contains("--with-managed-save"));
                return Task.FromResult(string.Join('\n', listed.Select(one => $"{one.Uuid} {one.Name}")));
            }
            var guest = guests.Single(one => $"{one.Uuid}" == words[Array.IndexOf(words, "--domain") + 1]);
            if (words[1] == "autostart")
            {
                guests[guests.IndexOf(guest)] = guest with { HasAutostart = true };
                return Task.FromResult("");
            }
            guests.Remove(guest.CanMigrate ? guest : throw Refusal.Conflict("virsh refused: unsafe migration"));
            hosts[words[^1]].Add(new(guest.Name, IsPersistent: words.Contains("--persistent")));
            AfterMigration?.Invoke();
            return Task.FromResult("");
        }
    }

    /// <summary>The command runs on <c>host1</c>, whose node forwards the requests for <c>host2</c>.</summary>
    sealed class Pool(TestNode node, TestNode second) : IAsyncDisposable
    {
        public TestNode Node => node;

        public ScriptedLibvirt Libvirt { get; } = new();

        public bool RunsQemu { get; set; }

        public static async Task<Pool> StartAsync()
        {
            var (first, second) = (await TestNode.StartAsync(), await TestNode.StartAsync());
            second.HostName = "host2";
            first.OtherHosts.Add(new(2, "host2", "live", 1, second.Url, "hsm", 0, "none", null, 0, Maintenance: false, "node"));
            return new Pool(first, second);
        }

        public Task<EvacuationResult> EvacuateAsync(WorkflowContext? context = null, string host = "host1", string to = "host2") =>
            new Evacuation(context ?? new TestCommand().Context, [node.Url], Libvirt.RunAsync, "ssh") { RunsQemu = () => RunsQemu }
                .RunAsync(host, to);

        public async ValueTask DisposeAsync()
        {
            await node.DisposeAsync();
            await second.DisposeAsync();
        }
    }
}
