namespace OvirtSpm.EndToEnd.Cli;

/// <summary>Repairs on a pool that has changed since its metadata was dumped.</summary>
[Trait("suite", "cli")]
public sealed class CliOutdatedDumpTests
{
    [Fact]
    public async Task A_restore_keeps_what_survives_or_names_the_disks_and_a_truncated_image_is_never_read()
    {
        using var files = new CliScratch();
        using var lun = await CliLun.WithDomainAsync(12 * CliLun.Gib, "--extent-size", "4M");
        Task<CliResult> SpmAsync(string line) => CliSpm.RunAsync([.. line.Split(' '), "--domain", lun.Path]);
        var (disk, back, dump) = (files.PathOf("disk"), files.PathOf("back"), files.PathOf("dump"));
        var (restore, export) = ($"metadata restore --file {dump} --yes", $"volume export db {back} --format raw --force");
        await File.WriteAllBytesAsync(disk, [.. Enumerable.Repeat((byte)7, 6 << 20)]);
        (await SpmAsync($"volume import {disk} --format raw --alias db")).Succeeded();
        // The dump is from when 'db', the last volume, had one extent.
        var text = (await SpmAsync("metadata dump")).Succeeded().Output;
        var count = text.LastIndexOf("extent_count = ", StringComparison.Ordinal);
        await File.WriteAllTextAsync(dump, $"{text[..count]}extent_count = 1{text[text.IndexOf('\n', count)..]}");
        (await SpmAsync("volume create later --size 4M --format raw")).Succeeded();
        (await SpmAsync(restore)).Refused("'db'", "has grown", "'later'", "is not in the file");

        var layout = await CliLayout.ReadAsync(lun);
        Array.ForEach([0, 1], copy => lun.Write(layout.Header(copy), new byte[512]));
        Assert.Contains("the file is outdated", (await SpmAsync(restore)).Succeeded().Error);
        (await SpmAsync(export)).Succeeded();
        Assert.Equal(await File.ReadAllBytesAsync(disk), await File.ReadAllBytesAsync(back));

        // Now the texts are lost too, including the one that the journal records.
        Array.ForEach([0, 1], copy => lun.Write(layout.Text(copy).OffsetBytes, new byte[512]));
        layout = await CliLayout.ReadAsync(lun);
        Array.ForEach([0, 1], copy => lun.Write(layout.Text(copy).OffsetBytes, new byte[512]));
        (await SpmAsync(restore)).Refused("'db'", "has grown", "'later'", "--accept-data-loss");
        (await SpmAsync($"{restore} --accept-data-loss")).Succeeded();
        Assert.Contains("ends beyond the volume", (await SpmAsync("domain check")).Exits(1).Output);
        (await SpmAsync(export)).Refused("ends beyond the volume");
        (await SpmAsync("volume extend db 8M")).Succeeded();
        (await SpmAsync(export)).Succeeded();
    }

    [Fact]
    public async Task A_LUN_whose_start_was_overwritten_is_not_empty()
    {
        using var lun = await CliLun.WithDomainAsync();
        using var removed = lun.Copy();
        var layout = await CliLayout.ReadAsync(lun);
        lun.Write(0, new byte[CliLun.Mib]);
        (await CliSpm.RunAsync("domain", "create", "--domain", lun.Path)).Refused("second LVM2 metadata area");
        lun.Write(layout.Header(1), new byte[512]);
        (await CliSpm.RunAsync("domain", "create", "--domain", lun.Path)).Refused("leases of a storage domain");
        await lun.CreateDomainAsync("--wipe");

        // As an earlier release's 'domain remove' leaves it.
        Array.ForEach([512, layout.Header(0), layout.Header(1)], at => removed.Write(at, new byte[512]));
        await removed.CreateDomainAsync();
    }
}
