using System.Buffers.Binary;
using System.Text;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Tests.Qcow2;

namespace OvirtSpm.Formats.Tests.Foreign;

/// Bytes as the specifications say; the interop tests compare with files that QEMU made.
public sealed class SourceHeaderTests
{
    const int Sector = 512;

    [Fact]
    public async Task A_raw_disk_is_whatever_bytes_it_has()
    {
        Assert.Equal(new SourceCheck.Whole(1000), await ReadAsync(DiskFormat.Raw, new byte[1000]));
        await RefusedAsync(DiskFormat.Raw, [], "empty");
        // A guest may have put any header there: declared raw, it is raw.
        Assert.IsType<SourceCheck.Whole>(await ReadAsync(DiskFormat.Raw, Vmdk("monolithicSparse")));
    }

    [Fact]
    public async Task A_VHD_is_whole_when_its_footer_is()
    {
        Assert.Equal(new SourceCheck.Whole(4 * Sector), await ReadAsync(DiskFormat.Vpc, FixedVhd(4, type: 2)));
        Assert.Equal(new SourceCheck.Whole(4 * Sector), await ReadAsync(DiskFormat.Vpc, DynamicVhd(4, type: 3)));
        await RefusedAsync(DiskFormat.Vpc, DynamicVhd(4, type: 4), "differencing");
        await RefusedAsync(DiskFormat.Vpc, DynamicVhd(4, type: 9), "type 9");
        await RefusedAsync(DiskFormat.Vpc, FixedVhd(4, type: 2)[Sector..], "truncated");
        await RefusedAsync(DiskFormat.Vpc, FixedVhd(4, type: 2)[..^Sector], "footer");
        await RefusedAsync(DiskFormat.Vpc, FixedVhd(4, type: 2)[..^1], "not a multiple of the VHD sector size");
        await RefusedAsync(DiskFormat.Vpc, [.. DynamicVhd(4, type: 3)[..^Sector], .. new byte[Sector]], "footer");
    }

    [Fact]
    public async Task A_fixed_VHD_whose_guest_wrote_another_one_at_its_start_is_not_taken_for_that()
    {
        var disk = FixedVhd(4, type: 2);
        Footer(1 << 20, type: 3).CopyTo(disk.AsSpan());
        await RefusedAsync(DiskFormat.Vpc, disk, "looks like another VHD");
    }

    [Fact]
    public async Task Any_changed_bit_of_a_footer_is_found()
    {
        var disk = FixedVhd(4, type: 2);
        for (var at = 0; at < Sector; at++)
        {
            var changed = disk.ToArray();
            changed[^(Sector - at)] ^= 1;
            Assert.IsType<SourceCheck.Refused>(await ReadAsync(DiskFormat.Vpc, changed));
        }
    }

    [Theory]
    [InlineData("monolithicSparse")]
    [InlineData("streamOptimized")]
    public async Task A_VMDK_in_one_file_is_whole(string kind) =>
        Assert.Equal(new SourceCheck.Whole(2048 * Sector), await ReadAsync(DiskFormat.Vmdk, Vmdk(kind)));

    /// A download that broke off: QEMU reads zeros where the data were.
    [Theory]
    [InlineData("monolithicSparse")]
    [InlineData("streamOptimized")]
    public async Task A_VMDK_whose_end_was_cut_off_is_refused_wherever_that_was(string kind)
    {
        var whole = Vmdk(kind);
        for (var length = 22 * Sector; length < whole.Length; length += 100)
        {
            await RefusedAsync(DiskFormat.Vmdk, whole[..length], "it is truncated");
        }
        await RefusedAsync(DiskFormat.Vmdk, whole[..^1], "it is truncated");
    }

