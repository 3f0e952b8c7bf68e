using OvirtSpm.Contracts;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.SpmNode.Tests.Hooks;

public sealed class HookFolderTests
{
    static readonly HookedChange Change = new("resize", "domain-uuid", "volume-uuid", "an alias", "/a/path");

    static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Executables_run_in_the_order_of_their_names_and_are_told_what_happens()
    {
        using var hooks = new HookScripts();
        Assert.False(hooks.Runner.Exist);
        hooks.Add("before/20-second", "note second");
        hooks.Add("before/10-first", "note \"$1|$SPM_VERB|$SPM_DOMAIN|$SPM_VOLUME|$SPM_ALIAS|$SPM_PATH\"");
        hooks.Add("before/15-notes.txt", "note no executable", UnixFileMode.UserRead);
        hooks.Add("before/10-first~", "note a backup");
        hooks.Add("after/00-later", "note \"after $SPM_VERB\"");
        Assert.True(hooks.Runner.Exist);

        await hooks.Runner.BeforeAsync(Change, Stop);
        Assert.Equal(["resize|resize|domain-uuid|volume-uuid|an alias|/a/path", "second"], hooks.Noted);
        await hooks.Runner.AfterAsync(Change);
        Assert.Equal("after resize", hooks.Noted[^1]);
        Assert.Empty(hooks.Warnings);
    }

    [Fact]
    public async Task One_that_objects_is_named_with_its_words_and_ends_the_row()
    {
        using var hooks = new HookScripts();
        var path = hooks.Add("before/10-no", "echo 'the replica' >&2; echo 'is full' >&2; exit 3");
        hooks.Add("before/20-next", "note next");
        var refused = await Assert.ThrowsAsync<Refusal>(() => hooks.Runner.BeforeAsync(Change, Stop));
        Assert.Equal(
            (RefusalCode.Conflict, $"resize was not performed, and nothing was changed: the hook {path} reported: the replica is full"),
            (refused.Code, refused.Message));
        Assert.Empty(hooks.Noted);
    }

    [Fact]
    public async Task What_fails_afterwards_is_logged_and_the_next_ones_run()
    {
        using var hooks = new HookScripts();
        var path = hooks.Add("after/10-no", "exit 3");
        hooks.Add("after/20-next", "note next");
        await hooks.Runner.AfterAsync(Change);
        Assert.Equal($"resize of volume-uuid completed, but the hook {path} exited with 3 and gave no reason.",
            Assert.Single(hooks.Warnings));
        Assert.Equal(["next"], hooks.Noted);
    }

    /// One of them has lost its parent, another one has a session of its own: both must be gone, too. The pipe ends with the last of those that have it open.
    [Fact]
    public async Task One_that_does_not_end_is_killed_with_all_that_it_started()
    {
        using var hooks = new HookScripts();
        var pipe = hooks.Notes + ".pipe";
        Tool.Run("mkfifo", pipe);
        var path = hooks.Add("before/10-slow", $"exec 9>'{pipe}'\n(sleep 1000 &)\nsetsid sleep 1000 &\necho started >&9\nwait");
        hooks.Add("before/20-next", "note next");
        var clock = new ManualClock();
        var running = new HookFolder(hooks.Warnings.Add, clock, hooks.Folder, Native.geteuid()).BeforeAsync(Change, Stop);
        using var open = new StreamReader(pipe);
        Assert.Equal("started", await open.ReadLineAsync(Stop));
        Assert.False(running.IsCompleted);

        clock.Pass(HookProcess.Limit);

        var refused = await Assert.ThrowsAsync<Refusal>(() => running);
        Assert.StartsWith($"resize was not performed, and nothing was changed: the hook {path} did not exit within 60 s and was killed",
            refused.Message);
        Assert.Equal("", await open.ReadToEndAsync(Stop));
        Assert.Empty(hooks.Noted);
    }

    [Fact]
    public async Task What_it_leaves_in_the_background_is_not_waited_for()
    {
        using var hooks = new HookScripts();
        hooks.Add("before/10-background", "sleep 1000 &\nnote $!");
        await hooks.Runner.BeforeAsync(Change, Stop);
        var left = ProcessIdentity.Of(int.Parse(Assert.Single(hooks.Noted)))!.Value;
        Assert.True(left.Signal(Native.SIGKILL));
    }

    [Fact]
    public async Task What_others_could_have_written_is_not_run_and_the_message_mends_it()
    {
        using var hooks = new HookScripts();
        hooks.Add("before/10-good", "note ran");
        var path = hooks.Add("after/10-open", "note ran", UnixFileMode.UserRead | UnixFileMode.UserExecute | UnixFileMode.GroupWrite);
        var refused = await Assert.ThrowsAsync<Refusal>(() => hooks.Runner.BeforeAsync(Change, Stop));
        Assert.Contains($"{path} is writable by others: 'chmod go-w {path}'", refused.Message);
        Assert.Empty(hooks.Noted);
        Tool.Run("chmod", "go-w", path);
        await hooks.Runner.BeforeAsync(Change, Stop);

        File.SetUnixFileMode($"{hooks.Folder}/before", (UnixFileMode)0b111_111_111);
        refused = await Assert.ThrowsAsync<Refusal>(() => hooks.Runner.BeforeAsync(Change, Stop));
        Assert.Contains($"'chmod go-w {hooks.Folder}/before'", refused.Message);

        File.SetUnixFileMode($"{hooks.Folder}/before", (UnixFileMode)0b111_000_000);
        var foreign = new HookFolder(hooks.Warnings.Add, TimeProvider.System, hooks.Folder, Native.geteuid() + 1);
        refused = await Assert.ThrowsAsync<Refusal>(() => foreign.BeforeAsync(Change, Stop));
        Assert.Contains($"{hooks.Folder} is owned by user {Native.geteuid()}: 'chown {Native.geteuid() + 1} {hooks.Folder}'",
            refused.Message);
        Assert.Equal(["ran"], hooks.Noted);
    }
}
