using System.Formats.Tar;
using FsCheck;
using FsCheck.Fluent;
using OvirtSpm.Contracts;
using OvirtSpm.Storage.Local.Sources.Trees;
using OvirtSpm.Tests;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests.Sources;

public sealed class TreeTemplateTests
{
    /// What lets a program open raw sockets: version 2, CAP_NET_RAW.
    const string Capability = "\u0001\0\0\u0002\0 \0\0\0\0\0\0\0\0\0\0\0\0\0\0";

    [Theory]
    [InlineData("gnu", null)]
    [InlineData("posix", "gzip")]
    [InlineData("gnu", "xz")]
    [InlineData("posix", "zstd")]
    [Trait("suite", "local")]
    public async Task A_tree_arrives_with_owners_links_rights_and_attributes(string format, string? packer)
    {
        await using var folder = Folder();
        // With attributes, which only the newer format has.
        Write(folder.At("first.tar"), [.. Small, File("bin/ping", TarEntryType.RegularFile, "x", entry =>
        {
            (entry.Uid, entry.Gid, entry.Mode) = (1234, 5678, UnixFileMode.SetUser | (UnixFileMode)0b111_101_101);
        }, Capability), Link("bin/hard", TarEntryType.HardLink, "bin/sh"), Link("etc/up", TarEntryType.SymbolicLink, "../bin/sh"), Link("etc/root", TarEntryType.SymbolicLink, "/bin/sh"),
            File($"etc/{new string('n', 200)}", TarEntryType.RegularFile, new string('y', 3_000_000))]);
        var first = await folder.CopyAsync($"file://{folder.At("first.tar")}", "tree");

        Tool.Run("tar", ["-C", first, $"--format={format}", .. format == "posix" ? (string[])["--xattrs", "--xattrs-include=*"] : [], "-cf", folder.At("again.tar"), "."]);
        if (packer is not null)
        {
            Tool.Needs(packer);
            Tool.Run(packer, folder.At("again.tar"));
        }
        var told = new List<double>();
        var copy = await folder.CopyAsync($"file://{Directory.GetFiles(folder.Path, "again.tar*").MaxBy(name => name.Length)}", "tree", told: told.Add);
        Assert.Equal(told.Order().Distinct(), told);
        Assert.Equal(1, told[^1]);
        Assert.Equal("4755 1234:5678 1\n644 0:0 2\n", Tool.Run("stat", "-c", "%a %u:%g %h", $"{copy}/bin/ping", $"{copy}/bin/sh"));
        Assert.Equal(("../bin/sh", "/bin/sh"), (new FileInfo($"{copy}/etc/up").LinkTarget, new FileInfo($"{copy}/etc/root").LinkTarget));
        Assert.Equal(3_000_000, new FileInfo($"{copy}/etc/{new string('n', 200)}").Length);
        if (format == "posix")
        {
            Tool.Run("tar", "-C", copy, "--xattrs", "--xattrs-include=*", "-cf", folder.At("look.tar"), "bin/ping");
            using var look = new TarReader(System.IO.File.OpenRead(folder.At("look.tar")));
            Assert.Equal(Capability, ((PaxTarEntry)look.GetNextEntry()!).ExtendedAttributes["SCHILY.xattr.security.capability"]);
        }
        Assert.Empty(folder.Programs());
    }

    public static TheoryData<string, string, TarEntry[]> Bad => new()
    {
        { "climbs", "'../x' would be extracted outside", [File("../x")] },
        { "climbs later", "outside", [File("a/../../x")] },
        { "absolute", "'/etc/x' would be extracted outside", [File("/etc/x")] },
        { "link out", "points outside the tree, to '../../x'", [Link("a/b", TarEntryType.SymbolicLink, "../../x")] },
        { "hard link out", "points outside the tree", [Link("a", TarEntryType.HardLink, "../x")] },
        { "hard link to the host", "points outside the tree", [Link("a", TarEntryType.HardLink, "/etc/passwd")] },
        { "device", "--allow-devices", [File("dev/sda", TarEntryType.BlockDevice)] },
        { "one name for all", "one name for all", [new PaxGlobalExtendedAttributesTarEntry([new("path", "../x")])] },
        { "the tree is a link", "root of the tree is not a directory", [Link("./", TarEntryType.SymbolicLink, "/etc")] },
    };

