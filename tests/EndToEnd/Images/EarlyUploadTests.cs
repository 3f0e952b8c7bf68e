using OvirtSpm.Contracts;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.EndToEnd.Live;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.Linux;

namespace OvirtSpm.EndToEnd.Images;

/// <summary>Images that are uploaded while they are unpacked.</summary>
[Trait("suite", "guests")]
public sealed class EarlyUploadTests
{
    // Small clusters give many L2 tables. Writing backwards puts data before the tables that come first on the disk.
    const string Images = """
        seq 900000 >disk; truncate -s 9M disk; seq 200000 >>disk; truncate -s 12M disk
        qemu-img convert -O qcow2 -o cluster_size=4k disk tables; qemu-img convert -O qcow2 -o extended_l2=on disk parts
        qemu-img convert -cO qcow2 disk mixed; tail -c +1048577 disk | head -c 1M >piece; qemu-io -c 'write -s piece 1M 1M' mixed
        qemu-img create -f qcow2 -o cluster_size=4k backwards 12M
        for at in $(seq 11 -1 0); do dd if=disk of=piece bs=1M skip=$at count=1; qemu-io -c "write -s piece ${at}M 1M" backwards; done
        head -c -300000 tables >cut; qemu-img create -f qcow2 -b tables -F qcow2 overlay
        xz -0k tables parts mixed backwards cut overlay
        { head -c 5000001 disk | xz -0; tail -c +5000002 disk | xz -0 --block-size=1M; } >disk.xz
        cp disk.xz damaged.xz; printf garbage | dd of=damaged.xz bs=1 seek=$(($(stat -c %s disk.xz) - 2000)) conv=notrunc
        """;

    [Fact(Explicit = true)]
    public async Task The_volume_has_the_content_of_the_image_and_a_late_refusal_leaves_nothing()
    {
        await using var pool = await LivePool.StartAsync("block", 1, ioTimeout: 3);
        var folder = Directory.CreateDirectory(pool.Cluster.Run.At("web")).FullName;
        await NbdTool.RunAsync("bash", "-ec", $"cd {folder}\n{Images}");
        using var server = new ImageServer(folder);
        using var packed = ImageFile.Open($"{folder}/disk.xz");
        Assert.Equal(12 << 20, await XzIndex.UnpackedBytesAsync(packed));

        await pool.RefusedAsync($"volume import {folder}/disk.xz --format raw --checksum sha256:{new string('0', 64)}", "was expected");
        await pool.RefusedAsync($"volume import {server.Url}/ranges/damaged.xz --format raw", "truncated or damaged");
        await pool.RefusedAsync($"volume import {folder}/cut.xz --format qcow2", "truncated");
        await pool.RefusedAsync($"volume import {folder}/overlay.xz --format qcow2", "backing file");
        Assert.Empty(await pool.SpmAsync<VolumeReply[]>("volume list"));

        foreach (var image in new[] { "disk", "tables", "parts", "mixed", "backwards" })
        {
            var format = image == "disk" ? "raw" : "qcow2";
            var volume = await pool.SpmAsync<VolumeReply>($"volume import {server.Url}/ranges/{image}.xz --format {format}");
            await pool.SpmAsync($"volume export {volume.Volume} {folder}/back --format raw --force");
            await NbdTool.RunAsync("cmp", $"{folder}/disk", $"{folder}/back");
        }
    }
}
