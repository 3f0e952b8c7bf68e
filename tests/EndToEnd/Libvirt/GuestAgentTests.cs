using System.Text.RegularExpressions;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Lab.Boot;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>Backs up a Linux guest with Debian's qemu-ga while it writes to ext4. e2fsprogs judge the backups.</summary>
[Trait("suite", "libvirt")]
public sealed partial class GuestAgentTests
{
    static string Agent => $"{LabKernel.Directory}/agent";

    [Theory(Explicit = true)]
    [InlineData("file")]
    [InlineData("block")]
    public async Task Only_the_backup_of_a_frozen_guest_has_a_clean_file_system(string kind)
    {
        Assert.SkipUnless(File.Exists($"{Agent}/usr/sbin/qemu-ga"),
            "qemu-ga: it freezes the guest (Debian package qemu-guest-agent, which ./spm test soak unpacks in SPM_LAB)");
        Assert.SkipUnless(CliTool.Exists("e2fsck"), "e2fsck: it checks the backups (Debian package e2fsprogs)");
        await using var pool = await LibvirtPool.StartAsync(kind);
        await StartGuestAsync(pool);

        await WritesOnAsync(pool);
        var unfrozen = await BackUpAsync(pool, "unfrozen", quiesce: "off");
        Assert.Contains("needs_recovery", await CliTool.RunAsync("dumpe2fs", "-h", unfrozen));

        var written = await WritesOnAsync(pool);
        var full = await BackUpAsync(pool, "full", quiesce: "must");
        await AssertCleanAsync(full, written);

        written = await WritesOnAsync(pool);
        var increment = await BackUpAsync(pool, "increment", quiesce: "must", since: "full");
        await AssertCleanAsync(increment, written);

        await WritesOnAsync(pool);
        await pool.A.DoAsync($"""
            virsh destroy vm
            spm backup restore {pool.Folder}/backup --disk db --name restored
            spm disk export restored {pool.Folder}/restored --format raw
            cmp {increment} {pool.Folder}/restored
            """);
    }

    /// <param name="written">The number of files that the guest had written before the backup, without syncing them.</param>
    static async Task AssertCleanAsync(string image, int written)
    {
        var superblock = await CliTool.RunAsync("dumpe2fs", "-h", image);
        Assert.Contains("has_journal", superblock);
        Assert.DoesNotContain("needs_recovery", superblock);
        await CliTool.RunAsync("e2fsck", "-fn", image);
        var log = await CliTool.RunAsync("debugfs", "-R", "cat /log", image);
        Assert.StartsWith(string.Concat(Enumerable.Range(1, written).Select(number => $"{number}\n")), log);
    }

    /// <returns>A raw image that qemu-img has converted from the backup.</returns>
    static async Task<string> BackUpAsync(LibvirtPool pool, string checkpoint, string quiesce, string? since = null)
    {
        var (image, options) = ($"{pool.Folder}/{checkpoint}.raw", since is null ? "" : $"--since {since}");
        await pool.A.DoAsync($"""
            cd {pool.Folder}
            spm backup create --guest vm --to backup --checkpoint {checkpoint} --quiesce {quiesce} {options}
            cp backup/{checkpoint}/db-*.qcow2 {checkpoint}.qcow2
            {(since is null ? "" : $"qemu-img rebase -u -F qcow2 -b {since}.qcow2 {checkpoint}.qcow2")}
            qemu-img convert -O raw {checkpoint}.qcow2 {image}
            """);
        return image;
    }

    /// <summary>Waits for further writes, which a frozen guest cannot make.</summary>
    /// <returns>The number of the last one.</returns>
    static async Task<int> WritesOnAsync(LibvirtPool pool)
    {
        int Written() => Wrote().Count(pool.A.Serial);
        var before = Written();
        await NodeCluster.WaitAsync("the guest writes", () => Task.FromResult(Written() >= before + 20));
        return Written();
    }

    static async Task StartGuestAsync(LibvirtPool pool)
    {
        var folder = pool.Folder;
        File.Copy(LabKernel.Image, $"{folder}/kernel");
        WriteInitramfs($"{folder}/initramfs");
        await pool.A.DoAsync($"""
            mkfs.ext4 -q {folder}/empty 64M
            spm disk import {folder}/empty --format raw --name db
            {IdleGuest.Install.Replace("--memory 32", "--memory 256")} --name vm --disk none --serial file,path=/run/guest/serial \
                --boot 'kernel={folder}/kernel,initrd={folder}/initramfs,kernel_args=console=ttyS0 quiet' \
                --channel unix,target.type=virtio,target.name=org.qemu.guest_agent.0 --print-xml | virsh define /dev/stdin
            spm guest attach vm db
            virsh start vm
            """);
        await pool.A.WatchesAsync();
        await pool.A.UntilAsync("the agent answers", """virsh qemu-agent-command vm '{"execute":"guest-ping"}'""");
    }

    /// <remarks>The kernel unpacks concatenated archives. The second one has the agent, and each library under its soname.</remarks>
    static void WriteInitramfs(string path)
    {
        LabKernel.WriteGuest(path, "agent-writer.sh", "virtio_blk", "virtio_console", "crc32c_generic", "ext4");
        using var file = File.Open(path, FileMode.Append);
        var archive = new CpioArchive(file);
        archive.AddDirectory("agent");
        string[] folders = [$"{Agent}/lib/x86_64-linux-gnu", $"{Agent}/usr/lib/x86_64-linux-gnu"];
        foreach (var part in folders.SelectMany(folder => Directory.GetFiles(folder, "*.so.?")).Append($"{Agent}/usr/sbin/qemu-ga"))
        {
            archive.AddFile($"agent/{Path.GetFileName(part)}", File.ReadAllBytes(part));
        }
        archive.End();
    }

    [GeneratedRegex(@"guest: wrote \d+\.")]
    private static partial Regex Wrote();
}
