using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.EndToEnd.Proxmox;

/// <summary>A <see cref="BootSectorGuest"/> that overwrites its disk at each reset. Round n puts a sector's number at byte 4 n.</summary>
sealed class OverwritingGuest(NodeCluster cluster, ProxmoxHost host)
{
    /// <summary>Written in full, such a disk is past the threshold of the 20 MiB that it can have without snapshots.</summary>
    public const int Mebibytes = 18;

    /// <summary>The operand of <c>mov di, 8000h</c>.</summary>
    const int PlaceOfNumber = 0x10;

    readonly string boot = cluster.Run.At("boot"), serial = cluster.Run.At("serial");
    ChildProcess qemu = null!;
    int rounds;

    public static void AssertRound(string file, int round, int mebibytes = Mebibytes)
    {
        var bytes = File.ReadAllBytes(file);
        Assert.Equal(mebibytes << 20, bytes.Length);
        // 64 bits: the place of the next round is still empty.
        Assert.DoesNotContain(Enumerable.Range(0, mebibytes << 11), at => BitConverter.ToInt64(bytes, at * 512 + 4 * round) != at);
    }

    /// <summary>Runs round 0.</summary>
    public async Task StartAsync(string disk, string onError)
    {
        WriteBootDisk(Mebibytes);
        qemu = await cluster.Children.StartAsync("qemu", "qemu-system-x86_64",
        [
            "-nodefaults", "-display", "none", "-m", "32", "-serial", $"file:{serial}", .. await host.PrepareAsync([disk], onError),
            "-blockdev", $"driver=file,node-name=boot,filename={boot},read-only=on", "-device", "virtio-blk-pci,drive=boot,bootindex=0",
        ]);
        await host.ListensAsync();
        await FinishRoundAsync();
    }

    public Task BeginRoundAsync(int mebibytes = Mebibytes)
    {
        WriteBootDisk(mebibytes);
        return host.CallAsync("qmp", "system_reset");
    }

    /// <summary>The manager keeps sending commands meanwhile. None of them may fail, nor may a write.</summary>
    public Task FinishRoundAsync() => NodeCluster.WaitAsync("the guest has overwritten its disk", async () =>
    {
        await host.RunStatusAsync();
        var said = BootSectorGuest.Said(serial);
        Assert.DoesNotContain('!', said);
        return said.Count(sign => sign == '#') == rounds;
    });

    public async Task StopAsync() => Assert.True(await qemu.EndAsync(Hang.Limit));

    void WriteBootDisk(int mebibytes)
    {
        var code = BootSectorGuest.BootDisk(0, (uint)mebibytes << 11);
        code[PlaceOfNumber] = (byte)(4 * rounds++);
        using var file = new FileStream(boot, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        file.Write(code);
    }
}
