using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>H29 relies on the reason in libvirt's log of a guest, which is not an interface that libvirt promises.</summary>
[Trait("suite", "libvirt")]
public sealed class EndReasonTests
{
    const string Log = "/var/log/libvirt/qemu/vm.log";

    [Fact]
    public async Task Each_kind_of_end_has_its_reason_in_the_log_and_its_effect_on_the_record()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var (a, b) = (pool.A, pool.B);
        await pool.InstallAsync();
        await a.DoAsync("spm guest register vm");

        await EndAsync(a, () => a.KillAsync("qemu"), "crashed", DownCause.Crashed);
        await EndAsync(a, () => a.KillAsync("qemu", "TERM"), "shutdown", down: null);
        await EndAsync(a, () => a.DoAsync("virsh destroy vm"), "destroyed", down: null);
        await EndAsync(a, () => a.DoAsync("virsh managedsave vm"), "saved", down: null);
        await EndAsync(a, KillWithoutLibvirtAsync, "crashed", DownCause.Crashed);
        await EndAsync(a, DestroyWithoutNodeAsync, "destroyed", down: null);

        await a.DoAsync(pool.Migrate(b));
        await NodeCluster.WaitAsync("the record names hostb", async () => await RecordAsync(a) is { Host: "hostb", State: "running" });
        await a.UntilAsync("libvirt has logged the end", $"grep reason= {Log} | tail -n 1 | grep 'reason=migrated$'");

        async Task KillWithoutLibvirtAsync()
        {
            await a.KillAsync("libvirtd", "TERM");
            await a.KillAsync("qemu");
            await a.StartLibvirtAsync();
        }

        async Task DestroyWithoutNodeAsync()
        {
            await a.KillAsync("node");
            await a.DoAsync("virsh destroy vm");
            await a.StartNodeAsync();
            await a.JoinedAsync();
        }
    }

    /// <summary>Ends the guest, checks the result, and starts it again.</summary>
    static async Task EndAsync(LibvirtHost host, Func<Task> end, string reason, string? down)
    {
        await host.WatchesAsync();
        await end();
        await NodeCluster.WaitAsync($"the record has the end '{reason}'", async () =>
            await RecordAsync(host) is var guest && guest.Down == down && guest.Wanted == (down is null ? "stopped" : "running"));
        Assert.EndsWith($"shutting down, reason={reason}", await host.DoAsync($"grep reason= {Log} | tail -n 1"));
        await host.UntilAsync("libvirt has released the guest", "virsh domstate vm | grep 'shut off'");
        await host.DoAsync("spm guest start vm");
    }

    static async Task<DefinitionReply> RecordAsync(LibvirtHost host) => (await host.GetAsync<DefinitionReply[]>("definitions")).Single();
}
