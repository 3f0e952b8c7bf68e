using OvirtSpm.Contracts;
using OvirtSpm.Local.Tests.Sources;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests;

public sealed class DiskTemplateTests
{
    /// Of 40 MiB, with what file systems need to note it.
    const long DataBytes = 2 << 20;

    [Theory]
    [InlineData("raw", "raw")]
    [InlineData("qcow2", "qcow2")]
    [InlineData("vhd", "vpc")]
    [InlineData("vmdk", "vmdk")]
    [Trait("suite", "local")]
    public async Task A_file_of_every_format_becomes_the_same_disk_with_its_holes(string format, string driver)
    {
        Tool.Needs("qemu-img");
        await using var folder = new TemplateFolder();
        var (disk, image) = (folder.MakeDisk("disk"), folder.At("größe 100%41 #1?"));
        Tool.Run("qemu-img", ["convert", "-f", "raw", "-O", driver, .. driver == "vpc" ? (string[])["-o", "force_size=on"] : [], disk, image]);
        var told = new List<double>();
        AssertSame(disk, await folder.CopyAsync($"file://{folder.Path}/{Uri.EscapeDataString(Path.GetFileName(image))}", format, told: told.Add));
        Assert.Equal(told.Order().Distinct(), told);
        Assert.Equal(1, told[^1]);
        Assert.Empty(folder.Programs());
    }

    [Theory]
    [InlineData("raw", "", false)]
    [InlineData("raw", "raw", true)]
    [InlineData("qcow2", "qcow2", true)]
    [Trait("suite", "local")]
    public async Task An_NBD_export_is_read_over_its_socket_and_over_TCP_also_when_it_holds_an_image(string made, string declared, bool overTcp)
    {
        Tool.Needs("qemu-img");
        await using var folder = new TemplateFolder();
        var (disk, image) = (folder.MakeDisk("disk"), folder.At("image"));
        Tool.Run("qemu-img", "convert", "-f", "raw", "-O", made, disk, image);
        var socket = folder.Serve(image, "raw", "a disk");
        AssertSame(disk, await folder.CopyAsync(overTcp ? $"nbd://localhost:{folder.Relay(socket)}/a%20disk" : $"nbd+unix:///a%20disk?socket={socket}", declared));
    }

    [Fact]
    public async Task A_volume_of_another_domain_comes_through_its_node()
    {
        using var ending = new CancellationTokenSource();
        var disks = new ScriptedDisks();
        disks.Disk.Bytes.AsSpan(100_000, 500_000).Clear();
        disks.Disk.Runs = [new(0, 200_000, false), new(200_000, 300_000, true), new(500_000, disks.Disk.Bytes.Length - 500_000, false)];
        var open = disks.Open(ending.Token);
        var node = new ScriptedNode { Transfers = disks };
        await using var served = await ServedNode.StartAsync(node);
        await using var folder = new TemplateFolder();
        var address = served.Url.Replace("http", "spm") + "/v";

        var refusal = await Assert.ThrowsAsync<Refusal>(() => folder.CopyAsync(address, ""));
        Assert.Contains($"{address} cannot be read: there is currently no SPM", refusal.Message, StringComparison.Ordinal);

        node.LeaderUrl = served.Url;
        Assert.Equal(disks.Disk.Bytes, await File.ReadAllBytesAsync(await folder.CopyAsync(address, "")));
        // The node is told that nobody reads any more.
        await open.Out.WaitAsync(Hang.Limit);
        await ending.CancelAsync();
    }

    [Theory]
    [InlineData("file://{0}/missing", "raw", RefusalCode.NotFound, "cannot be read")]
    [InlineData("file://{0}/scratch", "raw", RefusalCode.Conflict, "neither a block device nor a regular file")]
    [InlineData("file://{0}/empty", "raw", RefusalCode.Conflict, "is empty")]
    [InlineData("file://{0}/disk", "qcow2", RefusalCode.Conflict, "cannot be read as qcow2")]
    [InlineData("file://{0}/part", "qcow2", RefusalCode.Conflict, "backing file")]
    [InlineData("nbd+unix:///x?socket={0}/missing", "raw", RefusalCode.Unavailable, "cannot be reached")]
    [InlineData("nbd+unix:///other?socket={1}", "raw", RefusalCode.Unavailable, "refused export 'other'")]
    [InlineData("nbd+unix:///disk?socket={1}", "vmdk", RefusalCode.Conflict, "cannot be read as vmdk")]
    [InlineData("nbd://127.0.0.1:{2}/disk", "raw", RefusalCode.Unavailable, "could not be read completely")]
    [Trait("suite", "local")]
    public async Task What_is_not_there_or_not_what_was_declared_is_refused_by_its_address(string address, string format, RefusalCode code, string why)
    {
        Tool.Needs("qemu-img");
        await using var folder = new TemplateFolder();
        var disk = folder.MakeDisk("disk");
        File.Create(folder.At("empty")).Dispose();
        Tool.Run("qemu-img", "create", "-f", "qcow2", "-b", disk, "-F", "raw", folder.At("part"));
        var socket = folder.Serve(disk, "raw", "disk");
        var uri = string.Format(address, folder.Path, socket, folder.Relay(socket, most: 1 << 20));
        var refusal = await Assert.ThrowsAsync<Refusal>(() => folder.CopyAsync(uri, format));
        Assert.Equal(code, refusal.Code);
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(uri, refusal.Message, StringComparison.Ordinal);
        Assert.Empty(folder.Programs());
    }

    [Fact]
    [Trait("suite", "local")]
    public async Task A_file_that_is_written_while_it_is_copied_is_refused()
    {
        await using var folder = new TemplateFolder();
        var disk = folder.MakeDisk("disk");
        var refusal = await Assert.ThrowsAsync<Refusal>(() => folder.CopyAsync($"file://{disk}", "raw", told: _ => File.AppendAllText(disk, "more")));
        Assert.Contains("was changed by another program", refusal.Message, StringComparison.Ordinal);
    }

    /// It would answer some day, or never.
    [Theory]
    [InlineData(10)]
    [InlineData(1 << 20)]
    [Trait("suite", "local")]
    public async Task Cancelled_it_does_not_wait_for_a_server_that_says_nothing(long saidBytes)
    {
        await using var folder = new TemplateFolder();
        var port = folder.Relay(folder.Serve(folder.MakeDisk("disk"), "raw", "disk"), saidBytes, closes: false);
        using var stop = new CancellationTokenSource();
        var copying = folder.CopyAsync($"nbd://127.0.0.1:{port}/disk", "raw", stop: stop.Token);
        await folder.Silence.WaitAsync(Hang.Limit);
        Assert.False(copying.IsCompleted);
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => copying.WaitAsync(Hang.Limit));
        Assert.Empty(folder.Programs());
    }

    static void AssertSame(string disk, string copy)
    {
        var (expected, got) = (File.ReadAllBytes(disk), File.ReadAllBytes(copy));
        Assert.True(expected.AsSpan().SequenceEqual(got.AsSpan(0, expected.Length)), "The copy has other bytes.");
        Assert.False(got.AsSpan(expected.Length).ContainsAnyExcept((byte)0));
        Assert.InRange(long.Parse(Tool.Run("stat", "-c", "%b", copy)) * 512, 1 << 20, DataBytes);
    }
}
