using System.Security.Cryptography;
using System.Text.Json;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Released;

/// <summary>A domain as a release wrote it, on a LUN of its own, with what that release said of it. Gone with the test.</summary>
sealed class ReleasedDomain : IDisposable
{
    static readonly string Folder = StoredData.Folder;

    readonly CliScratch files = new();
    readonly CliLun lun = CliLun.Of(0);
    readonly string release;

    ReleasedDomain(string release)
    {
        this.release = release;
        Volumes = JsonDocument.Parse(File.ReadAllText(Path.Combine(Folder, $"{release}.volumes.json"))).RootElement;
    }

    /// <summary>The names of the releases.</summary>
    public static IEnumerable<string> All => Directory.GetFiles(Folder, "*.qcow2").Select(path => Path.GetFileNameWithoutExtension(path)).Order(StringComparer.Ordinal);

    public string Lun => lun.Path;

    /// <summary>Equal when no byte changed.</summary>
    public string Fingerprint => lun.Fingerprint();

    /// <summary><c>volume list --json</c> of the release.</summary>
    public JsonElement Volumes { get; }

    /// <summary>What volumes read as: SHA-256 of <c>volume export --format raw</c> of the release.</summary>
    public IEnumerable<(string Volume, string Sum)> Contents =>
        File.ReadLines(Path.Combine(Folder, $"{release}.sha256")).Select(line => line.Split("  ")).Select(words => (words[1], words[0]));

    public static async Task<ReleasedDomain> UnpackAsync(string release)
    {
        var program = QemuTool.Need("qemu-img", "qemu-utils");
        var domain = new ReleasedDomain(release);
        await QemuTool.RunAsync(program, "convert", "-S", "4k", "-f", "qcow2", "-O", "raw", Path.Combine(Folder, $"{release}.qcow2"), domain.Lun);
        return domain;
    }

    public string PathOf(string name) => files.PathOf(name);

    public static async Task<string> SumAsync(string path)
    {
        await using var file = File.OpenRead(path);
        return Convert.ToHexStringLower(await SHA256.HashDataAsync(file, TestContext.Current.CancellationToken));
    }

    /// <summary>All of <paramref name="said"/> is in <paramref name="now"/> with its value; there may be more fields.</summary>
    public static void AssertKept(JsonElement said, JsonElement now, string where = "")
    {
        Assert.True(said.ValueKind == now.ValueKind, $"{where}: {said} was said, now {now}");
        switch (said.ValueKind)
        {
            case JsonValueKind.Object:
                foreach (var field in said.EnumerateObject())
                {
                    Assert.True(now.TryGetProperty(field.Name, out var same), $"{where}: the field '{field.Name}' is gone from {now}");
                    AssertKept(field.Value, same, $"{where}.{field.Name}");
                }
                break;
            case JsonValueKind.Array:
                Assert.True(said.GetArrayLength() == now.GetArrayLength(), $"{where}: {said} was said, now {now}");
                foreach (var (index, item) in said.EnumerateArray().Index())
                {
                    AssertKept(item, now[index], $"{where}[{index}]");
                }
                break;
            default:
                Assert.True(said.GetRawText() == now.GetRawText(), $"{where}: {said} was said, now {now}");
                break;
        }
    }

    public void Dispose()
    {
        lun.Dispose();
        files.Dispose();
    }
}
