using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.DataPath;
using OvirtSpm.Linux;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.Tests.Doubles.Activation;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Linux.Tests;

/// Who has a volume open: asked before it is taken away.
public sealed class SocketClientsTests
{
    static readonly string Self = $"process {Environment.ProcessId} (";

    /// An idle guest connects again only with its next request.
    [Fact]
    public async Task A_program_has_the_disk_until_it_closes_it_whatever_its_node_does_meanwhile()
    {
        using var scratch = new ScratchFile(0);
        var path = scratch.Beside("s");
        var server = new UnixVolumeServer { KeepsClients = true };
        var life = server.Serve(path, Export());
        Assert.Empty(await life.UsersAsync(TimeSpan.Zero));
        using (var guest = new NbdClient(path))
        {
            await guest.HelloAsync();
            Assert.StartsWith(Self, Assert.Single(await life.UsersAsync(TimeSpan.Zero)), StringComparison.Ordinal);
            await life.DisposeAsync();
        }

        await using var next = server.Serve(path, Export());
        Assert.StartsWith(Self, Assert.Single(await next.UsersAsync(TimeSpan.Zero)), StringComparison.Ordinal);
        using (var again = new NbdClient(path))
        {
            await again.HelloAsync();
            Assert.Single(await next.UsersAsync(TimeSpan.Zero));
        }
        Assert.Empty(await next.UsersAsync(TimeSpan.FromSeconds(30)));
        Assert.Equal(["lun", "s"], Directory.GetFileSystemEntries(Path.GetDirectoryName(path)!).Select(Path.GetFileName).Order());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("suite", "local")]
    public async Task R10_a_second_process_may_only_read_while_the_first_has_the_disk(bool isFirstAbsent)
    {
        Tool.Needs("qemu-io");
        using var scratch = new ScratchFile(0);
        var (path, server) = (scratch.Beside("s"), new UnixVolumeServer { KeepsClients = true });
        bool Succeeds(params string[] arguments) =>
            Tool.Try("qemu-io", ["-f", "raw", .. arguments, $"nbd+unix:///v?socket={path}"]).Code == 0;
        var life = server.Serve(path, Export());
        using var guest = new NbdClient(path);
        await guest.EnterAsync();
        if (isFirstAbsent)
        {
            await life.DisposeAsync();
            life = server.Serve(path, Export());
        }
        await using var served = life;

        Assert.Equal((false, true), (Succeeds("-c", "write 0 512"), Succeeds("-r", "-c", "read 0 512")));

        guest.Dispose();
        using (var again = new NbdClient(path))
        {
            await again.EnterAsync(structured: false);
            await again.RequestAsync(command: 1, cookie: 1, offset: 0, length: 512, data: new byte[512]);
            Assert.Equal(0u, (await again.SimpleReplyAsync()).Error);
        }
        Assert.True(Succeeds("-c", "write 0 512"));
    }

    [Fact]
    [Trait("suite", "local")]
    public async Task R10_a_process_that_connected_while_the_volume_was_read_only_is_a_reader_once_another_writes()
    {
        Tool.Needs("qemu-io");
        using var scratch = new ScratchFile(0);
        var (path, export) = (scratch.Beside("s"), Export());
        var served = new UnixVolumeServer { KeepsClients = true }.Serve(path, export);
        using var guest = Tool.Start("qemu-io", "-f", "raw", $"nbd+unix:///v?socket={path}");
        string? Ask(string command)
        {
            guest.StandardInput.WriteLine(command);
            guest.StandardInput.Flush();
            return guest.StandardOutput.ReadLine();
        }
        Assert.Contains("wrote 512", Ask("write 0 512"));
        await guest.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken);
        await export.SetAccessAsync(readOnly: true, 1 << 20);
        using var stray = new NbdClient(path);
        await stray.EnterAsync(structured: false);

        await export.SetAccessAsync(readOnly: false, 1 << 20);
        Assert.Contains("wrote 512", Ask("write 0 512"));
        await stray.RequestAsync(command: 1, cookie: 1, offset: 0, length: 512, data: new byte[512]);

        Assert.Equal(1u, (await stray.SimpleReplyAsync()).Error);
        await served.DisposeAsync();
        using var record = new SocketClients(path, NullLogger.Instance);
        Assert.Equal((false, true), (record.ClaimWriting(Environment.ProcessId), record.ClaimWriting(guest.Id)));
        guest.Kill();
    }

    [Fact]
    public void A_process_of_a_former_life_that_has_ended_has_nothing_open()
    {
        using var scratch = new ScratchFile(0);
        // This process' id, and another start.
        File.WriteAllLines(scratch.Beside("s.clients"), [$"{Environment.ProcessId} 1", "rubbish"]);
        Assert.Empty(new UnixVolumeServer().FormerUsers(scratch.Beside("s")));
    }

    static VolumeExport Export()
    {
        var device = new MemoryDevice(1 << 20);
        return new VolumeExport(new VolumeExportOptions("v", 1 << 20), new SegmentTable([new VolumeSegment(device, 0, 1 << 20)], 1, 1), 512, new ScriptedGrowth(), TimeProvider.System);
    }
}
