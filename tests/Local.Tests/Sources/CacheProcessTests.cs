using System.Text.RegularExpressions;
using OvirtSpm.Contracts;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Sources.Cache;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests.Sources;

/// The process that serves a template, judged by QEMU's tools, and killed.
[Trait("suite", "local")]
public sealed partial class CacheProcessTests : IAsyncDisposable
{
    readonly ScratchFile scratch = new(0);
    readonly CacheProcesses processes;
    readonly VolumeNotes template;

    public CacheProcessTests()
    {
        Tool.Needs("qemu-img");
        Tool.Needs("qemu-io");
        // Not whole MiB, half of it empty, and all of it differs.
        var content = new byte[(24 << 20) + 1536];
        new Random(11).NextBytes(content);
        Array.Clear(content, 8 << 20, 12 << 20);
        File.WriteAllBytes(Raw, content);
        Tool.Run("qemu-img", "convert", "-f", "raw", "-O", "qcow2", Raw, Image);
        processes = new CacheProcesses(Path.Combine(AppContext.BaseDirectory, "spm"), scratch.Beside("kept"), scratch.Beside("run"));
        template = new VolumeNotes(Guid.NewGuid(), VolumeContent.Disk, 0) { IsTemplate = true, From = new TemplateOrigin($"file://{Image}", "qcow2") };
    }

    string Raw => scratch.Beside("template.raw");

    string Image => scratch.Beside("template.qcow2");

    string Log => File.ReadAllText(Path.Combine(scratch.Beside("run"), $"{template.Uuid}.log"));

    public async ValueTask DisposeAsync()
    {
        await processes.StopAsync(template.Uuid);
        scratch.Dispose();
    }

    [Fact]
    public async Task It_reads_as_qemu_img_reads_the_template_and_outlives_who_started_it()
    {
        var address = AddressOf(await processes.ServeAsync(template, TestContext.Current.CancellationToken));
        var first = Owner();
        Assert.Equal("Images are identical.", Compare(address));
        Assert.Equal(address, AddressOf(await processes.ServeAsync(template, TestContext.Current.CancellationToken)));
        Assert.Equal(first, Owner());
        await processes.StopAsync(template.Uuid);
        Assert.False(first.IsAlive);
    }

    [Fact]
    public async Task Killed_again_and_again_it_never_serves_a_wrong_byte()
    {
        for (var life = 0; life < 4; life++)
        {
            var address = AddressOf(await processes.ServeAsync(template, TestContext.Current.CancellationToken));
            var reading = Task.Run(() => Tool.Try("qemu-io", "-r", "-f", "raw", "-c", $"read -q {life * 5}M 5M", address));
            await Task.WhenAny(reading, Task.Delay(life * 7));
            Assert.True(Owner().Signal(Native.SIGKILL));
            await reading;
            AssertKeptPiecesAreRight();
        }
        Assert.Equal("Images are identical.", Compare(AddressOf(await processes.ServeAsync(template, TestContext.Current.CancellationToken))));
    }

    [Fact]
    public async Task When_all_is_there_the_template_is_not_needed_any_more()
    {
        await processes.ServeAsync(template, TestContext.Current.CancellationToken);
        await AsyncWait.UntilAsync(() => File.Exists(Path.Combine(scratch.Beside("run"), $"{template.Uuid}.log"))
            && Log.Contains("no longer needed"));
        Assert.True(Owner().Signal(Native.SIGKILL));
        File.Delete(Image);
        Assert.Equal("Images are identical.", Compare(AddressOf(await processes.ServeAsync(template, TestContext.Current.CancellationToken))));
        await processes.ForgetAsync(template.Uuid);
        Assert.Empty(Directory.EnumerateFiles(scratch.Beside("kept")));
    }

    [Fact]
    public async Task A_template_that_is_gone_and_was_never_read_is_refused_by_its_name()
    {
        File.Delete(Image);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => processes.ServeAsync(template, TestContext.Current.CancellationToken));
        Assert.Contains(Image, refusal.Message);
    }

    string AddressOf(string socket) => $"nbd+unix:///{template.Uuid}?socket={socket}";

    /// <summary>The template is not a whole number of sectors of 4096 bytes; what follows it reads as zeros.</summary>
    string Compare(string address) => EndOfLine().Replace(Tool.Run("qemu-img", "compare", "-f", "raw", "-F", "raw", address, Raw), "").Replace("Warning: Image size mismatch!", "");

    ProcessIdentity Owner() => ProcessIdentity.TryParse(File.ReadAllText(CacheServer.OwnerOf(CacheFile)))!.Value;

    string CacheFile => Path.Combine(scratch.Beside("kept"), $"{template.Uuid}.cache");

    void AssertKeptPiecesAreRight()
    {
        using var file = PieceFile.TryOpen(CacheFile, failed => Assert.Fail(failed.Message))!;
        var content = File.ReadAllBytes(Raw);
        foreach (var piece in Enumerable.Range(0, file.Pieces).Where(piece => file.StateOf(piece) != PieceState.Missing))
        {
            var wanted = content.AsSpan(piece * PieceFile.PieceBytes);
            wanted = wanted[..Math.Min(wanted.Length, PieceFile.PieceBytes)];
            var kept = new byte[wanted.Length];
            if (file.StateOf(piece) == PieceState.Data)
            {
                file.ReadAsync(piece * (long)PieceFile.PieceBytes, kept).AsTask().Wait(TestContext.Current.CancellationToken);
            }
            Assert.True(wanted.SequenceEqual(kept), $"piece {piece}");
        }
    }

    [GeneratedRegex("\n")]
    private static partial Regex EndOfLine();
}
