using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Images;

/// <summary>The checks report an image that QEMU refuses to open for writing.</summary>
[Trait("suite", "formats")]
public sealed class CorruptImageTests
{
    [Theory]
    [InlineData(79, 2, "marked its image as corrupt")]
    [InlineData(35, 2, "Restore it from a backup")]
    public async Task An_image_that_QEMU_refuses_fails_the_check(long offset, byte value, string reason)
    {
        using var files = new CliScratch();
        var domain = Directory.CreateDirectory(files.PathOf("share")).FullName;
        Task<CliResult> SpmAsync(params string[] words) => CliSpm.RunAsync([.. words, "--domain", domain]);
        (await SpmAsync("domain", "create", "--kind", "file", "--io-timeout", "1")).Succeeded();
        (await SpmAsync("volume", "create", "db", "--size", "8M")).Succeeded();
        var image = Assert.Single(Directory.GetFiles(domain, "*.meta", SearchOption.AllDirectories))[..^".meta".Length];
        using (var file = File.OpenHandle(image, FileMode.Open, FileAccess.Write))
        {
            await RandomAccess.WriteAsync(file, new[] { value }, offset);
        }
        await Assert.ThrowsAnyAsync<Exception>(() => QemuTool.RunAsync(QemuTool.Need("qemu-io", "qemu-utils"), "-c", "read 0 512", image));

        var check = await SpmAsync("domain", "check");

        Assert.Equal(1, check.ExitCode);
        Assert.Contains(reason, check.Output, StringComparison.Ordinal);
        if (reason.Contains("corrupt", StringComparison.Ordinal))
        {
            (await SpmAsync("volume", "create", "db-copy", "--from", "db")).Succeeded();
            (await SpmAsync("volume", "delete", "db")).Succeeded();
            (await SpmAsync("domain", "check")).Succeeded();
        }
    }
}
