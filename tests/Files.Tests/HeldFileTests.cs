using System.Diagnostics;
using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Files.Tests;

/// F2: whoever writes the file of a volume has it alone, and the lock on it is one that QEMU knows.
[Trait("suite", "formats")]
public sealed class HeldFileTests
{
    const long MiB = 1 << 20;

    [Fact]
    public async Task Nothing_that_writes_a_file_happens_while_a_guest_has_it()
    {
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var raw = await spm.CreateAsync(format: "raw");
        var (disk, middle, top) = await VerbTests.ChainAsync(share, spm, "cow");
        var before = DomainState.Names(share.Path);

        using (Guest(share.FileOf(top), "qcow2"))
        using (Guest(share.FileOf(raw.Volume), "raw"))
        {
            foreach (var refused in (Func<Task>[])[
                () => spm.AskAsync(new VolumeChange.Merge { Volume = top }),
                () => spm.AskAsync(new VolumeChange.Merge { Volume = middle }),
                () => spm.AskAsync(new VolumeChange.Collapse { Volume = top }),
                () => spm.AskAsync(new VolumeChange.Resize(256 * MiB) { Volume = top }),
                () => spm.AskAsync(new VolumeChange.Reduce { Volume = top }),
                () => spm.AskAsync(new VolumeChange.MakeTemplate { Volume = raw.Volume }),
                () => spm.AskAsync(new ExtendVolumeRequest(128 * MiB, null, null, null) { Volume = raw.Volume }),
                () => spm.AskAsync(new DeleteVolumeRequest(top)),
                () => spm.AskAsync(new DeleteVolumeRequest(raw.Volume, Wipe: true)),
                () => spm.CreateAsync(parent: top),
                () => spm.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", null, Source: top)),
            ])
            {
                var refusal = await Assert.ThrowsAsync<Refusal>(refused);
                Assert.True(refusal.Code == RefusalCode.Conflict && refusal.Message.Contains("open in a program", StringComparison.Ordinal), refusal.Message);
            }
            await spm.AskAsync(new VolumeChange.Rename("still possible") { Volume = disk });
        }
        await spm.AskAsync(new VolumeChange.Rename("") { Volume = disk }).ContinueWith(_ => { });
        Assert.Equal(before.Split('\n').Length, DomainState.Names(share.Path).Split('\n').Length);
        Assert.Equal(disk, (await spm.AskAsync(new VolumeChange.Collapse { Volume = top })).Volume);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_raw_disk_that_QEMU_has_grown_keeps_its_end(bool isExtended)
    {
        const long Grown = 128 * MiB + 512;
        using var share = await TestShare.CreateAsync();
        var spm = await share.LeadAsync();
        var raw = (await spm.CreateAsync(format: "raw")).Volume;
        Tool.Run("qemu-io", "-f", "raw", "-c", $"truncate {Grown}", "-c", "write -P 7 128M 512", share.FileOf(raw));
        if (isExtended)
        {
            await spm.AskAsync(new ExtendVolumeRequest(100 * MiB, null, null, null) { Volume = raw });
        }

        var top = await spm.CreateAsync(parent: raw);

        Assert.InRange(top.VirtualSizeBytes, Grown, Grown + 4096);
        Tool.Run("qemu-io", "-r", "-f", "qcow2", "-c", "read -P 7 128M 512", share.FileOf(top.Volume));
        Assert.All(await share.ListAsync(), volume => Assert.Empty(volume.Problems));
    }

    [Fact]
    public async Task No_guest_gets_a_file_that_is_being_changed()
    {
        using var share = await TestShare.CreateAsync();
        var seen = new List<string>();
        var spm = await share.LeadAsync(around: inner => new SteppedShare(inner, async (_, what, act) =>
        {
            if (what.StartsWith("data images/", StringComparison.Ordinal) && seen.Count == 0)
            {
                seen.Add(Tool.Try("qemu-io", "-f", "qcow2", "-c", "write 0 64k", Path.Combine(share.Path, what[5..])).Errors);
            }
            await act();
        }));
        var disk = await spm.CreateAsync();
        await spm.AskAsync(new VolumeChange.Resize(256 * MiB) { Volume = disk.Volume });
        Assert.Contains("lock", Assert.Single(seen));

        // As soon as the answer is there.
        Qemu.Write(share.FileOf(disk.Volume), 1, "0", "64k");
    }

    /// <summary>QEMU with the image open for writing, as a guest has it, until it is disposed.</summary>
    static Running Guest(string file, string format)
    {
        Tool.Needs("qemu-io");
        var guest = Tool.Start("qemu-io", "-f", format, file);
        // It answers once it has the file.
        guest.StandardInput.WriteLine("length");
        guest.StandardInput.Flush();
        Assert.NotNull(guest.StandardOutput.ReadLine());
        return new Running(guest);
    }

    sealed class Running(Process program) : IDisposable
    {
        public void Dispose()
        {
            program.StandardInput.WriteLine("quit");
            program.StandardInput.Close();
            program.WaitForExit();
            program.Dispose();
        }
    }
}