    /// As VMware makes streams: the place of the directory stands in the footer alone.
    [Fact]
    public async Task A_VMDK_with_a_footer_is_read_by_that()
    {
        var body = Vmdk("streamOptimized");
        var (marker, header) = (new byte[Sector], body[..Sector]);
        marker[12] = 3;
        body.AsSpan(56, 8).Fill(0xff);
        Assert.IsType<SourceCheck.Whole>(await ReadAsync(DiskFormat.Vmdk, [.. body, .. marker, .. header, .. new byte[Sector]]));
        await RefusedAsync(DiskFormat.Vmdk, [.. body, .. marker, .. header], "the footer");
        await RefusedAsync(DiskFormat.Vmdk, body, "the footer");
    }

    /// QEMU writes one, and reads the other.
    [Fact]
    public async Task A_VMDK_is_read_by_its_directory_not_by_the_copy_of_that()
    {
        var disk = Vmdk("monolithicSparse");
        (disk[8], disk[48]) = (3, 200);
        Assert.IsType<SourceCheck.Whole>(await ReadAsync(DiskFormat.Vmdk, disk));
    }

    [Fact]
    public async Task A_VMDK_whose_tables_cannot_be_is_refused_before_they_are_read()
    {
        var disk = Vmdk("monolithicSparse", sectors: 1L << 50);
        await RefusedAsync(DiskFormat.Vmdk, disk, "its grain directory");
        disk = Vmdk("monolithicSparse");
        disk.AsSpan(20, 8).Clear();
        await RefusedAsync(DiskFormat.Vmdk, disk, "grains of 0 sectors");
        // The same table again and again.
        disk = Vmdk("monolithicSparse", sectors: 16 * 512 * 100);
        for (var at = 0; at < 100; at++)
        {
            disk[(25 * Sector) + (at * 4)] = 26;
        }
        await RefusedAsync(DiskFormat.Vmdk, disk, "more tables than it can have");
    }

    /// What `spm image end` refuses.
    [Fact]
    public async Task A_qcow2_whose_end_was_cut_off_is_refused()
    {
        var whole = MemoryImage.Fixture("busy");
        Assert.IsType<SourceCheck.Whole>(await SourceHeader.ReadAsync(whole, DiskFormat.Qcow2));
        await RefusedAsync(DiskFormat.Qcow2, whole.Bytes[..400_000], "truncated");
    }

    /// The wrong word for a file is the usual mistake: what it looks like is said, what was declared stays the rule.
    [Fact]
    public async Task What_a_file_begins_like_is_said_and_decides_nothing()
    {
        byte[] With(int at, params byte[] magic) => [.. new byte[at], .. magic, .. new byte[5000]];
        foreach (var (file, name, advice) in new[]
        {
            (With(0, 0x51, 0x46, 0x49, 0xfb), "a qcow2", "--format qcow2"), (With(0, 0x1f, 0x8b, 8), "compressed with gzip", "gunzip"),
            (With(0, 0xfd, 0x37, 0x7a, 0x58, 0x5a, 0), "compressed with xz", "unxz"),
                (With(0, [.. "vhdxfile"u8]), "a VHDX", "qemu-img convert -f vhdx -O qcow2"),
            (With(64, 0x7f, 0x10, 0xda, 0xbe), "a VDI", "qemu-img convert -f vdi"), (With(257, [.. "ustar"u8]), "an archive (tar or OVA)", "tar -xf"),
        })
        {
            var raw = Assert.IsType<SourceCheck.Whole>(await ReadAsync(DiskFormat.Raw, file));
            Assert.Equal(file.Length, raw.VirtualSizeBytes);
            Assert.Contains($"{name}; treated as raw, as requested", raw.Doubt, StringComparison.Ordinal);
            Assert.Contains(advice, raw.Doubt, StringComparison.Ordinal);
            await RefusedAsync(DiskFormat.Vmdk, file, name);
            await RefusedAsync(DiskFormat.Vpc, file, advice);
        }
        // Declared as what it is: what is wrong with it is said.
        await RefusedAsync(DiskFormat.Qcow2, With(0, 0x51, 0x46, 0x49, 0xfb), "its version is 0");
        await RefusedAsync(DiskFormat.Qcow2, new byte[1000], "does not begin with the qcow2 magic");
        for (var length = 1; length < 600; length++)
        {
            Assert.Null(Assert.IsType<SourceCheck.Whole>(await ReadAsync(DiskFormat.Raw, new byte[length])).Doubt);
        }
    }

