using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Tests.Hooks;
using OvirtSpm.Storage.Btrfs;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Hosting;

namespace OvirtSpm.Local.Tests.Btrfs;

[Trait("suite", "local")]
public sealed class HookedDomainTests
{
    static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// The hook asks the domain itself, as a copy to another place has to: it must not find it locked by whoever waits for the hook.
    [Fact]
    public async Task A_domain_without_a_node_can_be_used_by_its_hooks()
    {
        await using var mount = await BtrfsMount.CreateAsync();
        using var hooks = new HookScripts();
        hooks.Add("before/10", $"flock --nonblock '{mount.Path}/.spm/lock' true || exit 9\nnote before $SPM_VERB $SPM_PATH");
        hooks.Add("after/10", $"flock --nonblock '{mount.Path}/.spm/lock' true || exit 9\nnote after $SPM_VERB $SPM_PATH\ntest -z \"$SPM_PATH\" || test \"$SPM_VERB\" = delete || test -e \"$SPM_PATH\"");
        var domain = new OfflineLocal(
            () => Task.FromResult<ILocalStore>(BtrfsStore.Read(mount.Path, mount.Beside("kept"))), async stop => await BtrfsStore.OpenAsync(mount.Path, null, stop, mount.Beside("kept")),
            LocalPlace.Ports("host", Path.GetDirectoryName(mount.Path)!), hooks.Runner);
        var volume = $"{Guid.NewGuid()}";
        var request = new CreateVolumeRequest(volume, null, 1 << 20, "raw", "disk");

        await domain.AskAsync(request, stop: Stop);
        // Sent again without an id: its uuid says that it is the same.
        await domain.AskAsync(request, stop: Stop);
        await domain.ActivateAsync("disk", readOnly: false, Stop);
        await domain.ActivateAsync("disk", readOnly: false, Stop);
        await domain.DeactivateAsync("disk", force: false, Stop);
        await domain.AskAsync(new DeleteVolumeRequest("disk"), stop: Stop);

        var path = $"{mount.Path}/vol/{volume}/disk.raw";
        Assert.Empty(hooks.Warnings);
        Assert.Equal(
        [
            "before create", $"after create {path}", $"before activate {path}", $"after activate {path}", $"before deactivate {path}", $"after deactivate {path}",
            $"before delete {path}", $"after delete {path}",
        ], hooks.Noted);
    }
}
