using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>A migration of the guest <c>vm</c>, which stays in a chosen phase until it is released.</summary>
sealed class HeldMigration(RackHost from, RackHost to, CountingGuest guest)
{
    public const string Prepare = "prepare", Copy = "copy", Switchover = "switchover", Written = "written";

    const string Libvirtd = "$(cat /run/libvirtd.pid)";

    /// <summary>The command, which is typed on the source.</summary>
    public Task<CliResult> Command { get; private set; } = null!;

    public async Task BeginAsync(string phase, string options = "")
    {
        await from.DoAsync("rack fill_memory 32 24; virsh migrate-setspeed vm 1");
        await to.DoAsync(phase == Prepare ? "rm -f /run/held; touch /run/hold" : "rm -f /run/held");
        Command = from.TypeAsync($"spm guest migrate vm --to {to.Name} {options}");
        if (phase == Prepare)
        {
            await to.UntilAsync("test -e /run/held");
            return;
        }
        await from.UntilAsync("virsh domjobinfo vm | grep 'Memory processed'");
        if (phase == Copy)
        {
            return;
        }
        await to.DoAsync($"kill -STOP {Libvirtd}");
        await from.UntilAsync("virsh migrate-setspeed vm 1000 || true; virsh domstate vm --reason | grep 'paused (migrating)'");
        await to.UntilAsync("rack ask_monitor info migrate | grep 'status: completed'");
        if (phase == Written)
        {
            await Task.WhenAll(guest.RunsOnAsync(to), to.DoAsync("rack ask_monitor cont"));
        }
    }

    public async Task ReleaseAsync()
    {
        await to.TypeAsync($"rm -f /run/hold; kill -CONT {Libvirtd}");
        await from.TypeAsync("timeout 3 virsh migrate-setspeed vm 1000");
    }
}