    [Fact]
    public async Task A_raw_disk_that_ends_before_its_partitions_is_doubted()
    {
        var gpt = new byte[100 * Sector];
        "EFI PART"u8.CopyTo(gpt.AsSpan(Sector));
        gpt[Sector + 24] = 1;
        gpt[Sector + 32] = 99;
        var mbr = new byte[100 * Sector];
        (mbr[446], mbr[450], mbr[454], mbr[458], mbr[510], mbr[511]) = (0x80, 0x83, 8, 92, 0x55, 0xaa);
        foreach (var disk in new[] { gpt, mbr })
        {
            Assert.Null(Assert.IsType<SourceCheck.Whole>(await ReadAsync(DiskFormat.Raw, disk)).Doubt);
            Assert.Contains("its partition table requires 51200",
                Assert.IsType<SourceCheck.Whole>(await ReadAsync(DiskFormat.Raw, disk[..^1])).Doubt, StringComparison.Ordinal);
        }
        // The boot sector of a file system: code where a table would be.
        mbr[462] = 0x33;
        Assert.Null(Assert.IsType<SourceCheck.Whole>(await ReadAsync(DiskFormat.Raw, mbr[..^Sector])).Doubt);
    }

    [Fact]
    public async Task A_VMDK_that_names_other_files_is_refused()
    {
        await RefusedAsync(DiskFormat.Vmdk, Encoding.ASCII.GetBytes("# Disk DescriptorFile\nversion=1\n" + Descriptor("monolithicFlat", extents: "RW 8 FLAT \"/etc/shadow\" 0")), "other files");
        await RefusedAsync(DiskFormat.Vmdk, Vmdk("monolithicSparse", sectors: 0), "other files");
        await RefusedAsync(DiskFormat.Vmdk, Vmdk("twoGbMaxExtentSparse"), "twoGbMaxExtentSparse");
        await RefusedAsync(DiskFormat.Vmdk, Vmdk("monolithicSparse", extents: "RW 8 SPARSE \"a\"\nRW 8 SPARSE \"b\""),
            "refers to another file");
        await RefusedAsync(DiskFormat.Vmdk, Vmdk("monolithicSparse", extents: "RW 8 FLAT \"/etc/shadow\" 0"), "refers to another file");
        await RefusedAsync(DiskFormat.Vmdk, Vmdk("monolithicSparse", parent: "0badcafe"), "parent");
        await RefusedAsync(DiskFormat.Vmdk, Vmdk("monolithicSparse", more: "parentFileNameHint=\"/etc/shadow\"\n"), "parent");
        await RefusedAsync(DiskFormat.Vmdk, Vmdk("monolithicSparse", descriptorSector: 9), "no embedded descriptor");
        await RefusedAsync(DiskFormat.Vmdk, Vmdk("monolithicSparse", version: 4), "version 4");
    }

    [Theory]
    [InlineData(DiskFormat.Vpc)]
    [InlineData(DiskFormat.Vmdk)]
    public async Task Anything_cut_off_anywhere_is_refused_and_never_read_behind_its_end(DiskFormat format)
    {
        var whole = format == DiskFormat.Vpc ? DynamicVhd(4, type: 3) : Vmdk("streamOptimized")[..(Sector + 100)];
        for (var length = 0; length < whole.Length; length += 7)
        {
            Assert.IsType<SourceCheck.Refused>(await ReadAsync(format, whole[..length]));
        }
    }

