using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests.Sources;

[Trait("suite", "local")]
public sealed class SchemeProgramTests
{
    const UnixFileMode Executable = (UnixFileMode)0b111_101_101;

    const string Uri = "my+disks://me:secret@host/a b;$(id)?x='1'";

    [Theory]
    [InlineData("echo $HERE/disk")]
    [InlineData("sleep 1000 & echo $! > $HERE/pid; echo $HERE/disk")]
    public async Task A_program_is_given_the_address_as_it_was_typed_and_told_when_it_is_not_needed_any_more(string attach)
    {
        await using var folder = Folder(attach);
        var disk = folder.MakeDisk("disk");
        var copy = await folder.CopyAsync(Uri, "raw");
        Assert.Equal(File.ReadAllBytes(disk), File.ReadAllBytes(copy)[..(int)new FileInfo(disk).Length]);
        Assert.Equal([$"2 attach {Uri}", $"2 detach {Uri}"], File.ReadAllLines(folder.At("log")));
        Assert.Empty(folder.Notes);
        if (File.Exists(folder.At("pid")))
        {
            Tool.Run("kill", File.ReadAllText(folder.At("pid")).Trim());
        }
    }

    [Fact]
    public async Task A_program_may_print_the_address_of_an_NBD_server()
    {
        await using var folder = Folder("cat $HERE/address");
        var disk = folder.MakeDisk("disk");
        File.WriteAllText(folder.At("address"), $"nbd+unix:///d?socket={folder.Serve(disk, "raw", "d")}\n");
        Assert.Equal(File.ReadAllBytes(disk), File.ReadAllBytes(await folder.CopyAsync(Uri, "raw"))[..(int)new FileInfo(disk).Length]);
    }

    [Theory]
    [InlineData("echo no such share for $2 >&2; exit 3", "exited with 3: no such share for my+disks://***@host")]
    [InlineData("exit 1", "exited with 1 and printed no error")]
    [InlineData("true", "printed nothing")]
    [InlineData("echo disk", "printed 'disk'")]
    [InlineData("echo http://x/", "printed 'http://x/'")]
    [InlineData("echo /missing/disk", "cannot be read")]
    public async Task What_a_program_does_wrong_is_said_and_it_may_tidy_up(string attach, string why)
    {
        await using var folder = Folder(attach);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => folder.CopyAsync(Uri, "raw"));
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.Contains("my+disks://***@host/a b", refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refusal.Message, StringComparison.Ordinal);
        Assert.Equal([$"2 attach {Uri}", $"2 detach {Uri}"], File.ReadAllLines(folder.At("log")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_program_that_hangs_is_ended_with_what_it_started(bool isCancelled)
    {
        var clock = new ManualClock();
        await using var folder = Folder("(exec sleep 1000; echo $HERE) & echo > $HERE/begun; wait", clock);
        using var stop = new CancellationTokenSource();
        var copying = folder.CopyAsync(Uri, "raw", stop: stop.Token);
        await AsyncWait.UntilAsync(() => File.Exists(folder.At("begun")));
        if (isCancelled)
        {
            stop.Cancel();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => copying);
        }
        else
        {
            clock.Pass(TimeSpan.FromSeconds(60));
            Assert.Contains("was stopped after 60 s", (await Assert.ThrowsAsync<Refusal>(() => copying)).Message, StringComparison.Ordinal);
        }
        Assert.Empty(folder.Programs());
        Assert.Equal($"2 detach {Uri}", File.ReadAllLines(folder.At("log"))[^1]);
    }

    [Theory]
    [InlineData("chmod 775 $1/schemes", "it is writable by others")]
    [InlineData("chmod 757 $1/schemes/my+disks", "it is writable by others")]
    [InlineData("chown 1 $1/schemes/my+disks", "it is owned by user 1")]
    [InlineData("chown 1 $1/schemes", "it is owned by user 1")]
    [InlineData("mv $1/schemes/my+disks $1/x; ln -s $1/x $1/schemes/my+disks", "it is a link")]
    [InlineData("chmod 644 $1/schemes/my+disks", "is not executable")]
    public async Task A_program_that_somebody_else_could_have_written_is_not_run(string spoil, string why)
    {
        await using var folder = Folder("echo $HERE/disk");
        Tool.Run("sh", "-c", spoil, "sh", folder.Path);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => folder.CopyAsync(Uri, "raw"));
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(folder.At("log")));
    }

    /// <param name="attach">What it does in a shell of its own.</param>
    static TemplateFolder Folder(string attach, TimeProvider? clock = null)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "root: programs for schemes have to be root's");
        var folder = new TemplateFolder(clock);
        File.SetUnixFileMode(folder.At("schemes"), Executable);
        File.WriteAllText(folder.At("schemes/my+disks"), $"#!/bin/sh\nHERE='{folder.Path}'\nprintf '%s %s %s\\n' $# \"$1\" \"$2\" >> $HERE/log\n[ \"$1\" = detach ] && exit 0\n{attach}\n");
        File.SetUnixFileMode(folder.At("schemes/my+disks"), Executable);
        return folder;
    }
}
