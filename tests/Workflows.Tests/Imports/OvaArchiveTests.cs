using System.Formats.Tar;
using System.Text;
using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.Workflows.Tests.Imports;

/// <summary>Packages in which no checksum reveals a wrong disk.</summary>
public sealed class OvaArchiveTests : IDisposable
{
    const string Namesakes = "href='sys/d.img'|href='data/d.img'";

    readonly string root = Directory.CreateTempSubdirectory("spm-ova-").FullName;

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Theory]
    [InlineData("href='d.img' size='6'", "vm.ovf d.img", "has 5 of 6 bytes")]
    [InlineData("href='d.img' compression='gzip'", "vm.ovf d.img", "declared as compressed")]
    [InlineData("href='d' chunkSize='11'", "vm.ovf vm.mf d.000000000", "a chunk of its disk")]
    [InlineData(Namesakes, "vm.ovf data/d.img", "is missing")]
    [InlineData("href='d.img'|href='data/d.img'", "vm.ovf data/d.img", "is missing")]
    [InlineData("href='d.img'", "vm.ovf a/d.img b/d.img", "is missing")]
    [InlineData("href='d.img'", "vm.ovf d.img ./d.img", "is missing")]
    [InlineData("href='d.img'", "vm.ovf ./d.img old/d.img", "is missing")]
    [InlineData("href='d.img'", "old/vm.ovf old/d.img new/vm.ovf new/d.img", "several descriptors")]
    public async Task A_package_that_contradicts_its_descriptor_is_refused(string files, string members, string words)
    {
        var refusal = await Assert.ThrowsAsync<Refusal>(() => ExtractFirstDiskAsync(files, members));
        Assert.Contains(words, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("href='d.img' size='5'", "./vm.ovf d.img", "d.img")]
    [InlineData(Namesakes, "vm.ovf data/d.img sys/d.img", "sys/d.img")]
    [InlineData("href='d.img'", "export/vm.ovf d.img export/d.img", "export/d.img")]
    [InlineData("href='disks/d.img'", "vm.ovf d.img", "d.img")]
    [InlineData("href='i/d.img'", "master/vms/v/vm.ovf images/i/d.img", "images/i/d.img")]
    public async Task The_disk_is_the_member_that_the_descriptor_means(string files, string members, string expected) =>
        Assert.Equal(expected, await ExtractFirstDiskAsync(files, members));

    [Fact]
    public void A_disk_that_another_one_is_based_on_is_a_snapshot()
    {
        const string Descriptor = "<Envelope><File href='i/base'/><File href='i/top'/><Disk fileRef='i/base' parentRef=''/>"
            + "<Disk fileRef='i/top' parentRef='i/base'/></Envelope>";

        Assert.Equal([true, false], OvfDisk.AllOf(new MemoryStream(Encoding.UTF8.GetBytes(Descriptor))).Select(disk => disk.IsParent));
    }

    [Theory]
    [InlineData("capacity='5'", 0)]
    [InlineData("capacity='6'", 1)]
    [InlineData("capacity='1' capacityAllocationUnits='byte * 2^30'", 0)]
    [InlineData("capacity='2' capacityAllocationUnits='byte * 2^30'", 1)]
    [InlineData("capacity='2' capacityAllocationUnits='byte * 1048576'", 1)]
    [InlineData("capacity='2' capacityAllocationUnits='MegaBytes'", 1)]
    public async Task A_raw_disk_that_is_shorter_than_its_stated_capacity_causes_a_warning(string capacity, int expected)
    {
        List<string> warnings = [];

        await ExtractFirstDiskAsync("href='d.img'", "vm.ovf d.img", capacity, warnings.Add);

        Assert.Equal(expected, warnings.Count);
    }

    [Theory]
    [InlineData("VM.MF", "has the checksum")]
    [InlineData("original.mf", "rename that to 'vm.mf'")]
    public async Task A_manifest_beside_the_descriptor_is_not_skipped_silently(string manifest, string words)
    {
        var (descriptor, said) = ($"{root}/vm.ovf", "");
        await File.WriteAllTextAsync(descriptor, "<Envelope><File id='0' href='d.img'/><Disk fileRef='0'/></Envelope>");
        await File.WriteAllTextAsync($"{root}/d.img", "data");
        await File.WriteAllTextAsync($"{root}/{manifest}", $"SHA1(d.img)= {new string('a', 40)}\n");
        var package = new OvaArchive(descriptor, descriptor, null, new Progress<double>(), default) { Warn = text => said = text };

        var refusal = await Record.ExceptionAsync(() => package.ExtractAsync($"{root}/disk", 1 << 20));

        Assert.Contains(words, refusal?.Message ?? said);
    }

    [Theory]
    [InlineData("", "SHA1(d.img)= aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "has the checksum")]
    [InlineData("", "", "is not verified")]
    [InlineData("capacity='6'", "", "has 4 bytes")]
    public async Task A_compressed_disk_is_checked_against_its_own_manifest_and_its_capacity(string capacity, string manifest, string words)
    {
        var (archive, said) = ($"{root}/vm.ova", "");
        var descriptor = $"<Envelope><File id='0' href='d.img' compression='gzip'/><Disk fileRef='0' {capacity}/></Envelope>";
        await File.WriteAllTextAsync($"{root}/vm.ovf", descriptor);
        await File.WriteAllTextAsync($"{root}/vm.mf", manifest);
        var script = $"cd {root}; echo text >other.mf; printf data | gzip >d.img; tar -cf vm.ova vm.ovf other.mf vm.mf d.img";
        using var packing = System.Diagnostics.Process.Start("sh", ["-c", script]);
        await packing.WaitForExitAsync();
        var package = new OvaArchive(archive, archive, null, new Progress<double>(), default) { Warn = text => said += text };

        var refusal = await Record.ExceptionAsync(() => package.ExtractAsync($"{root}/disk", 1 << 20));

        Assert.Contains(words, refusal?.Message ?? said);
    }

    [Fact]
    public async Task The_rest_of_a_disk_in_a_later_tar_volume_is_refused()
    {
        var refusal = await Assert.ThrowsAsync<Refusal>(() => ExtractFirstDiskAsync("href='d.img'", "GNUFileParts/d.img vm.ovf"));

        Assert.Contains("multi-volume", refusal.Message);
    }

    /// <summary>Each disk's content is the name of its member, except that './d.img' is empty.</summary>
    async Task<string> ExtractFirstDiskAsync(string files, string members, string capacity = "", Action<string>? warn = null)
    {
        var disks = files.Split('|').Select((attributes, id) => $"<File id='{id}' {attributes}/><Disk fileRef='{id}' {capacity}/>");
        var (descriptor, archive, target) = ($"<Envelope>{string.Concat(disks)}</Envelope>", $"{root}/vm.ova", $"{root}/disk");
        await using (var tar = new TarWriter(File.Create(archive)))
        {
            foreach (var name in members.Split(' '))
            {
                var content = new MemoryStream(Encoding.UTF8.GetBytes(Path.GetExtension(name) switch
                {
                    ".ovf" => descriptor,
                    ".mf" => $"SHA1(d.000000000)= {new string('a', 40)}\nSHA1(d.000000001)= {new string('b', 40)}\n",
                    _ when name == "./d.img" => "",
                    _ => name,
                }));
                await tar.WriteEntryAsync(new UstarTarEntry(TarEntryType.RegularFile, name) { DataStream = content });
            }
        }
        await new OvaArchive(archive, archive, "1", new Progress<double>(), default) { Warn = warn ?? Assert.Fail }
            .ExtractAsync(target, 1 << 20);
        return await File.ReadAllTextAsync(target);
    }
}