    /// Never an exception, a read behind the end, or one without end.
    [Theory]
    [InlineData(DiskFormat.Raw)]
    [InlineData(DiskFormat.Qcow2)]
    [InlineData(DiskFormat.Vpc)]
    [InlineData(DiskFormat.Vmdk)]
    [Trait("sweep", "sim")]
    public async Task Whatever_bytes_a_file_has_it_is_whole_or_refused(DiskFormat format)
    {
        var random = new Random(7);
        byte[][] seeds = [Vmdk("monolithicSparse"), Vmdk("streamOptimized"), DynamicVhd(4, type: 3), MemoryImage.Fixture("busy").Bytes];
        int[] fields = [8, 12, 20, 44, 56, 77, 25 * Sector, 26 * Sector];
        for (var round = 0; round < Sweep.Count(sample: 400, whole: 4000); round++)
        {
            var bytes = (byte[])seeds[round % seeds.Length].Clone();
            for (var changes = random.Next(1, 6); changes > 0; changes--)
            {
                // Half of them where a VMDK has what leads further.
                var at = random.Next(2) == 0 ? fields[random.Next(fields.Length)] + random.Next(8) : random.Next(random.Next(2) == 0 ? 200 : bytes.Length);
                bytes[at % bytes.Length] = random.Next(3) switch { 0 => 0, 1 => 0xff, _ => (byte)random.Next(256) };
            }
            var file = new MemoryImage(random.Next(3) == 0 ? bytes[..random.Next(bytes.Length)] : bytes);
            Assert.NotNull(await SourceHeader.ReadAsync(file, format));
            Assert.True(file.BytesRead < (80 << 20), $"{file.BytesRead} bytes were read of {file.SizeBytes}");
        }
    }

    static async Task<SourceCheck> ReadAsync(DiskFormat format, byte[] bytes) => await SourceHeader.ReadAsync(new MemoryImage(bytes), format);

    static async Task RefusedAsync(DiskFormat format, byte[] bytes, string why) =>
        Assert.Contains(why, Assert.IsType<SourceCheck.Refused>(await ReadAsync(format, bytes)).Why, StringComparison.Ordinal);

    static byte[] FixedVhd(int sectors, uint type) => [.. new byte[sectors * Sector], .. Footer(sectors * Sector, type)];

    static byte[] DynamicVhd(int sectors, uint type) => [.. Footer(sectors * Sector, type), .. new byte[4 * Sector], .. Footer(sectors * Sector, type)];

    static byte[] Footer(long sizeBytes, uint type)
    {
        var footer = new byte[Sector];
        "conectix"u8.CopyTo(footer);
        BinaryPrimitives.WriteInt64BigEndian(footer.AsSpan(48), sizeBytes);
        BinaryPrimitives.WriteUInt32BigEndian(footer.AsSpan(60), type);
        BinaryPrimitives.WriteUInt32BigEndian(footer.AsSpan(64), ~(uint)footer.Sum(value => value));
        return footer;
    }

    /// <summary>Directory in sector 25, one table from 26, one grain of 16 sectors from 40: the end of the file.</summary>
    static byte[] Vmdk(
        string kind, long sectors = 2048, long descriptorSector = 1, uint version = 1, string parent = "ffffffff", string extents = "RW 2048 SPARSE \"a.vmdk\"", string more = "")
    {
        var bytes = new byte[56 * Sector];
        void U32(int at, uint value) => BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(at), value);
        U32(20, 16);
        U32(44, 512);
        U32(56, 25);
        U32(25 * Sector, 26);
        U32((26 * Sector) + 12, 40);
        if (kind == "streamOptimized")
        {
            U32(8, 0x30000);
            bytes[77] = 1;
            U32((40 * Sector) + 8, (16 * Sector) - 12);
        }
        "KDMV"u8.CopyTo(bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(4), version);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(12), sectors);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(28), descriptorSector);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(36), 20);
        Encoding.ASCII.GetBytes(Descriptor(kind, parent, extents, more)).CopyTo(bytes, Sector);
        return bytes;
    }

    static string Descriptor(string kind, string parent = "ffffffff", string extents = "", string more = "") =>
        $"# Disk DescriptorFile\nversion=1\nCID=1adcf8a4\nparentCID={parent}\ncreateType=\"{kind}\"\n{more}\n# Extent description\n{extents}\n\n# The Disk Data Base\n#DDB\n";
}
