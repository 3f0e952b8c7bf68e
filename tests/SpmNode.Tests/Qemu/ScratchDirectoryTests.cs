using System.Diagnostics;
using System.Runtime.InteropServices;
using OvirtSpm.Qemu;

namespace OvirtSpm.SpmNode.Tests.Qemu;

public sealed partial class ScratchDirectoryTests : IDisposable
{
    const string Prefix = "spm-new-";
    readonly string root = Directory.CreateTempSubdirectory("spm-scratch-").FullName;

    [Fact]
    public void What_is_in_use_stays_and_what_a_dead_program_left_goes()
    {
        using var mine = ScratchDirectory.Create(root, Prefix);
        File.WriteAllText(mine.At("0"), "a socket");
        var dead = Left("dead", locked: true);
        ScratchDirectory.RemoveLeftovers(root, Prefix);
        Assert.True(File.Exists(mine.At("0")));
        Assert.False(Directory.Exists(dead));
        mine.Dispose();
        Assert.Empty(Directory.GetFileSystemEntries(root));
    }

    [Fact]
    public void One_that_is_just_being_made_stays_and_one_that_never_got_its_lock_goes()
    {
        var (newborn, old) = (Left("newborn", locked: false), Left("old", locked: false));
        Directory.SetLastWriteTimeUtc(old, DateTime.UtcNow.AddMinutes(-2));
        ScratchDirectory.RemoveLeftovers(root, Prefix);
        Assert.True(Directory.Exists(newborn));
        Assert.False(Directory.Exists(old));
    }

    [Fact]
    public void Nobody_elses_name_is_touched()
    {
        var other = Directory.CreateDirectory(Path.Combine(root, "other")).FullName;
        File.WriteAllText(Path.Combine(other, "lock"), "");
        ScratchDirectory.RemoveLeftovers(root, Prefix);
        Assert.True(Directory.Exists(other));
    }

    [Fact]
    public async Task A_tool_that_was_not_told_of_the_death_is_ended_with_its_directory_and_no_other_program_is()
    {
        var dead = Left("dead", locked: true);
        using var tool = Start("qemu-storage-daemon", dead);
        using var inside = Start("qemu-img", "", dead);
        using var bystander = Start("less", dead);
        using var other = Start("qemu-img", dead + "x");
        ScratchDirectory.RemoveLeftovers(root, Prefix);
        await tool.WaitForExitAsync(TestContext.Current.CancellationToken);
        await inside.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.Equal((128 + 9, 128 + 9), (tool.ExitCode, inside.ExitCode));
        foreach (var alive in new[] { bystander, other })
        {
            Assert.False(alive.HasExited);
            alive.Kill();
            await alive.WaitForExitAsync(TestContext.Current.CancellationToken);
        }
        Assert.False(Directory.Exists(dead));
    }

    /// QEMU's tools may write there. One that was taken over could lead a removal that goes deeper to files of root.
    [Fact]
    public void A_directory_that_a_tool_made_in_it_is_not_looked_into()
    {
        var kept = Directory.CreateDirectory(Path.Combine(root, "kept")).FullName;
        File.WriteAllText(Path.Combine(kept, "file"), "");
        var mine = ScratchDirectory.Create(root, Prefix);
        File.CreateSymbolicLink(mine.At("link"), kept);
        Directory.CreateDirectory(mine.At("made"));
        File.WriteAllText(mine.At("made/file"), "");
        mine.Dispose();
        Assert.True(File.Exists(Path.Combine(kept, "file")));
        Assert.True(File.Exists(mine.At("made/file")));
    }

    [Fact]
    public void A_leftover_of_another_owner_is_removed_only_if_this_user_is_mapped_to_that_owner()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "only root can create files with another owner");
        File.SetUnixFileMode(root, File.GetUnixFileMode(root) | UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute
            | UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute);
        Squashed(() => Left("dead", locked: true));

        ScratchDirectory.RemoveLeftovers(root, Prefix);
        Assert.Single(Directory.GetFileSystemEntries(root));

        Squashed(() => ScratchDirectory.RemoveLeftovers(root, Prefix));
        Assert.Empty(Directory.GetFileSystemEntries(root));
    }

    public void Dispose() => Directory.Delete(root, recursive: true);

    /// <summary>This thread's new files belong to nobody, as with <c>root_squash</c>.</summary>
    static void Squashed(Action action)
    {
        var former = SetFileSystemUser(65534);
        try
        {
            action();
        }
        finally
        {
            _ = SetFileSystemUser(former);
        }
    }

    [LibraryImport("libc", EntryPoint = "setfsuid")]
    private static partial int SetFileSystemUser(int uid);

    string Left(string name, bool locked)
    {
        var path = Directory.CreateDirectory(Path.Combine(root, Prefix + name)).FullName;
        if (locked)
        {
            File.WriteAllText(Path.Combine(path, "lock"), "");
        }
        return path;
    }

    /// <summary>A program of that name, with a socket of the directory in its command line, that waits for its input.</summary>
    /// <param name="work">Where it works.</param>
    static Process Start(string name, string directory, string work = "/")
    {
        var process = Process.Start(new ProcessStartInfo("bash", ["-c", $"exec -a {name} bash -c 'echo up; read -r _' {directory}/0"])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, WorkingDirectory = work,
        })!;
        Assert.Equal("up", process.StandardOutput.ReadLine());
        return process;
    }
}