    [Theory]
    [MemberData(nameof(Bad), DisableDiscoveryEnumeration = true)]
    [Trait("suite", "local")]
    public async Task An_archive_with_files_that_no_tree_has_is_refused_before_tar_hears_of_them(string name, string why, TarEntry[] entries)
    {
        await using var folder = Folder();
        Write(folder.At(name), [.. Small, .. entries, File("behind")]);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => folder.CopyAsync($"file://{folder.At(name)}", "tree"));
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(folder.At(name), refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(Directory.EnumerateFileSystemEntries(folder.Path, "*", SearchOption.AllDirectories), path => Path.GetFileName(path) is "x" or "sda" or "behind");
        Assert.Empty(folder.Programs());
    }

    /// Inside of the container it means the container's own directory, outside of it the host's.
    [Fact]
    [Trait("suite", "local")]
    public async Task Nothing_is_written_through_a_link_that_means_the_container_s_own_root()
    {
        await using var folder = Folder();
        Write(folder.At("tar"), [.. Small, Link("run", TarEntryType.SymbolicLink, folder.At("scratch")), File("run/x", content: "x")]);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => folder.CopyAsync($"file://{folder.At("tar")}", "tree"));
        Assert.Contains("tar could not unpack it", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(folder.At("scratch")));
    }

    [Fact]
    [Trait("suite", "local")]
    public async Task Devices_come_when_they_are_allowed()
    {
        await using var folder = Folder();
        Write(folder.At("tar"), [.. Small, File("dev/null", TarEntryType.CharacterDevice, change: entry => (((PosixTarEntry)entry).DeviceMajor, ((PosixTarEntry)entry).DeviceMinor) = (1, 3))]);
        var copy = await folder.CopyAsync($"file://{folder.At("tar")}", "tree", allowDevices: true);
        Assert.Equal("character special file 1:3\n", Tool.Run("stat", "-c", "%F %t:%T", $"{copy}/dev/null"));
    }

    [Theory]
    [InlineData("head -c 700 small.tar > bad", "truncated")]
    [InlineData("head -c 2048 small.tar > bad", "truncated")]
    [InlineData("gzip -c small.tar | head -c 100 > bad", "truncated")]
    [InlineData("xz -c small.tar | head -c 100 > bad", "truncated")]
    [InlineData("gzip -c small.tar > bad; printf XXXX | dd of=bad bs=1 seek=$(($(stat -c %s bad) - 8)) conv=notrunc", "damaged")]
    [InlineData("head -c 5000 /dev/urandom | tr '\\000\\037\\375\\050' x > bad", "is not an archive")]
    [InlineData("head -c 5000 /dev/urandom | gzip > bad", "is not an archive")]
    [InlineData("seq 9999 > bad", "is not an archive")]
    [InlineData("echo short > bad", "truncated")]
    [InlineData("head -c 10240 /dev/zero > bad", "neither sbin/init nor bin/sh")]
    [InlineData("tar -cf bad small.tar", "neither sbin/init nor bin/sh")]
    [InlineData("mkdir -p tree/bin; touch tree/bin/sh; tar -cf bad tree", "'tar -C tree -c .'")]
    [InlineData(": > bad", "is empty")]
    [InlineData("mkdir bin; truncate -s 1M bin/sh; echo x >> bin/sh; tar -S --format=gnu -cf bad bin", "--format=pax")]
    [Trait("suite", "local")]
    public async Task What_is_no_root_file_system_or_only_a_part_of_one_is_refused(string make, string why)
    {
        await using var folder = Folder();
        Write(folder.At("small.tar"), Small);
        Tool.Run("sh", "-c", $"cd '{folder.Path}'; {make}");
        var refusal = await Assert.ThrowsAsync<Refusal>(() => folder.CopyAsync($"file://{folder.At("bad")}", "tree"));
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(folder.At("bad"), refusal.Message, StringComparison.Ordinal);
        Assert.Empty(folder.Programs());
    }

    [Fact]
    [Trait("suite", "local")]
    public async Task Sparse_files_and_long_names_of_the_newer_format_arrive()
    {
        await using var folder = Folder();
        var name = new string('d', 90);
        Tool.Run("sh", "-c", $"cd '{folder.Path}'; mkdir -p bin {name}/{name}; truncate -s 9M bin/sh; echo x >> bin/sh; ln bin/sh {name}/{name}/{name}; tar -S --format=pax -cf tar bin {name}");
        var copy = await folder.CopyAsync($"file://{folder.At("tar")}", "tree");
        Assert.Equal((9 << 20) + 2, new FileInfo($"{copy}/{name}/{name}/{name}").Length);
    }

    /// Whatever a stranger's archive has in it.
    [Fact]
    public void A_garbled_archive_is_refused_or_taken_and_never_more()
    {
        using var made = new MemoryStream();
        using (var writer = new TarWriter(made, TarEntryFormat.Pax, leaveOpen: true))
        {
            foreach (var entry in (TarEntry[])[.. Small, File("etc/x", content: "text", capability: Capability), Link("a", TarEntryType.SymbolicLink, "etc/x")])
            {
                writer.WriteEntry(entry);
            }
        }
        var good = made.ToArray();
        Prop.ForAll(ArbMap.Default.ArbFor<(byte[] Noise, uint At, bool Cut)>(), sample =>
        {
            var bytes = (byte[])good.Clone();
            var at = (int)(sample.At % bytes.Length);
            sample.Noise.AsSpan(0, Math.Min(sample.Noise.Length, bytes.Length - at)).CopyTo(bytes.AsSpan(at));
            // A sum that fits, so that more than the sum is looked at.
            var block = at / 512 * 512;
            bytes.AsSpan(block + 148, 8).Fill((byte)' ');
            System.Text.Encoding.ASCII.GetBytes(Convert.ToString(bytes.AsSpan(block, 512).ToArray().Sum(value => value), 8).PadLeft(6, '0')).CopyTo(bytes, block + 148);
            try
            {
                _ = ArchiveCopy.RunAsync(new ArchivePipe(new MemoryStream(sample.Cut ? bytes[..at] : bytes), Stream.Null),
                    new TreeRules(allowDevices: true), default).GetAwaiter().GetResult();
            }
            catch (Exception refused) when (refused is IOException or InvalidDataException)
            {
            }
        }).Check(PropertyRuns.Of(2000));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("suite", "local")]
    public async Task Cancelled_in_the_middle_it_leaves_no_program(bool isPacked)
    {
        await using var folder = Folder();
        var bytes = new byte[20_000_000];
        new Random(1).NextBytes(bytes);
        Write(folder.At("tar"), [.. Small, new PaxTarEntry(TarEntryType.RegularFile, "large") { DataStream = new MemoryStream(bytes) }]);
        if (isPacked)
        {
            Tool.Run("gzip", "-1", folder.At("tar"));
        }
        using var stop = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => folder.CopyAsync($"file://{folder.At(isPacked ? "tar.gz" : "tar")}", "tree", told: _ => stop.Cancel(), stop: stop.Token));
        Assert.Empty(folder.Programs());
    }

    static TarEntry[] Small => [File("./", TarEntryType.Directory), File("bin/sh", TarEntryType.RegularFile, "sh")];

    static TemplateFolder Folder()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "root: only root can make files of other owners");
        return new TemplateFolder();
    }

    static PaxTarEntry File(string name, TarEntryType type = TarEntryType.RegularFile, string? content = null, Action<TarEntry>? change = null, string? capability = null)
    {
        var entry = capability is null ? new PaxTarEntry(type, name) : new PaxTarEntry(type, name, [new("SCHILY.xattr.security.capability", capability)]);
        if (type == TarEntryType.Directory)
        {
            entry.Mode = (UnixFileMode)0b111_101_101;
        }
        if (content is not null)
        {
            entry.DataStream = new MemoryStream(System.Text.Encoding.ASCII.GetBytes(content));
        }
        change?.Invoke(entry);
        return entry;
    }

    static PaxTarEntry Link(string name, TarEntryType type, string goal) => new(type, name) { LinkName = goal };

    static void Write(string path, IEnumerable<TarEntry> entries)
    {
        using var writer = new TarWriter(System.IO.File.Create(path), TarEntryFormat.Pax);
        foreach (var entry in entries)
        {
            writer.WriteEntry(entry);
        }
    }
}
