using System.Diagnostics;
using System.IO.Compression;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Fuzz;

/// <summary>A parser of outside input, with valid inputs to start from.</summary>
abstract class FuzzTarget : IDisposable
{
    public static readonly Dictionary<string, Func<FuzzTarget>> All = new()
    {
        ["lvm"] = () => new LvmTarget(),
        ["qcow2"] = () => new ImageTarget(DiskFormat.Qcow2),
        ["vmdk"] = () => new ImageTarget(DiskFormat.Vmdk),
        ["vhd"] = () => new ImageTarget(DiskFormat.Vpc),
        ["ova"] = () => new OvaTarget(),
        ["ovirt"] = () => new OvfStoreTarget(),
        ["checksums"] = () => new ChecksumTarget(),
        ["manifest"] = () => new ManifestTarget(),
        ["nbd"] = () => new NbdTarget(),
    };

    protected string Scratch { get; } = Directory.CreateTempSubdirectory("fuzz-").FullName;

    public abstract IEnumerable<byte[]> Seeds();

    /// <summary>Any exception is a fault.</summary>
    /// <returns>False if the parser rejects the input in its documented way.</returns>
    public abstract Task<bool> AcceptsAsync(byte[] input);

    public void Dispose() => Directory.Delete(Scratch, recursive: true);

    protected static IEnumerable<byte[]> Fixtures(string directory, string pattern) =>
        Directory.GetFiles(Clone.At(directory), $"{pattern}.gz", SearchOption.AllDirectories).Order().Select(path =>
        {
            using var packed = new GZipStream(File.OpenRead(path), CompressionMode.Decompress);
            using var content = new MemoryStream();
            packed.CopyTo(content);
            return content.ToArray();
        });

    /// <summary>The output of a shell script that runs in the scratch directory.</summary>
    protected byte[] OutputOf(string script)
    {
        using var shell = Process.Start(new ProcessStartInfo("sh", ["-ec", $"exec >output\n{script}"]) { WorkingDirectory = Scratch })!;
        shell.WaitForExit();
        Assert.SkipWhen(shell.ExitCode == 127, "the seeds need qemu-img, tar and xz; run ./spm test as root on Debian");
        Assert.Equal(0, shell.ExitCode);
        return File.ReadAllBytes($"{Scratch}/output");
    }
}
