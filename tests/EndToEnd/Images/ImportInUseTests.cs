using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Images;

/// What a running guest writes is in its QEMU before it is in the file: a copy of the file would miss it.
[Trait("suite", "formats")]
public sealed class ImportInUseTests
{
    const int Mib = 1 << 20;

    [Theory]
    [InlineData("qcow2")]
    [InlineData("raw")]
    public async Task A_disk_that_QEMU_writes_is_imported_when_that_has_ended(string format)
    {
        using var files = new CliScratch();
        using var lun = await CliLun.WithDomainAsync();
        var (disk, back) = (files.PathOf("disk"), files.PathOf("back"));
        await CliTool.RunAsync("qemu-img", "create", "-q", "-f", format, disk, "12M");
        string[] import = ["volume", "import", disk, "--format", format, "--alias", "copy", "--lun", lun.Path];
        var before = lun.Fingerprint();

        var guest = QemuTool.Start(QemuTool.Need("qemu-io", "qemu-utils"), "-f", format, disk);
        try
        {
            await guest.StandardInput.WriteLineAsync("write -P 90 8M 1M");
            await guest.StandardInput.FlushAsync(TestContext.Current.CancellationToken);
            Assert.Contains("wrote 1048576", await guest.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);
            (await CliSpm.RunAsync(import)).Refused("has it open for writing");
            Assert.Equal(before, lun.Fingerprint());
            await guest.StandardInput.WriteLineAsync("quit");
            await guest.StandardInput.FlushAsync(TestContext.Current.CancellationToken);
            await guest.WaitForExitAsync(TestContext.Current.CancellationToken);
        }
        finally
        {
            await QemuTool.EndAsync(guest);
        }

        (await CliSpm.RunAsync(import)).Succeeded();
        (await CliSpm.RunAsync("volume", "export", "copy", back, "--format", "raw", "--lun", lun.Path)).Succeeded();
        var copy = await File.ReadAllBytesAsync(back, TestContext.Current.CancellationToken);
        Assert.Equal((8 * Mib, Mib), (Array.IndexOf(copy, (byte)90), copy.Count(value => value == 90)));
    }
}
