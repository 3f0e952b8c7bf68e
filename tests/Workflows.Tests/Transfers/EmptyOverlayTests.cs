using OvirtSpm.Formats.Volume;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;
using OvirtSpm.VolumeOps.Devices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Workflows.Tests.Transfers;

/// <summary>A pull into a new snapshot, as in the compaction of a stopped disk. QEMU creates the images and judges the result.</summary>
[Trait("suite", "formats")]
public sealed class EmptyOverlayTests : IExtentSpace, IDisposable
{
    const int Bytes = 8 << 20;

    static readonly string Upper = $"{Guid.NewGuid()}", Middle = $"{Guid.NewGuid()}", Base = $"{Guid.NewGuid()}";
    static readonly string[] Chain = [Upper, Middle, Base];

    readonly DirectoryInfo folder = Directory.CreateTempSubdirectory();
    readonly Dictionary<string, MemoryDevice> devices = [];

    int IExtentSpace.SectorSize => 512;

    MemoryDevice Top => devices[Upper];

    VolumeSegment IExtentSpace.Segment(string volume, SegmentReply segment) => new(devices[volume], 0, Bytes);

    public void Dispose() => folder.Delete(recursive: true);

    [Theory]
    [InlineData("cluster_size=64k")]
    [InlineData("cluster_size=4k")]
    [InlineData("extended_l2=on")]
    public async Task The_overlay_replaces_its_parent_and_leaks_no_cluster(string middleOptions)
    {
        Create(middleOptions, "compat=1.1");
        await PullAsync();

        Assert.Equal(["flush", "write 0 512", "flush"], Top.Calls[^3..]);
        // One write has the data of all runs. The others are two L2 tables, the refcounts, their table, the L1 table and the header.
        Assert.Equal(7, Top.Calls.Count(call => call.StartsWith("write", StringComparison.Ordinal)));
        AssertSameDisk(parent: Base);
    }

    [Fact]
    public async Task R13_a_pull_that_is_stopped_before_any_write_leaves_a_valid_image_and_can_be_repeated()
    {
        Create("cluster_size=64k", "compat=1.1");
        for (var allowed = 0; allowed < 7; allowed++)
        {
            var left = allowed;
            await Assert.ThrowsAsync<Refusal>(() => PullAsync(() => left-- > 0));
            AssertSameDisk(parent: Middle);
        }
        await PullAsync();
        AssertSameDisk(parent: Base);
    }

    [Fact]
    public async Task The_header_is_not_written_unless_the_tables_are_durable()
    {
        Create("cluster_size=64k", "compat=1.1");
        Top.FailFlushes = true;
        await Assert.ThrowsAsync<Refusal>(() => PullAsync());
        Assert.DoesNotContain("write 0 512", Top.Calls);
    }

    [Theory]
    [InlineData("compat=0.10", "")]
    [InlineData("extended_l2=on", "")]
    [InlineData("refcount_bits=8", "")]
    [InlineData("compat=1.1", "data")]
    [InlineData("compat=1.1", "bitmap")]
    public async Task An_overlay_with_data_or_other_features_keeps_them(string topOptions, string content)
    {
        Tool.Needs("qemu-storage-daemon");
        Create("cluster_size=64k", topOptions, content);
        await PullAsync();
        AssertSameDisk(parent: Base);
        Assert.Equal(content == "bitmap", Tool.Run("qemu-img", "info", At("pulled")).Contains("name: kept", StringComparison.Ordinal));
    }

    /// <summary>The middle layer has scattered data, data that consists of zeros, and zeros that hide the base's data.</summary>
    void Create(string middleOptions, string topOptions, string content = "")
    {
        Tool.Needs("qemu-img");
        Tool.Run("qemu-img", "create", "-f", "qcow2", At(Base), "1G");
        Write(Base, "write -P 1 0 2M");
        Tool.Run("qemu-img", "create", "-f", "qcow2", "-o", middleOptions, "-b", Base, "-F", "qcow2", At(Middle));
        Write(Middle, "write -P 2 4k 4k", "write -P 0 128k 64k", "write -z 260k 256k", "write -P 3 1M 128k", "write -P 4 700M 68k");
        Tool.Run("qemu-img", "create", "-f", "qcow2", "-o", topOptions, "-b", Middle, "-F", "qcow2", At(Upper));
        if (content == "data")
        {
            Write(Upper, "write -P 5 1M 4k");
        }
        if (content == "bitmap")
        {
            Tool.Run("qemu-img", "bitmap", "--add", At(Upper), "kept");
        }
        foreach (var name in Chain)
        {
            var image = File.ReadAllBytes(At(name));
            devices[name] = new MemoryDevice(Bytes);
            devices[name].Bytes.AsSpan((image.Length + ushort.MaxValue) & ~ushort.MaxValue).Fill(StaleVolume.Stale);
            image.CopyTo(devices[name].Bytes, 0);
        }
    }

    void Write(string name, params string[] commands) =>
        Tool.Run("qemu-io", ["-f", "qcow2", .. commands.SelectMany(command => new[] { "-c", command }), At(name)]);

    Task PullAsync(Func<bool>? mayWrite = null) =>
        new QemuImageTool(this, new UnixVolumeServer(), Path.GetTempPath(), TimeProvider.System).PullAsync(
            [.. Chain.Select(name => new ImageLayer(name, VolumeFormat.Cow, Bytes, [new("pv", 0, Bytes)], HasParent: name != Base))],
            _ => throw Refusal.NoSpace("the pool is full."), mayWrite ?? (() => true), new Progress<double>());

    void AssertSameDisk(string parent)
    {
        File.WriteAllBytes(At("pulled"), Top.Bytes);
        Tool.Run("qemu-img", "check", "-f", "qcow2", At("pulled"));
        Tool.Run("qemu-img", "compare", At("pulled"), At(Upper));
        Tool.Run("qemu-img", "rebase", "-u", "-b", parent, "-F", "qcow2", At("pulled"));
        Tool.Run("qemu-img", "compare", At("pulled"), At(Upper));
    }

    string At(string name) => Path.Combine(folder.FullName, name);
}
