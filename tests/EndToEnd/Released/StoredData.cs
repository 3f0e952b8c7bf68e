using System.Text.Json;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Released;

/// <summary>Unpacks what one release wrote into a scratch folder, and runs commands on it.</summary>
sealed class StoredData(string release) : IDisposable
{
    public const string Oldest = "before-1.0.0";

    public static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "Fixtures", "released");

    readonly CliScratch files = new();

    /// <summary>The given release and all later ones.</summary>
    public static List<string> ReleasesFrom(string first)
    {
        var names = Directory.GetDirectories(Folder).Select(folder => Path.GetFileName(folder));
        var numbered = names.Where(name => Version.TryParse(name, out _)).OrderBy(Version.Parse);
        return [.. numbered.Prepend(Oldest).SkipWhile(name => name != first)];
    }

    public void Dispose() => files.Dispose();

    public string PathOf(string name) => files.PathOf(name);

    public string Fixture(string name) => Path.Combine(Folder, release, name);

    public async Task<string> SharedAsync(string kind) =>
        kind == "lun" ? await ConvertAsync("lun") : Path.Combine(await UnpackAsync("file"), "share");

    public async Task<JsonElement> SpmAsync(string domain, params string[] words)
    {
        if (File.Exists(domain))
        {
            var result = await CliSpm.RunAsync([.. words, "--domain", domain, "--json"]);
            return JsonDocument.Parse(result.Succeeded().Output).RootElement;
        }
        // A command on a directory needs a process of its own anyway, and on btrfs it records its volumes on the host.
        var environment = new Dictionary<string, string> { ["SPM_KEPT"] = files.PathOf("kept") };
        using var spm = CliSpm.Start(environment, [.. words, "--domain", domain, "--json"]);
        var (output, errors) = (spm.StandardOutput.ReadToEndAsync(), spm.StandardError.ReadToEndAsync());
        await spm.WaitForExitAsync();
        Assert.True(spm.ExitCode == 0, await errors);
        return JsonDocument.Parse(await output).RootElement;
    }

    /// <summary>What a file takes depends on the file system that it is unpacked on.</summary>
    public async Task AssertListedAsync(string kind, string domain)
    {
        var then = System.Text.Json.Nodes.JsonNode.Parse(await File.ReadAllTextAsync(Fixture($"{kind}.volumes.json")))!;
        if (kind == "file")
        {
            Assert.All(then.AsArray(), volume => Assert.True(volume!.AsObject().Remove("allocatedBytes")));
        }
        // Both through one serializer, which chooses what to escape.
        var now = JsonSerializer.SerializeToElement(await SpmAsync(domain, "volume", "list"));
        ReleasedDomain.AssertKept(JsonSerializer.SerializeToElement(then), now);
        Assert.True((await SpmAsync(domain, "domain", "check")).GetProperty("ok").GetBoolean());
    }

    /// <returns>The one byte of which each of the first three MiB consists.</returns>
    public async Task<string> ContentAsync(string domain, string volume)
    {
        await SpmAsync(domain, "volume", "export", volume, files.PathOf("out.raw"), "--format", "raw", "--force");
        await using var file = File.OpenRead(files.PathOf("out.raw"));
        var start = new byte[3 << 20];
        await file.ReadExactlyAsync(start);
        return string.Join(' ', start.Chunk(1 << 20).Select(mebibyte => Assert.Single(mebibyte.Distinct())));
    }

    public async Task<string> ConvertAsync(string name)
    {
        var program = QemuTool.Need("qemu-img", "qemu-utils");
        await QemuTool.RunAsync(program, "convert", "-S", "4k", "-O", "raw", Fixture($"{name}.qcow2"), files.PathOf(name));
        return files.PathOf(name);
    }

    public async Task<string> UnpackAsync(string name)
    {
        var folder = Directory.CreateDirectory(files.PathOf(name)).FullName;
        await QemuTool.RunAsync("tar", "-C", folder, "-xf", Fixture($"{name}.tar.xz"));
        return folder;
    }
}
